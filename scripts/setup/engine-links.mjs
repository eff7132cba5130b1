// Keeps the engine's code out of a Worker that is only a client. It imports the index, for the classes and the state that all entries share.
// Bundlers retain most of that file, and everything that it leads to. So the index reaches its chunks and the wasm glue only through a table that
// `provideModule()` fills. Every entry with an engine calls that function. Without one, bundlers remove it, and with it the table's contents.

const CHUNK_IMPORT = /\bimport\(("\.\/[\w-]+\.js")\)/g;

function replaceOnce(code, text, replacement) {
  const parts = code.split(text);
  if (parts.length !== 2) throw new Error(`scripts/setup/engine-links.mjs expects "${text}" once in the index`);
  return parts.join(replacement);
}

export const engineLinks = {
  name: 'engine-links',
  renderChunk(code, { isEntry }) {
    if (!isEntry) return null;
    const links = new Set(['createGlue']);
    const withoutImports = code.replace(CHUNK_IMPORT, (call, file) => {
      links.add(`${file}: () => ${call}`);
      return `engineLinks[${file}]()`;
    });
    const withoutGlue = replaceOnce(withoutImports, 'createGlue()', 'engineLinks.createGlue()');
    const start = 'function provideModule(source) {';
    return replaceOnce(withoutGlue, start, `let engineLinks;\n${start}\n\tengineLinks = { ${[...links].join(', ')} };`);
  },
};
