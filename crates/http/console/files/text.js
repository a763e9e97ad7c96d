// A file as pieces of text, so that none is held whole.

/** A longer row cannot be written. It usually comes from a quote that is never closed. */
export const ROW_LETTERS_MAX = 32 << 20;

/** The layout of a file is told from so many first letters. */
const HEAD_LETTERS = 1 << 19;

/** @type {[RegExp, string][]} */
const FOREIGN = [
  [/^(PAR1[^ -~]|ARROW1|.NUMPY|.HDF\r)/s, "The console reads CSV and JSON. Load Parquet, Arrow, NumPy and HDF5 with the command vicinal import."],
  [/^(PK[^ -~\s]{2}|\xd0\xcf.\xe0)/s, "This is a workbook or a zip archive. Save the sheet as CSV, or unpack it."],
];

export class EncodingError extends Error {}

/** @param {Blob} file @param {(bytes: number) => void} [onBytes] is told how much of the file is read */
async function* bytesOf(file, onBytes) {
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  const isPacked = first === 0x1f && second === 0x8b;
  const step = isPacked ? 1 << 15 : 1 << 18;
  let read = 0;
  const stored = new ReadableStream({
    async pull(controller) {
      if (read >= file.size) return controller.close();
      controller.enqueue(new Uint8Array(await file.slice(read, (read += step)).arrayBuffer()));
      onBytes?.(Math.min(read, file.size));
    },
  });
  /** @type {ReadableStreamDefaultReader<Uint8Array>} */
  const reader = (isPacked ? stored.pipeThrough(new DecompressionStream("gzip")) : stored).getReader();
  try {
    for (let piece; (piece = (await reader.read()).value); ) yield piece;
  } catch (cause) {
    throw new Error("The file is damaged, or has changed since you chose it. Choose it again.", { cause });
  }
}

/** What the first bytes say. @param {Blob} file */
export async function encodingOf(file) {
  const { value } = await bytesOf(file).next();
  const start = String.fromCharCode(...(value ? value.subarray(0, 512) : []));
  const foreign = FOREIGN.find(([mark]) => mark.test(start));
  if (foreign) throw new Error(foreign[1]);
  if (/^(\xff\xfe(?!\0\0)|[^\0]\0[^\0]\0)/.test(start)) return "utf-16le";
  if (/^(\xfe\xff|\0[^\0]\0[^\0])/.test(start)) return "utf-16be";
  if (start.includes("\0")) throw new Error("This is no text. Save it as CSV or JSON in UTF-8, or load it with the command vicinal import.");
  return "utf-8";
}

/** @param {Blob} file @param {string} encoding @param {(bytes: number) => void} [onBytes] */
export async function* piecesOf(file, encoding, onBytes) {
  const decoder = new TextDecoder(encoding, { fatal: true });
  /** @param {Uint8Array} [bytes] */
  const decode = (bytes) => {
    try {
      return decoder.decode(bytes, { stream: Boolean(bytes) });
    } catch (cause) {
      throw new EncodingError(`The file is not in ${encoding}. Choose another encoding.`, { cause });
    }
  };
  for await (const bytes of bytesOf(file, onBytes)) yield decode(bytes);
  yield decode();
}

/** @param {Blob} file @param {string} encoding */
export async function headOf(file, encoding) {
  let head = "";
  for await (const piece of piecesOf(file, encoding)) if ((head += piece).length > HEAD_LETTERS) break;
  return head;
}
