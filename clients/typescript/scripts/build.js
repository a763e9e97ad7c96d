// Compiles the package into dist/, after checking its version and its wire types. `npm pack` runs it.

import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { buildSync } from "esbuild";

const { version } = JSON.parse(readFileSync("package.json", "utf8"));
const wanted = /^version = "(.*)"$/m.exec(readFileSync("../../Cargo.toml", "utf8"))?.[1];
if (version !== wanted) {
  console.error(`package.json has the version ${version}, and Cargo.toml ${wanted}`);
  console.error(`run \`npm version ${wanted}\` in clients/typescript`);
  process.exit(1);
}

mkdirSync("dist", { recursive: true });
writeFileSync("dist/CACHEDIR.TAG", "Signature: 8a477f597d28d172789f06886806bc55\n");
for (const name of readdirSync("dist")) {
  if (name !== "CACHEDIR.TAG") rmSync(`dist/${name}`, { recursive: true });
}
for (const name of ["LICENSE", "NOTICE"]) copyFileSync(`../../${name}`, name);
try {
  execFileSync(process.execPath, ["scripts/generate.js"], { stdio: "inherit" });
  execFileSync("node_modules/.bin/tsc", { stdio: ["ignore", process.stderr, "inherit"] });
} catch (error) {
  console.error(String(error));
  process.exit(1);
}

// The same as CommonJS, for Jest, which cannot require ESM.
buildSync({ entryPoints: ["dist/index.js"], outdir: "dist/cjs", bundle: true, format: "cjs" });
writeFileSync("dist/cjs/package.json", '{"type": "commonjs"}\n');
for (const name of readdirSync("dist")) {
  if (name.endsWith(".d.ts")) copyFileSync(`dist/${name}`, `dist/cjs/${name}`);
}
