// The differences between answers to PartiQL statements that are known, each with its reason.

import { isPart, normalised } from './compare.mjs';

const WORDING = "the wording is AWS's; the oracle has its own";

/** What an update can find when it runs. */
const AT_RUN_TIME = /attribute that does not exist|document path provided|operand in the update expression/;

/** As in explained.mjs, and asked before it. */
export const STATEMENTS = [
  {
    ours: /wasn't well formed/,
    theirs: /wasn't well formed/,
    reason: 'AWS says what is wrong; the oracle repeats the statement',
  },
  { ours: /DuplicateItem/, theirs: /DuplicateItem|ValidationError/, reason: WORDING },
  {
    ours: /Overlapping conditions|Must have hash key in ORDER BY|Filter Expression can only contain/,
    theirs: /./,
    reason: 'AWS reads ranges of the sort key one by one, and refuses what it cannot read so; the oracle scans',
  },
  {
    ours: /^ok/,
    theirs: /^ValidationException: /,
    operations: ['BatchExecuteStatement'],
    reason: 'on AWS a parameter that cannot be read fails its own statement; the oracle refuses the batch',
  },
  {
    ours: /Provided list of item keys contains duplicates/,
    theirs: /./,
    operations: ['BatchExecuteStatement'],
    reason: 'on AWS a parameter that cannot be read fails its own statement; the oracle refuses the batch',
  },
  {
    ours: /wasn't well formed/,
    theirs: /Unsupported operation/,
    reason: 'a statement cut short: which fault AWS tells is not recorded',
  },
  { ours: /Where clause does not/, theirs: /Where clause does not/, reason: WORDING },
  {
    ours: /Two document paths overlap/,
    theirs: /Incorrect operand type/,
    reason: 'the clauses and the condition of an update are both wrong: which fault AWS tells is not recorded',
  },
  {
    ours: /^ok/,
    theirs: /Condition parameter type does not match schema type/,
    reason: 'the oracle takes what IS names for a value of the key',
  },
  {
    ours: /Requested resource not found/,
    theirs: /Table name should be/,
    reason: WORDING,
  },
  {
    ours: AT_RUN_TIME,
    theirs: AT_RUN_TIME,
    reason: 'several clauses fail when they run: the oracle reports one by the hashes of their names',
  },
  {
    ours: /^ok|TransactionCanceled/,
    theirs: /ConditionalCheckFailed/,
    when: (request) => /DELETE/.test(JSON.stringify(request)),
    reason: 'on AWS a DELETE that finds no item succeeds, whatever else it asks',
  },
  {
    ours: /The provided key element does not match the schema|Key value must be of type|Key attribute's data type/,
    theirs: /Key attribute|Key value|Condition parameter type/,
    reason: WORDING,
  },
];

/** Why two answers to statements differ that both are no errors, or undefined. `explain` is for the errors of single statements. */
export function explainStatements(operation, request, ours, theirs, explain) {
  if (operation === 'BatchExecuteStatement') {
    const reasons = request.Statements.map((one, place) => {
      const [a, b] = [ours.Responses[place], theirs.Responses[place]];
      if (JSON.stringify(normalised(operation, a)) === JSON.stringify(normalised(operation, b))) return 'same';
      const [x, y] = [a, b].map(({ Error: error }) => (error ? `${error.Code}Exception: ${error.Message}` : 'ok'));
      if (x === y && x !== 'ok') return 'the oracle shows no item whose condition did not hold, and names other tables';
      return x === 'ok' && y === 'ok'
        ? explainItems(one, [a.Item ?? {}], [b.Item ?? {}])
        : explain('ExecuteStatement', one, x.replace('ErrorException', 'Exception'), y.replace('ErrorException', 'Exception'));
    });
    return reasons.includes(undefined) ? undefined : reasons.find((reason) => reason !== 'same');
  }
  return operation === 'ExecuteStatement' ? explainItems(request, ours.Items, theirs.Items) : undefined;
}

function explainItems({ Statement }, ours, theirs) {
  const rows = (items) => new Set(items.map((item) => JSON.stringify(normalised('', item))));
  if (/ IN \[/.test(Statement) && rows(ours).size === rows(theirs).size && ours.length < theirs.length) {
    return 'the oracle reads a partition twice that is named twice';
  }
  if (/RETURNING MODIFIED/.test(Statement) && isPart(normalised('', ours[0] ?? {}), normalised('', theirs[0] ?? {}))) {
    return 'AWS shows of a document what an update has touched; the oracle shows all of it';
  }
  return undefined;
}
