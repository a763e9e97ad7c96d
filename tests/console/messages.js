// Prints TypeScript types for the messages in proto/, so that the type check finds a field that
// the console spells wrongly. `Wire` is protobuf's JSON, and `Plain` is that of the short paths.

import { readdirSync, readFileSync } from "node:fs";

const folder = new URL("../../proto/vicinal/v1/", import.meta.url);
const source = readdirSync(folder)
  .map((name) => readFileSync(new URL(name, folder), "utf8"))
  .join("\n")
  .replace(/\/\/.*/g, "");

/** @param {string} kind */
const blocks = (kind) => [...source.matchAll(new RegExp(`^${kind} (\\w+) \\{(\\}|[^]*?^\\})`, "gm"))];
const messages = new Set(blocks("message").map(([, name]) => name));

/** @param {string} type @param {boolean} isWire */
function typeOf(type, isWire) {
  if (/(int|fixed)64$/.test(type)) return isWire ? "string" : "number";
  if (/^(u?int32|float|double)$/.test(type)) return "number";
  return { bool: "boolean", bytes: "string" }[type] ?? type;
}

/** @param {string} body @param {boolean} isWire */
function fields(body, isWire) {
  const flat = body.replace(/oneof \w+ \{([^}]*)\}/g, (_, inner) => inner.replace(/\w+ \w+ =/g, "optional $&"));
  const found = flat.matchAll(/(optional |repeated )?(?:map<string, (\w+)>|(\w+)) (\w+) = \d+/g);
  return [...found].map(([, label, mapped, type, name]) => {
    const key = isWire ? name.replace(/_(\w)/g, (_, letter) => letter.toUpperCase()) : name;
    if (mapped) return `${key}: Record<string, ${typeOf(mapped, isWire)}>;`;
    if (label === "repeated ") return `${key}: ${typeOf(type, isWire)}[];`;
    return `${key}${label || messages.has(type) ? "?" : ""}: ${typeOf(type, isWire)};`;
  });
}

for (const space of ["Wire", "Plain"]) {
  console.log(`declare namespace ${space} {`);
  for (const [, name, body] of blocks("enum")) {
    console.log(`type ${name} = ${[...body.matchAll(/(\w+) = \d/g)].map(([, value]) => `"${value}"`).join(" | ")};`);
  }
  for (const [, name, body] of blocks("message")) {
    console.log(`interface ${name} { ${fields(body, space === "Wire").join(" ")} }`);
  }
  console.log("}");
}
console.log("interface Calls {");
for (const [, service, body] of blocks("service")) {
  for (const [, name, request, answer] of body.matchAll(/rpc (\w+)\((\w+)\) returns \((\w+)\)/g)) {
    console.log(`"${service}.${name}": [Wire.${request}, Wire.${answer}];`);
  }
}
console.log("}");
