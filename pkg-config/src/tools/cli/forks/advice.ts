// The messages of `shake` advise a JavaScript test. These functions rewrite them for callers that have no `db`.

const REPRODUCTION = /^To reproduce: .*$/m;
const UNUSED = /(made no requests to the database that it was given\.).*/;

/** For a client of the control methods. pytest-snowglobe rewrites the result in turn. */
export const forHttp = (message: string, replay?: object): string =>
  message
    .replace(REPRODUCTION, () => `To reproduce: call shake with ${JSON.stringify([replay])}`)
    .replace(UNUSED, "$1 Its clients must use the fork's endpoint.")
    .replace('before it: db.cluster.advance(1000)', 'before it: call cluster/advance with [1000]')
    .replace('Call db.faults.next() inside', 'Call faults/next inside')
    .replace('on randomness: Date, Math.random(), crypto.', 'on randomness.');

/** For `snowglobe shake`, from the result of `forHttp`. */
export const forCommand = (message: string, flags: string): string =>
  message
    .replace(REPRODUCTION, () => `To reproduce: add ${flags}`)
    .replace(UNUSED, '$1 Its clients must use the endpoint in AWS_ENDPOINT_URL_DYNAMODB, which older AWS SDKs do not read.')
    .replace('advance the clock before it: call cluster/advance with [1000]', 'wait one second before it');
