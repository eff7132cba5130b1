// The port of `npm start`. It is chosen before the build, so that an unusable one does not cost minutes.

import { once } from 'node:events';
import { createServer } from 'node:net';
import { StepFailed, say } from './terminal.mjs';

/** How many ports are tried, beginning with the default. */
const TRIED = 100;
const REMEDY = 'choose another, as in `npm start -- --port 8100`.';

export function checkPort(port) {
  if (!(/^\d+$/.test(port) && port <= 65535))
    throw new StepFailed(`--port=${port} is not a port.`, 'use a number from 0 to 65535.');
}

/** The code of the error with which listening fails, if it does. */
async function obstacleOf(port) {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
  } catch (error) {
    return error.code;
  }
  await once(server.close(), 'close');
  return undefined;
}

/** Returns `given`, or else the first free port from `usual`. */
export async function choosePort(given, usual = 8000) {
  if (given !== undefined) {
    checkPort(given);
    const obstacle = await obstacleOf(Number(given));
    if (obstacle === undefined) return given;
    throw new StepFailed(`Port ${given} is ${obstacle === 'EADDRINUSE' ? 'in use' : `not available (${obstacle})`}.`, REMEDY);
  }
  for (let port = usual; port < usual + TRIED; port += 1) {
    if ((await obstacleOf(port)) !== undefined) continue;
    if (port > usual) say(`Port ${usual} is in use, so the server gets port ${port}.`);
    return String(port);
  }
  throw new StepFailed(`No port from ${usual} to ${usual + TRIED - 1} is available.`, REMEDY);
}
