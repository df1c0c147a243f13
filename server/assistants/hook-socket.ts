/** The local socket on which an MCP server answers its assistant's hooks, and the file by which they find it. */
import { once } from 'node:events';
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import * as z from 'zod';
import { reasonOf } from '../../client/connection/index.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { isAlive } from '../../protocol/machines/is-alive.ts';
import {
  type HookEvent,
  type HookInput,
  type HookOutput,
  hookEvents,
  hookInputSchema,
} from './adapters/adapter.ts';
import { sessionIdOf, sessionsMax } from './sessions.ts';

/** `signal` aborts when the hook's process has gone. */
export type AnswerHook = (event: HookEvent, input: HookInput, signal: AbortSignal) => Promise<HookOutput>;

const requestSchema = z.object({ event: z.enum(hookEvents), input: hookInputSchema });
/** An event contains the whole file that a tool writes. */
const requestCharsMax = 16 * 2 ** 20;

export const registryFolder = () => homeFolder('assistant-windows-1');

export async function openHookSocket(assistant: string, answer: AnswerHook) {
  // Only this user can enter the folder. A socket's path may have about 100 bytes, which the home folder could exceed.
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-'));
  const file = join(registryFolder(), `${process.pid}.json`);
  const entry = {
    assistant,
    socket: process.platform === 'win32' ? `\\\\.\\pipe\\${basename(folder)}` : join(folder, 'hook'),
    parent: process.ppid,
    project: process.cwd(),
    startedAtMs: performance.timeOrigin,
    sessions: [] as readonly string[],
    caller: undefined as string | undefined,
  };
  const save = () => writePrivateFile(file, JSON.stringify(entry));

  async function serve(socket: Socket): Promise<HookOutput> {
    const gone = new AbortController();
    socket.on('error', (error) => gone.abort(error)).on('close', () => gone.abort());
    const { event, input } = requestSchema.parse(JSON.parse(await readLine(socket)));

    if (!entry.sessions.includes(sessionIdOf(input))) {
      entry.sessions = [...entry.sessions, sessionIdOf(input)].slice(-sessionsMax);
      save();
    }
    return answer(event, input, gone.signal);
  }

  const server = createServer(async (socket) => {
    const output = await serve(socket).catch((error) => ({
      stderr: `The ampmesh hook failed: ${reasonOf(error)}`,
    }));
    socket.end(`${JSON.stringify(output)}\n`);
  });
  await once(server.listen(entry.socket), 'listening');
  save();

  for (const name of globSync('*.json', { cwd: registryFolder() })) {
    if (!isAlive(Number.parseInt(name, 10))) rmSync(join(registryFolder(), name), { force: true });
  }

  return {
    /** A tool call that names its session settles which of one process's servers has it. */
    noteCaller(session: string): void {
      if (entry.caller === session) return;
      entry.caller = session;
      entry.sessions = [session];
      save();
    },
    close(): void {
      server.close();
      for (const path of [file, folder]) rmSync(path, { recursive: true, force: true });
    },
  };
}

function readLine(socket: Socket): Promise<string> {
  return new Promise((resolve, reject) => {
    let line = '';
    socket.setEncoding('utf8').on('data', (text: string) => {
      if (line.length > requestCharsMax) return reject(new Error('The event is larger than 16 MiB.'));
      line += text;
      if (text.endsWith('\n')) resolve(line);
    });
  });
}
