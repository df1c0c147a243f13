/** Nodes with integrations, and the processes that tests start beside them, in a home folder of their own. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll } from 'vitest';
import type { Agent, AttachedAgent } from '../../client/connection/index.ts';
import type { NodeInit } from '../../node/node-init.ts';
import type { RunningNode } from '../../node/start-node.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { runDetachedWork } from '../../server/job-runner.ts';
import { bin } from '../harness/command.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';
import { isLong } from '../tiers.ts';

export const fromRoot = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
/** Whether the slower tests run too. */
export { isLong };
export const ampmesh = [process.execPath, bin] as const;

/** Call at the top of a test file; all ends with the file. */
export function useIntegrationMesh(settings: Partial<NodeInit> = {}) {
  const mesh = nodesInProcess({ openIntegrations, blobBytesMax: 2 ** 26, ...settings });
  const children: ChildProcess[] = [];
  const endings: (() => unknown)[] = [];
  const home = {
    PATH: process.env.PATH!,
    NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE!,
    HOME: mesh.folder,
    AMPMESH_HOME: join(mesh.folder, 'home'),
  };
  const envFor = (node: RunningNode) => ({
    ...home,
    AMPMESH_NODE: node.agentUrl,
    AMPMESH_TOKEN: node.agentToken,
  });
  const carriers: (() => Promise<void>)[] = [];
  afterAll(async () => {
    for (const child of children) child.kill('SIGKILL');
    await Promise.all([...endings, ...carriers].map((end) => end()));
    await mesh.stop();
  });
  return {
    mesh,
    home,
    envFor,
    /** As `ampmesh node` does. */
    carryJobs: () => carriers.push(runDetachedWork(mesh.nodes[0]!)),
    /** The first node, on its port. */
    async restart(): Promise<void> {
      await carriers.pop()?.();
      await mesh.nodes[0]!.stop();
      carriers.push(
        runDetachedWork(await mesh.restart(0, { port: Number(new URL(mesh.nodes[0]!.httpUrl).port) })),
      );
    },
    atEnd: (end: () => unknown) => void endings.push(end),
    /** Start a program that finds the first node. */
    launch([program, ...args]: readonly string[], env: object = {}) {
      const known = mesh.nodes[0] === undefined ? home : envFor(mesh.nodes[0]);
      const child = spawn(program!, args, { cwd: mesh.folder, env: { ...known, ...env } });
      children.push(child);
      const said = { stdout: '', stderr: '' };
      for (const name of ['stdout', 'stderr'] as const) {
        child[name].setEncoding('utf8').on('data', (text: string) => {
          said[name] += text;
        });
      }
      return { child, said, ended: once(child, 'close').then(([code]) => ({ code, ...said })) };
    },
    /** An HTTP server on loopback; the answer is its origin. */
    async serve(listener: RequestListener): Promise<string> {
      const server = createServer(listener).listen(0, '127.0.0.1');
      endings.push(() => server.close().closeAllConnections());
      await once(server, 'listening');
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    },
  };
}

/** Resolves once an agent of this name is connected and has announced something. */
export async function untilAble(watcher: Agent, name: string): Promise<AttachedAgent> {
  const find = async () =>
    (await watcher.listAgents()).find(
      (agent) => agent.name === name && agent.isOnline && agent.capabilities.length > 0,
    );
  await until(async () => (await find()) !== undefined);
  return (await find())!;
}
