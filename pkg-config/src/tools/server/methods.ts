// Control methods over HTTP: the request is a JSON array of arguments, and the response is the result or `{ message }`.
import { argumentsOf, json, type Reply, type ServerRequest } from './messages.js';

/** An error with its own HTTP status. */
export class ControlError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

export async function callMethod(name: string, request: ServerRequest, call: (given: unknown[]) => unknown): Promise<Reply> {
  if (request.method !== 'POST') return problem(405, `${name} requires POST`);
  try {
    return json(200, (await call(argumentsOf(request.body))) ?? null);
  } catch (error) {
    if (error instanceof ControlError) return problem(error.status, error.message);
    const isMistake = error instanceof TypeError || error instanceof SyntaxError;
    return problem(isMistake ? 400 : 500, error instanceof Error ? error.message : String(error));
  }
}

export function problem(status: number, message: string): Reply {
  return json(status, { message });
}
