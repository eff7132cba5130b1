// `node start-up-program.mjs ENTRY [OPTIONS]` prints what a process loads from the import to its first put, as JSON. With options, the table
// comes from a template.

const [entry, options] = process.argv.slice(2);
const TableName = 'Orders';
const table = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

const modules = [];
WebAssembly.Module = new Proxy(WebAssembly.Module, {
  construct(Module, [bytes]) {
    modules.push(bytes.length);
    return new Module(bytes);
  },
});

// The package needs these, and Node's versions differ in what they load for them.
void [performance, import.meta.url, TextDecoder, TextEncoder];
const builtInsBefore = process.moduleLoadList.length;
const { Snowglobe } = await import(entry);
const db = await Snowglobe.open({ storage: 'memory', seed: 1, ...(options && { template: table, ...JSON.parse(options) }) });
if (!options) await db.createTable(table);
await db.documentClient().put({ TableName, Item: { id: 'a', total: 12.5, lines: [{ sku: 'b', isGift: true }] } });
const builtIns = process.moduleLoadList.slice(builtInsBefore);

// The debugger reports the existing scripts when it is enabled.
const session = new (await import('node:inspector')).Session();
const scripts = {};
session.connect();
session.on('Debugger.scriptParsed', ({ params: { url, length } }) => {
  if (url.startsWith('file:') && url !== import.meta.url) scripts[url] = length;
});
session.post('Debugger.enable');
session.disconnect();
console.log(JSON.stringify({ scripts, modules, builtIns }));
await db.close();
