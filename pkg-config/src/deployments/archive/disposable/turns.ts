// Limits the concurrent restores of a process that opens many databases. Each holds several megabytes that no cache can give back.

const RESTORES_MAX = 3;

let running = 0;
const waiting: (() => void)[] = [];

export async function inTurn<Result>(restore: () => Promise<Result>): Promise<Result> {
  if (running < RESTORES_MAX) running += 1;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  try {
    return await restore();
  } finally {
    const next = waiting.shift();
    if (next === undefined) running -= 1;
    else next();
  }
}
