/**
 * The sentence model as a process of its own, for all nodes of one user: `sentence-server SOCKET IDLE_MS`. A connection
 * brings one text as a line of JSON and gets its vector as JSON. When none has come for a while, the process ends.
 */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { loadSentenceModel } from './sentence-model.ts';

const [path = '', idleMs] = process.argv.slice(2);
process.title = 'ampmesh model';
let model: ReturnType<typeof loadSentenceModel> | undefined;

const idle = setTimeout(() => {
  server.close();
  process.exit();
}, Number(idleMs));

const server = createServer((socket) => {
  const lines = createInterface(socket);
  for (const one of [socket, lines]) one.on('error', () => socket.destroy());
  lines.once('line', async (line) => {
    const answer = await embed(line).catch((error: unknown) => String(error));
    socket.end(JSON.stringify(answer));
    idle.refresh();
  });
});

async function embed(line: string): Promise<number[]> {
  idle.refresh();
  model ??= loadSentenceModel();
  return [...(await (await model)(String(JSON.parse(line))))];
}

try {
  await once(server.listen(path), 'listening');
} catch {
  // Another node started one at the same moment, or a killed one left its socket behind.
  await once(connect(path), 'connect').then(
    () => process.exit(),
    () => rmSync(path, { force: true }),
  );
  server.listen(path);
}
