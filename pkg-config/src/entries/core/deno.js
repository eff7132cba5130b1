// Deno: a source phase import gives the compiled module and needs no --allow-read. It stands in a file of its own, since Deno
// before 2.6 takes it for a syntax error; there the file is read.

import { provideModule } from './node.js';

provideModule(async () => {
  try {
    return (await import('./deno-module.js')).default;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return read();
  }
});

// Supabase restricts synchronous reads after start-up.
async function read() {
  try {
    return await Deno.readFile(new URL('../snowglobe_core_bg.wasm', import.meta.url));
  } catch (cause) {
    const message = `Deno ${Deno.version.deno} needs read access to snowglobe's wasm module: pass --allow-read, or use Deno 2.6 or later`;
    throw new Error(message, { cause });
  }
}

export * from './node.js';
