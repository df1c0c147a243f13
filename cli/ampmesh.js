#!/usr/bin/env -S node --max-semi-space-size=4
// A node shares its machine with agents and models. With V8's own size of the young generation, its peak memory
// would be up to 50 MiB higher. V8 takes this flag at its start only.
// Plain JavaScript, so that even an old Node can read it and say what is wrong.
import { existsSync } from 'node:fs';
// The whole module: an old Node lacks the name, and would not even start to read this file for a named import.
import module from 'node:module';

if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(`ampmesh needs Node 26 or newer; this is ${process.version}.\n`);
  process.exit(2);
}
module.enableCompileCache();
// A clone has the source; the published package what was built from it, with a copy of this file beside it.
const places = ['./main.ts', './main.js', '../dist/cli/main.js'].map(
  (path) => new URL(path, import.meta.url),
);
const { main } = await import(places.find((place) => existsSync(place)).href);
await main(process.argv.slice(2));
