// Runs a PartiQL statement that writes.
import type { Backend, Document } from '../../../backend/backend.js';
import { Action } from '../../../state/action.js';
import { isRejection } from '../../../state/writer.js';
import { tableOfStatement } from './statement.js';

export const statementAction = new Action('inline');

/** Returns the response. It cannot be undone, because the console does not know which item it changes. */
export async function runStatement(input: Document, region: Backend | undefined): Promise<Document> {
  const statement = String(input['Statement']);
  const verb = /\w+/.exec(statement)?.[0].toUpperCase();
  const task = { table: tableOfStatement(statement) ?? '?', label: `Running a PartiQL ${verb}`, region };
  let response: Promise<Document> | undefined;
  await statementAction.run(task, async (writer) => {
    response = writer.change('ExecuteStatement', input);
    await response;
    return { text: `Ran a PartiQL ${verb}`, isQuiet: true };
  });
  // A rejection keeps its name, which the view looks at. Other failures have a warning added.
  const problem = new Error(statementAction.problem.peek() ?? 'Not run: another statement is still running.');
  return (response ?? Promise.reject(problem)).catch((error: unknown) => Promise.reject(isRejection(error) ? error : problem));
}
