// Where words stand in a text. The server counts UTF-8 bytes, and JavaScript UTF-16 units.

/** The matches of a search in one text of a hit. */
export interface Highlight {
  column: string;
  /** The text's place in an array; 0 for a string. */
  item: number;
  text: string;
  /** Each match is `text.slice(start, end)`. They are in order, and do not overlap. */
  spans: [start: number, end: number][];
  /** The matches, as the text spells them. */
  words: string[];
}

/** Returns the text with marks around the matches. For HTML, give a function that escapes. */
export function marked(
  { text, spans }: Highlight,
  before = "**",
  after = "**",
  escaped: (text: string) => string = String,
): string {
  let [made, copied] = ["", 0];
  for (const [start, end] of spans) {
    made += escaped(text.slice(copied, start)) + before + escaped(text.slice(start, end)) + after;
    copied = end;
  }
  return made + escaped(text.slice(copied));
}

/** Returns a function from places in bytes to string indexes. It is quick for places near the last. */
export function indexer(text: string): (byte: number) => number {
  let [index, bytes] = [0, 0];
  // Each half of a surrogate pair counts for two of its four bytes.
  const width = (at: number) => {
    const unit = text.charCodeAt(at);
    if (unit < 0x80) return 1;
    return unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 2 : 3;
  };
  return (byte) => {
    while (bytes > byte) bytes -= width(--index);
    while (bytes < byte && index < text.length) bytes += width(index++);
    return index;
  };
}
