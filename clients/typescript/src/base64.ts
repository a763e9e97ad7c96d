// Base64, with the runtime's own fast codec where it has one.

interface NodeBuffer {
  from(bytes: ArrayBufferLike, offset: number, length: number): { toString(to: "base64"): string };
  from(text: string, from: "base64"): Uint8Array;
}

const buffer = (globalThis as { Buffer?: NodeBuffer }).Buffer;

/** Few enough for the arguments of one call. */
const CHUNK_BYTES = 8192;

export function toBase64(view: ArrayBufferView): string {
  if (buffer) return buffer.from(view.buffer, view.byteOffset, view.byteLength).toString("base64");
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  let binary = "";
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    binary += String.fromCharCode(...bytes.subarray(at, at + CHUNK_BYTES));
  }
  return btoa(binary);
}

/** The bytes get a buffer of their own, so that a view of any type can lie on it. */
export function fromBase64(text: string): ArrayBuffer {
  if (buffer) return new Uint8Array(buffer.from(text, "base64")).buffer;
  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes.buffer;
}
