/**
 * An embedding model as one process for all nodes and agents of a user: `sentence-server SOCKET IDLE_MS KIND FOLDER`.
 * With the further argument `background`, it runs at low priority.
 * A connection sends one text as a line of JSON, then its process id, and receives the vector as JSON. The process ends
 * when it is idle, or on an empty line if all those processes have exited.
 */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { constants, getPriority, setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { isAlive } from '../../../protocol/machines/is-alive.ts';
import { loadSentenceModel, type SentenceModelKind, sentenceModels } from './sentence-model.ts';

const [path = '', idleMs, kind, folder = '', priority] = process.argv.slice(2);
process.title = 'ampmesh model';
// Only root may raise a priority, and the parent's may be lower already.
if (priority === 'background') setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
let model: ReturnType<typeof loadSentenceModel> | undefined;

const userPids = new Set<number>();
const idle = setTimeout(exit, Number(idleMs));

const server = createServer((socket) => {
  const lines = createInterface(socket);
  for (const emitter of [socket, lines]) emitter.on('error', () => socket.destroy());
  lines.once('line', async (line) => {
    if (line === '') return dropExitedUsers() === 0 ? exit() : socket.end();
    lines.once('line', (pid) => userPids.has(Number(pid)) || addUser(Number(pid)));
    const answer = await embed(line).catch((error: unknown) => String(error));
    socket.end(JSON.stringify(answer));
    idle.refresh();
  });
});

function addUser(pid: number): void {
  dropExitedUsers();
  userPids.add(pid);
}

/** Returns how many are left. */
function dropExitedUsers(): number {
  for (const pid of userPids) if (!isAlive(pid)) userPids.delete(pid);
  return userPids.size;
}

function exit(): void {
  server.close();
  process.exit();
}

async function embed(line: string): Promise<number[]> {
  idle.refresh();
  model ??= loadSentenceModel(sentenceModels[kind as SentenceModelKind], folder);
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
