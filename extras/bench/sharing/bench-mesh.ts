/** Two nodes as processes. The second shares servers, and the first is called. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AgentKind } from '../../../apps/host/agent-kind.ts';
import { runKind } from '../../../apps/host/run-kind.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { spawnNode } from '../../../node/local/spawn-node.ts';
import { AmpError } from '../../../protocol/errors.ts';

export interface SharingBenchInit {
  readonly size?: string | undefined;
  readonly data?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

const readyMsMax = 240_000;

export type BenchMesh = Awaited<ReturnType<typeof startBenchMesh>>;

/** `command` is the `ampmesh.js` of another release. */
export async function startBenchMesh(flags: readonly string[] = [], command?: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-sharing-'));
  const endings: (() => unknown)[] = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  async function stop(): Promise<void> {
    for (const end of endings.splice(0).reverse()) await end();
  }
  const configOf = (name: string) => join(folder, `${name}.yaml`);
  async function start(name: string, bootstrap: readonly string[]) {
    // The nodes use the user's copy of the embedding model, and the user's commands do not find them.
    const data = join(folder, name);
    linkModel(join(data, 'home'));
    writeFileSync(configOf(name), '{}');
    const node = await spawnNode({
      name,
      data,
      mesh: 'bench',
      bootstrap,
      ...(command !== undefined && { command }),
      flags: [...flags, '--config', configOf(name)],
    }).catch(async (error: unknown) => {
      await stop();
      throw error;
    });
    endings.push(node.kill);
    return node;
  }
  const near = await start('near', []);
  const far = await start('far', near.addresses);
  const { AMPMESH_HOME: home } = process.env;
  process.env.AMPMESH_HOME = folder;
  endings.push(() =>
    home === undefined ? delete process.env.AMPMESH_HOME : Object.assign(process.env, { AMPMESH_HOME: home }),
  );
  return {
    ...{ folder, near, far, stop, configOf },
    atEnd: (end: () => unknown) => void endings.push(end),
    share(kind: AgentKind): void {
      const stopped = new AbortController();
      const nodes = [{ ...far, token: far.agentToken }];
      const ended = runKind({ kind, nodes, count: 1, signal: stopped.signal, warn: () => undefined });
      endings.push(() => Promise.all([stopped.abort(), ended]));
    },
  };
}

function linkModel(home: string): void {
  for (const folder of [home, homeFolder('model')]) mkdirSync(folder, { recursive: true });
  symlinkSync(homeFolder('model'), join(home, 'model'), 'junction');
}

export async function waitUntil(what: string, holds: () => Promise<boolean>): Promise<void> {
  const endMs = Date.now() + readyMsMax;
  while (!(await holds().catch(() => false))) {
    if (Date.now() > endMs) throw new AmpError('AMP-1505', `The benchmark waited in vain for ${what}.`);
    await sleep(100);
  }
}
