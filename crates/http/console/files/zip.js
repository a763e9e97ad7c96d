// Writes a ZIP archive of less than 4 GiB. The browser compresses, and may keep the result on its disk.

/** @typedef {Iterable<string> | AsyncIterable<string>} Pieces */

const GZIP_HEAD_BYTES = 10;
const GZIP_TAIL_BYTES = 8;
const VERSION = 20;
const DEFLATE = 8;
/** 1980-01-01, the format's first day. */
const DATE = 0x21;

/** Little-endian numbers of two bytes. @param {number[]} values */
const shorts = (...values) => values.flatMap((value) => [value & 0xff, (value >>> 8) & 0xff]);
/** The same of four bytes. @param {number[]} values */
const longs = (...values) => values.flatMap((value) => shorts(value, value >>> 16));

/** Gzip has the same packed bytes as ZIP, and ends with the checksum and size that ZIP needs. @param {Pieces} pieces */
async function deflate(pieces) {
  const { readable, writable } = new CompressionStream("gzip");
  const writer = writable.getWriter();
  const feed = async () => {
    try {
      for await (const piece of pieces) await writer.write(new TextEncoder().encode(piece));
    } finally {
      await writer.close();
    }
  };
  const [gzip] = await Promise.all([new Response(readable).blob(), feed()]);
  const tail = new DataView(await gzip.slice(-GZIP_TAIL_BYTES).arrayBuffer());
  return { packed: gzip.slice(GZIP_HEAD_BYTES, -GZIP_TAIL_BYTES), checksum: tail.getUint32(0, true), size: tail.getUint32(4, true) };
}

/** @param {Record<string, Pieces>} files by their names */
export async function zipFile(files) {
  const parts = [];
  const directory = [];
  let offset = 0;
  for (const [path, pieces] of Object.entries(files)) {
    const { packed, checksum, size } = await deflate(pieces);
    const name = new TextEncoder().encode(path);
    // The layouts are those of APPNOTE.TXT, 4.3. Flags, comments and attributes are zero.
    const facts = [...shorts(VERSION, 0, DEFLATE, 0, DATE), ...longs(checksum, packed.size, size), ...shorts(name.length, 0)];
    const header = Uint8Array.of(...longs(0x04034b50), ...facts, ...name);
    directory.push(...longs(0x02014b50), ...shorts(VERSION), ...facts, ...shorts(0, 0, 0), ...longs(0, offset), ...name);
    parts.push(header, packed);
    offset += header.length + packed.size;
  }
  const count = Object.keys(files).length;
  const end = [...longs(0x06054b50), ...shorts(0, 0, count, count), ...longs(directory.length, offset), ...shorts(0)];
  return new Blob([...parts, Uint8Array.of(...directory, ...end)]);
}
