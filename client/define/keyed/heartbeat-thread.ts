/** Tells a node on another host that this process lives, from a thread that a handler cannot block. */
import type { Agent } from '../../connection/index.ts';

/** A failed heartbeat needs no handling, because the lease then ends. */
const program = `
const { parentPort } = process.getBuiltinModule('node:worker_threads');
let targets = [];
const send = async ({ url, authorization }) => {
  const response = await fetch(url, { method: 'POST', headers: { authorization }, signal: AbortSignal.timeout(3000) });
  await response.arrayBuffer();
};
parentPort.on('message', (latest) => { targets = latest; });
setInterval(() => Promise.allSettled(targets.map(send)), 1000);
parentPort.postMessage('ready');
`;

const targets = new Map<
  string,
  { readonly url: string; readonly authorization: string; callCount: number }
>();
let starting: ReturnType<typeof startThread> | undefined;

/** Sends heartbeats until the returned function is called. @throws Error where threads are not available */
export async function startHeartbeats(agent: Agent, id: string): Promise<() => void> {
  starting ??= startThread();
  const thread = await starting;

  const { url, authorization } = agent.blobs.address('');
  const target = targets.get(id) ?? {
    url: url.replace(/blobs\/$/, `heartbeats/${id}`),
    authorization,
    callCount: 0,
  };
  targets.set(id, target);
  if (++target.callCount === 1) thread.postMessage([...targets.values()]);

  return () => {
    if (--target.callCount === 0 && targets.delete(id)) thread.postMessage([...targets.values()]);
  };
}

async function startThread() {
  const threads = globalThis.process?.getBuiltinModule?.('node:worker_threads');
  if (threads === undefined) throw new Error('this platform has no threads');

  const thread = new threads.Worker(program, { eval: true, execArgv: [] });
  await new Promise((resolve, reject) => thread.once('message', resolve).on('error', reject));
  thread.unref();
  return thread;
}
