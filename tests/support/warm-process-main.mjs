// The child process of warm-process.mjs. A program has ended when its event loop is empty, as in a process of its own.

import { Console } from 'node:console';
import { once } from 'node:events';
import { Readable, Writable } from 'node:stream';
import { pathToFileURL } from 'node:url';

let runs = 0;

const replace = (name, value) => Object.defineProperty(process, name, { value, configurable: true });

/** Returns a function that returns the text written to the stream. */
function capture(name) {
  const chunks = [];
  const write = (chunk, _encoding, done) => {
    chunks.push(chunk);
    done();
  };
  replace(name, new Writable({ write }));
  return () => Buffer.concat(chunks).toString();
}

process.on('disconnect', () => process.exit());
process.on('message', async ({ file, args, cwd, env, input }) => {
  process.chdir(cwd);
  process.argv = [process.execPath, file, ...args];
  process.exitCode = 0;
  for (const name of Object.keys(process.env)) delete process.env[name];
  for (const [name, value] of Object.entries(env)) if (value !== undefined) process.env[name] = value;
  replace('stdin', Readable.from([Buffer.from(input)], { objectMode: false }));
  const [stdout, stderr] = ['stdout', 'stderr'].map(capture);
  globalThis.console = new Console(process.stdout, process.stderr);

  process.channel.unref();
  await import(`${pathToFileURL(file)}?run=${++runs}`);
  await once(process, 'beforeExit');
  process.channel.ref();

  for (const signal of ['SIGINT', 'SIGTERM']) process.removeAllListeners(signal);
  process.send({ code: process.exitCode, stdout: stdout(), stderr: stderr() });
});
