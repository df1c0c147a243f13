/** Nodes and workers as processes, a shared model whose provider keeps a log, and the command line of several people. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createAgentKey } from '../../../client.ts';
import type { WorkStoreKind } from '../../../protocol/raft/index.ts';
import { createProvider } from '../../client/requests/scripted-provider.ts';
import { bin } from '../../harness/command.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { openStore, untilRedundant } from '../../node/queues/stores.ts';
import { openSharedVenv } from '../../python/venv.ts';

export type Office = Awaited<ReturnType<typeof openOffice>>;

interface ProviderTerms {
  /** Above this many calls in a second, the provider answers 429. */
  readonly callsPerSecond?: number;
  readonly slotCount?: number;
}

export async function openOffice(
  nodeCount: number,
  kind: WorkStoreKind = 'raft',
  { callsPerSecond = Infinity, slotCount }: ProviderTerms = {},
) {
  const mesh = nodesAsProcesses();
  const { folder } = mesh;
  const store = await openStore(kind, folder);
  const { did } = await mesh.start({ flags: store.flags });
  while (mesh.nodes.length < nodeCount) await mesh.start({ flags: [...store.flags, '--operators', did] });
  await untilRedundant(await mesh.attach(0, 'watcher'), nodeCount);

  const children: ChildProcess[] = [];
  const log = join(folder, 'starts.log');
  const stateKey = await (await createAgentKey()).export();
  const [first] = mesh.nodes;
  writeFileSync(log, '');

  function launch(args: readonly string[], variables: NodeJS.ProcessEnv = {}, program = process.execPath) {
    const env = {
      PATH: process.env.PATH,
      AMPMESH_HOME: join(folder, 'home'),
      AMPMESH_NODE: first!.httpUrl,
      AMPMESH_TOKEN: first!.agentToken,
      AMPMESH_STATE_KEY: stateKey,
      ...variables,
    };
    const child = spawn(program, args, { cwd: folder, env });
    children.push(child);
    return child;
  }

  async function launchPython(...args: string[]) {
    const { python } = await openSharedVenv();
    return launch(args, { PYTHONPATH: join(import.meta.dirname, '../../../python') }, python);
  }

  function begin(words: readonly string[], variables?: NodeJS.ProcessEnv) {
    const child = launch([bin, ...words], variables);
    const ending = Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
    return { child, ended: ending.then(([stdout, stderr, [code]]) => ({ stdout, stderr, code })) };
  }

  async function request(route: string, token: string, body?: unknown, headers = {}) {
    const [method = '', path] = route.split(' ');
    const own = { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers };
    return fetch(`${first!.httpUrl}${path}`, { method, headers: own, body: JSON.stringify(body) });
  }

  const provider = createProvider(() => ({ words: 'Fine.', wordMs: 60 }));
  const limit = { endsAt: 0, usedCount: 0, refusedCount: 0 };
  const server = createServer((request, response) => {
    if (Date.now() >= limit.endsAt) Object.assign(limit, { endsAt: Date.now() + 1_000, usedCount: 0 });
    if (request.method !== 'POST' || ++limit.usedCount <= callsPerSecond) {
      return provider.serve(request, response);
    }

    limit.refusedCount += 1;
    return response
      .writeHead(429, { 'retry-after': '1' })
      .end('{"error": {"message": "Rate limit reached"}}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const slots = slotCount === undefined ? [] : ['--concurrency', String(slotCount)];
  const sharing = begin(['models', 'share', url, '--name', 'provider', '--price', '1,2', ...slots]);
  const isListed = async () =>
    (await (await request('GET /v1/models', first!.agentToken)).text()).includes('scripted');
  await until(async () => {
    if (sharing.child.exitCode !== null) throw new Error((await sharing.ended).stderr);
    return isListed();
  });

  return {
    mesh,
    folder,
    provider,
    limit,
    begin,
    request,
    ampmesh: (words: readonly string[], variables?: NodeJS.ProcessEnv) => begin(words, variables).ended,
    write: (name: string, content: string | Uint8Array) => writeFileSync(join(folder, name), content),
    read: (name: string) => readFileSync(join(folder, name), 'utf8'),
    listStarts: () => readFileSync(log, 'utf8').split('\n').slice(0, -1),

    async startWorker(variables: NodeJS.ProcessEnv = {}, style = '', folderOfWorker = import.meta.dirname) {
      const child = launch([join(folderOfWorker, 'worker.ts'), log, style], variables);
      await once(child.stdout, 'data');
      child.stderr.resume();
      return child;
    },

    /** It serves only `pay`. */
    async startPythonWorker(): Promise<void> {
      const child = await launchPython(join(import.meta.dirname, 'worker.py'), log);
      await once(child.stdout, 'data');
      child.stderr.resume();
    },

    async runPython(program: string): Promise<string> {
      const child = await launchPython('-c', program);
      const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
      if (stderr !== '') throw new Error(stderr);
      return stdout;
    },

    /** Returns the variables of this person's commands. */
    async addPerson(person: string) {
      const terms = { name: person, person, may: ['join'], expiresAt: Date.now() + 3_600_000 };
      const { token } = await (await request('POST /tokens', first!.token, terms)).json();
      return { AMPMESH_TOKEN: token as string, AMPMESH_HOME: join(folder, person) };
    },

    async stop() {
      for (const child of children) child.kill('SIGKILL');
      server.close().closeAllConnections();
      await mesh.stop();
      await store.stop();
    },
  };
}

export const readLines = (lines: string) =>
  lines
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
