// The connection through `snowglobe console`: its token, and the reasons why it can fail.
import { isRefusal, SIGNATURE_ERRORS } from '../backend/backend.js';
import { ProxyBackend, ProxyStoppedError } from '../backend/proxy.js';
import { backend, type Failure, failure, writeObstacle } from './connection.js';
import { recall, remember } from './memory.js';
import { sentenceOf } from './notices.js';
import { redirect } from './route.js';

const ACCESS_POLL_MS = 1_000;
const KEY = 'snowglobe-console-token';
const OPEN_URL = 'Open the complete URL that "snowglobe console" printed. It ends with a token, which changes at every start.';

let token: string | undefined;
let attempts = 0;

export function startProxy(): void {
  if (!takeToken()) token = recall(KEY, 'sessionStorage');
  // Pasting the URL into an open tab changes only the fragment.
  addEventListener('hashchange', () => takeToken() && connect());
  void connect();
}

/** Moves the token out of the address bar, so that it is not copied with a link. Returns whether there was one. */
function takeToken(): boolean {
  const [, found] = /^#token=([\w-]*)/.exec(location.hash) ?? [];
  if (found === undefined) return false;
  token = found;
  remember(KEY, token, 'sessionStorage');
  redirect([]);
  return true;
}

async function connect(): Promise<void> {
  const attempt = ++attempts;
  backend.value = undefined;
  writeObstacle.value = undefined;
  failure.value = token ? undefined : { title: 'This console requires a token', advice: OPEN_URL };
  if (!token) return;
  try {
    const connected = await ProxyBackend.connect(token);
    if (connected.endpoint === undefined && !connected.isReadOnly) await watchAccess(connected, attempt);
    if (attempt === attempts) backend.value = connected;
  } catch (error) {
    if (attempt !== attempts) return;
    const advice = isRefusal(error, 'AccessDeniedException')
      ? 'The credentials must allow dynamodb:ListTables and dynamodb:DescribeTable.'
      : 'Check that it is running, and that --endpoint has its complete URL.';
    failure.value = proxyFailure(error) ?? {
      title: 'Cannot connect to the endpoint',
      cause: sentenceOf(error),
      advice,
      retry: connect,
    };
  }
}

/** A directory is writable only while its application runs. The other requests report a failure of the proxy. */
async function watchAccess(target: ProxyBackend, attempt: number): Promise<void> {
  const obstacle = await target.writeObstacle().catch(() => writeObstacle.value);
  if (attempt !== attempts) return;
  writeObstacle.value = obstacle;
  setTimeout(() => void watchAccess(target, attempt), ACCESS_POLL_MS);
}

/** Describes an error that every further request would get too. */
export function proxyFailure(error: unknown): Failure | undefined {
  if (error instanceof ProxyStoppedError) {
    return {
      title: 'The proxy has stopped',
      advice: 'Run "snowglobe console" again, and open the URL that it prints.',
      retry: connect,
    };
  }
  if (isRefusal(error, 'InvalidTokenException')) return { title: 'The token is not valid', advice: OPEN_URL };
  if (!isRefusal(error, ...SIGNATURE_ERRORS, 'ExpiredTokenException')) return undefined;
  return {
    title: 'The endpoint rejected the credentials',
    // The other lines have the canonical request.
    cause: `${error.name}: ${error.message.split('\n')[0]}`,
    advice: 'Restart "snowglobe console" with valid credentials, for example in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.',
    retry: connect,
  };
}
