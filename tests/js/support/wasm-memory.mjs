// Finds the memory of the module, which the package does not expose. Import it before the first database opens.

let memory;
const { get } = Object.getOwnPropertyDescriptor(WebAssembly.Memory.prototype, 'buffer');
Object.defineProperty(WebAssembly.Memory.prototype, 'buffer', {
  get() {
    memory = this;
    return get.call(this);
  },
});

/** It never shrinks, so this is also its peak. */
export const wasmMemoryBytes = () => memory.buffer.byteLength;
