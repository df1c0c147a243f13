/** Runs on Windows beside the installed package. Its argument names the step, whose commands print to its own output. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';

const env = { ...process.env, AMPMESH_HOME: resolve(mkdtempSync('home-')), AMPMESH_EMBEDDER: 'builtin' };

function start(...words: string[]) {
  const child = spawn(process.execPath, ['node_modules/ampmesh/cli/ampmesh.js', ...words], { env });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (piece) => {
      output += piece;
      process.stdout.write(piece);
      child.emit('output');
    });
  }
  const ended = once(child, 'close').then(([code]) => {
    if (code !== 0) throw new Error(`"${words.join(' ')}" ended with ${code}`);
  });
  async function untilPrinted(text: string): Promise<void> {
    while (!output.includes(text)) await once(child, 'output');
  }
  return { ended, untilPrinted };
}

const steps: Readonly<Record<string, () => Promise<void>>> = {
  demo: () => start('demo', 'swarm', '--once').ended,
  dev: () => start('agent', 'dev', 'first.ts').untilPrinted('reader: counter'),
  async worker() {
    writeFileSync(
      'shout.cjs',
      "console.log(require('fs').readFileSync(0, 'utf8').trim().toUpperCase(), process.argv[2])",
    );
    writeFileSync('shout.cmd', '@node shout.cjs %*\r\n');
    await start(
      'node',
      '--port',
      '0',
      '--listen',
      '/ip4/127.0.0.1/tcp/0',
      '--data',
      `${env.AMPMESH_HOME}/node`,
    ).untilPrinted('ready');
    await start('queue', 'add', 'shout', 'hello').ended;
    start('queue', 'serve', 'shout', '--', 'shout', 'a & b');
    await start('queue', 'result', 'shout', '--wait').ended;
  },
};
await steps[process.argv[2]!]!();
// Windows ends the commands that still run.
process.exit(0);
