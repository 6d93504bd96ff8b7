// @ts-check
"use strict";

/**
 * @typedef {object} Exports The exports of `web/src/lib.rs`.
 * @property {WebAssembly.Memory} memory
 * @property {(length: number) => number} allocate
 * @property {(address: number, length: number, nameAddress: number, nameLength: number) => number} dissect
 * @property {(address: number, length: number) => number} [play]
 */

/** @type {Promise<WebAssembly.Module>} */
let compiled;

/** @param {string} encoded The module in base64. */
function start(encoded) {
  const text = atob(encoded), bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  compiled = WebAssembly.compile(bytes);
}

/** @returns {Promise<Exports>} A new instance, with memory of its own. */
async function instantiate() {
  return /** @type {Exports} */ (/** @type {unknown} */ ((await WebAssembly.instantiate(await compiled, {})).exports));
}

/**
 * Passes inputs to a function of the module, and returns its text or throws its error.
 * @param {Exports} exports
 * @param {(...addressesAndLengths: number[]) => number} exported
 * @param {...Uint8Array} inputs
 */
function call(exports, exported, ...inputs) {
  const result = exported(...inputs.flatMap((input) => {
    const address = exports.allocate(input.length) >>> 0;
    new Uint8Array(exports.memory.buffer, address, input.length).set(input);
    return [address, input.length];
  })) >>> 0;
  const head = new DataView(exports.memory.buffer, result, 5);
  const text = new TextDecoder().decode(new Uint8Array(exports.memory.buffer, result + 5, head.getUint32(0, true)));
  if (head.getUint8(4)) throw new Error(text);
  return text;
}

