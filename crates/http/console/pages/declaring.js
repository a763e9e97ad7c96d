// The choices that a declaration has.

const ITEMS = ["string", "int64", "float64", "bool", "timestamp", "int8", "int16", "int32", "float32"];

export const TYPES = [...ITEMS, "json", "vector", "sparse", ...ITEMS.map((item) => `array<${item}>`)];
export const METRICS = ["cosine", "l2", ["ip", "inner product"]];
export const LANGUAGES = [
  ["none", "Any: whole words only"],
  ...`arabic armenian basque catalan czech danish dutch english esperanto estonian finnish french german greek hindi hungarian
    indonesian irish italian lithuanian nepali norwegian persian polish portuguese romanian russian serbian sesotho spanish swedish
    tamil turkish ukrainian yiddish`.split(/\s+/),
];
