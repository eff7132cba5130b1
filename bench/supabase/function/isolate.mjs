// An isolate, in Deno. It reads requests from stdin, and writes its responses and its peak memory to stdout, as lines of JSON.

const SAMPLE_MS = 10;
const { dataSet, url, shiftMs } = JSON.parse(Deno.env.get('SETTINGS'));

// The option `clock` would bypass the code for the real clock.
const realNow = Date.now;
Date.now = () => realNow() + shiftMs;

const print = console.log;
console.log = console.info = console.error;
const send = (message) => print(JSON.stringify(message));

let peak = 0;
function sampleMemory() {
  const { heapUsed, external } = Deno.memoryUsage();
  if (heapUsed + external < peak + 2 ** 19) return;
  peak = heapUsed + external;
  send({ memory: peak });
}

async function start() {
  setInterval(sampleMemory, SAMPLE_MS);
  const [{ default: postgres }, { openApp }] = await Promise.all([import('postgres'), import('./app.mjs')]);
  return openApp(dataSet, postgres(url, { prepare: false, max: 1 }));
}

let app;
async function handle({ call, inputs, skipsStatus }) {
  app ??= await start();
  const results = await Promise.all(inputs.map(app[call]));
  if (call === 'get' && results.includes(undefined)) throw new Error('An item is missing');
  if (skipsStatus) return {};
  const [{ problems }, { runs }] = await Promise.all([app.db.status(), app.db.storageStats()]);
  return { problems, runs };
}

const chunks = Deno.stdin.readable.pipeThrough(new TextDecoderStream());
send({ isReady: true });
let line = '';
for await (const chunk of chunks) {
  line += chunk;
  if (!chunk.endsWith('\n')) continue;
  const response = await handle(JSON.parse(line)).catch((error) => ({ error: String(error) }));
  line = '';
  sampleMemory();
  send(response);
}
Deno.exit();
