/** Real nodes, a scripted model server, and agents from files: in the test's process, or as `ampmesh` is run. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { folderOfAgent } from '../../../apps/host/agent-home.ts';
import { runKind } from '../../../apps/host/run-kind.ts';
import { openModelKind } from '../../../apps/launch/yaml/llm-agent-kind.ts';
import { type AuditLine, auditFileOf } from '../../../apps/llm/agent-file/audit-log.ts';
import { type Did, requestTask } from '../../../client.ts';
import type { NodeInit } from '../../../node/node-init.ts';
import type { PendingApproval } from '../../../node/runtime/decisions/index.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { bin } from '../../harness/command.ts';
import { type ModelServerInit, startModelServer } from '../../harness/model-server.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';

export const isLongRun = isLong;
const pathOf = (file: string) => fileURLToPath(new URL(`../../../${file}`, import.meta.url));

/** The official server, for the folder `docs` beside the agent's file. */
export const filesystemServer = `"${process.execPath}" "${pathOf('node_modules/@modelcontextprotocol/server-filesystem/dist/index.js')}" ./docs`;

export async function openWorkshop(settings: readonly Partial<NodeInit>[], init: ModelServerInit = {}) {
  const server = await startModelServer(init);
  const mesh = nodesInProcess();
  for (const own of settings) await mesh.start(own);
  const { folder } = mesh;
  mkdirSync(join(folder, 'docs'));
  process.env.AMPMESH_HOME = join(folder, 'home');
  const asker = await mesh.attach(0, 'asker');
  const endings: (() => Promise<unknown>)[] = [];
  const model = (name: string, more = {}) => ({ url: server.url, name, ...more });

  function write(name: string, fields: object): string {
    const path = join(folder, `${name}.yaml`);
    // JSON is YAML.
    writeFileSync(path, JSON.stringify({ can: 'Keeps documents', model: model('obedient'), ...fields }));
    return path;
  }

  /** At the last node, while the asker is at the first. */
  async function start(name: string, fields: object, { nodes = mesh.nodes.slice(-1), count = 1 } = {}) {
    const over = new AbortController();
    const joined = Promise.withResolvers<void>();
    const dids: Did[] = [];
    const told: string[] = [];
    const run = runKind({
      kind: await openModelKind(write(name, fields), (line) => told.push(line)),
      nodes: nodes.map((node, at) => ({ ...node, token: node.agentToken, name: `n${at}` })),
      count,
      signal: over.signal,
      note(_, line) {
        if (line.startsWith('joined as ') && dids.push(line.slice(10) as Did) === count) joined.resolve();
      },
      warn: (_, line) => told.push(line),
    });
    await Promise.race([joined.promise, run]);
    const stop = () => {
      over.abort();
      return run;
    };
    endings.push(stop);
    const did = dids[0]!;
    if (mesh.nodes.includes(nodes[0]!)) await until(async () => (await asker.listAgents([did])).length === 1);
    const task = async (request: string, from = asker) =>
      String((await requestTask(from, did, request)).content);
    return { did, dids, told, stop, task };
  }

  /** Its environment is only what is named here: no setting of this machine leads it to another server. */
  function ampmesh(
    args: readonly string[],
    { cwd = folder, home = 'home', env = {}, input = '', node = -1 } = {},
  ) {
    const at = mesh.nodes[node];
    const variables = {
      PATH: process.env.PATH,
      AMPMESH_HOME: join(folder, home),
      AMPMESH_NODE: at?.httpUrl,
      AMPMESH_TOKEN: at?.agentToken,
      ...env,
    };
    const child = spawn(process.execPath, [bin, ...args], { cwd, env: variables });
    child.stdin.end(input);
    const said = { stdout: '', stderr: '' };
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream].on('data', (piece) => {
        said[stream] += piece;
      });
    }
    const ended = once(child, 'close').then(([exitCode]) => ({ exitCode, ...said }));
    const kill = (signal: NodeJS.Signals = 'SIGTERM') => {
      child.kill(signal);
      return ended;
    };
    endings.push(kill);
    async function joined(name: string): Promise<Did> {
      const find = () => new RegExp(`${name} joined as (\\S+)`).exec(said.stderr)?.[1];
      await until(() => find() !== undefined || child.exitCode !== null);
      if (find() === undefined) throw new Error(said.stderr);
      return find() as Did;
    }
    return { said, ended, kill, joined };
  }

  return {
    server,
    mesh,
    folder,
    asker,
    model,
    write,
    start,
    ampmesh,
    async stopAgents() {
      await Promise.all(endings.splice(0).map((end) => end()));
    },
    async stop() {
      await this.stopAgents();
      await mesh.stop();
      await server.stop();
    },
  };
}

export type Workshop = Awaited<ReturnType<typeof openWorkshop>>;

export function auditOf(name: string): readonly AuditLine[] {
  return readFileSync(auditFileOf(folderOfAgent(name)), 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
}

export function asOperator({ httpUrl, token }: RunningNode, path: string, body?: object): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return fetch(`${httpUrl}${path}`, {
    headers,
    ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
  });
}

/** What waits for a person at this node, once something does. */
export async function nextApproval(node: RunningNode): Promise<PendingApproval> {
  const find = () => node.peer.approvals.list().find((approval) => approval.answer === undefined);
  await until(() => find() !== undefined);
  return find()!;
}
