// Decides which requests a read-only proxy forwards. The endpoint may be any implementation, so a request that two parsers could read
// differently counts as a write.
import { isRecord } from '../../../base/checks.js';
import { accessOf } from '../../../database/client/operations.js';
import { parseBody } from '../client.js';

const STATEMENT_LISTS: Readonly<Record<string, string>> = {
  BatchExecuteStatement: 'Statements',
  ExecuteTransaction: 'TransactStatements',
};

/** DynamoDB's limit. It also bounds the patterns' work. */
const STATEMENT_LENGTH_MAX = 8_192;
/** Lexers disagree on nested comments and on line terminators, so a leading comment may contain neither. */
const SELECT = /^(?:[ \t\r\n]|--[^\p{Cc}\u2028\u2029]*\r?\n|\/\*[^*/]*\*\/)*select(?![\w$])/iu;
const QUOTED_OR_COMMENT = /'[^']*'|"[^"]*"|(--.*|\/\*[\s\S]*?\*\/|`[^`]*`)/g;

/** Some JSON parsers ignore the case of names. */
function unambiguousField(record: unknown, name: string): unknown {
  if (!isRecord(record)) return undefined;
  return Object.keys(record).some((key) => key !== name && key.toUpperCase() === name.toUpperCase()) ? undefined : record[name];
}

function isSingleSelect(request: unknown): boolean {
  const statement = unambiguousField(request, 'Statement');
  if (typeof statement !== 'string' || statement.length > STATEMENT_LENGTH_MAX) return false;
  return SELECT.test(statement) && !/;\s*\S/.test(statement.replace(QUOTED_OR_COMMENT, '$1'));
}

/** Returns the body to forward, or undefined if the request might write. */
export function readOnlyBody(operation: string, body: string): string | undefined {
  const access = accessOf(operation);
  if (access !== 'statements') return access === 'read' ? body : undefined;
  const request = parseBody(body);
  const list = STATEMENT_LISTS[operation];
  const statements = list === undefined ? [request] : unambiguousField(request, list);
  // Serializing it again removes duplicate fields, of which the endpoint might take another one.
  return Array.isArray(statements) && statements.every(isSingleSelect) ? JSON.stringify(request) : undefined;
}
