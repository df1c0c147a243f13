#!/usr/bin/env -S node --max-semi-space-size=4 --v8-pool-size=1
// A node shares its machine with agents and models: with V8's own choice (64 MiB for young objects, four helper
// threads with an arena each) it would hold half as much memory again. V8 takes these at its start only.
// Plain JavaScript, so that even an old Node can read it and say what is wrong.
import { existsSync, readFileSync, realpathSync } from 'node:fs';
// The whole module: an old Node lacks the name, and would not even start to read this file for a named import.
import module from 'node:module';
import { fileURLToPath } from 'node:url';

if (Number.parseInt(process.versions.node, 10) < 26) {
  await handOver();
}
if (process.env.AMPMESH_HANDED_OVER_BY === String(process.ppid)) {
  // `kill -9` of the process that the user started ends this one in the same way.
  process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
  receiveInterrupts();
  process.channel?.unref();
  delete process.env.AMPMESH_HANDED_OVER_BY;
}
module.enableCompileCache();
// A clone has the source; the published package what was built from it, with a copy of this file beside it.
const places = ['./main.ts', './main.js', '../dist/cli/main.js'].map(
  (path) => new URL(path, import.meta.url),
);
const { main } = await import(places.find((place) => existsSync(place)).href);
await main(process.argv.slice(2));

/**
 * Ctrl-C signals both processes, whereas `kill -INT` signals only the launcher. The launcher reports each SIGINT, and this
 * process raises it unless it has received the same one. Counting it twice would cancel a worker's running tasks.
 */
function receiveInterrupts() {
  const sameSignalMs = 200;
  let unreported = 0;
  const { emit } = process;
  // A listener would disable the default action of SIGINT.
  process.emit = (name, ...args) => {
    if (name === 'SIGINT') unreported++;
    return emit.call(process, name, ...args);
  };
  process.on('message', () =>
    setTimeout(() => unreported-- > 0 || process.kill(process.pid, 'SIGINT'), sameSignalMs).unref(),
  );
}

/** Runs the command with the clone's own, newer Node, and exits with its exit code. */
async function handOver() {
  const own = fileURLToPath(new URL('../node_modules/node/bin/node', import.meta.url));
  if (!existsSync(own) || realpathSync(own) === realpathSync(process.execPath)) {
    process.stderr.write(
      `ampmesh needs Node 26 or newer; this is ${process.version}. In a clone, "npm ci" brings one.\n`,
    );
    process.exit(2);
  }
  const self = fileURLToPath(import.meta.url);
  const flags = readFileSync(self, 'utf8').split('\n')[0].match(/--\S+/g);
  const { spawn } = await import('node:child_process');
  const child = spawn(own, [...flags, self, ...process.argv.slice(2)], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, AMPMESH_HANDED_OVER_BY: String(process.pid) },
  });
  process.title = 'ampmesh';
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  process.on('SIGINT', () => child.connected && child.send('SIGINT', () => undefined));
  process.exit(await new Promise((resolve) => child.on('exit', (code) => resolve(code ?? 1))));
}
