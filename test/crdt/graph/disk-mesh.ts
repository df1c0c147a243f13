/** Peers in virtual time whose graph views are real SQLite files. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import type { Known } from '../../../client.ts';
import { ClaimTexts } from '../../../crdt/texts/index.ts';
import { openViewFolder, type SqliteViewFolder } from '../../../node/adapters/graph-view/index.ts';
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { createSimMesh, type SimMeshInit, type TestAgent } from '../../harness/sim-mesh.ts';
import { ask } from './team.ts';

export const commons = 'commons' as SpaceId;

export interface DiskMeshInit extends SimMeshInit {
  readonly seed?: number;
  /** The peers whose views stay in memory, and those that write plain claims. */
  readonly inMemory?: readonly number[];
  readonly plain?: readonly number[];
}

export type DiskMesh = ReturnType<typeof createDiskMesh>;

export function createDiskMesh(
  peerCount: number,
  { seed = 1, inMemory = [], plain = [], ...init }: DiskMeshInit = {},
) {
  const root = mkdtempSync(join(tmpdir(), 'ampmesh-views-'));
  const folders = new Map<number, SqliteViewFolder>();
  onTestFinished(() => {
    for (const views of folders.values()) views.close();
    rmSync(root, { recursive: true });
  });

  const mesh: ReturnType<typeof createSimMesh> = createSimMesh(peerCount, seed, {
    ...init,
    addComponents(at, given) {
      const more = init.addComponents?.(at, given) ?? {};
      if (inMemory.includes(at)) return more;

      const views = openViewFolder(join(root, String(at)), (error) => {
        throw error;
      });
      folders.set(at, views);

      const listMembers = () => mesh.peers.filter((_, other) => other !== at).map(({ self }) => self);
      return {
        ...more,
        graphHost: { views, listMembers },
      };
    },
  });

  const plainWriters = new Set<Did>();
  const joinAgent: typeof mesh.join = (at, ...more) => {
    const agent = mesh.join(at, ...more);
    if (plain.includes(at)) plainWriters.add(agent.did);
    return agent;
  };

  function request(agent: TestAgent, message: Record<string, unknown>) {
    // Current nodes only read the plain format, which has the body in place of the stub.
    const seal = plainWriters.has(agent.did)
      ? vi.spyOn(ClaimTexts.prototype, 'seal').mockImplementation((_entity, body) => body)
      : undefined;
    const answer = ask(mesh, agent, message);
    seal?.mockRestore();

    agent.heard.length = 0;
    if (answer.type !== 'found') {
      throw Object.assign(new Error(JSON.stringify(answer)), { code: answer.code });
    }
    return answer as unknown as { items: (Known & { entity: string })[]; explain: Record<string, unknown> };
  }

  const write = (agent: TestAgent, message: object) =>
    request(agent, { space: commons, ...message }).items[0]!.entity;

  return {
    ...mesh,
    join: joinAgent,
    write,
    viewFile: (at: number, space = commons) => join(root, String(at), `${space}.graph-view`),
    spaceAt: (at: number) => mesh.peers[at]!.memory.space(commons)!,
    /** The view loses what it has not committed. */
    crash(at: number) {
      mesh.crash(at);
      folders.get(at)?.close();
    },
    claim: (agent: TestAgent, body: object, more: object = {}) =>
      write(agent, { type: 'claim', claim: { type: 'fact', ...body }, ...more }),
    query: (agent: TestAgent, filter: object = {}, more: object = {}) =>
      request(agent, { type: 'query', what: 'graph', filter: { space: commons, ...filter }, ...more }),
    /** As the operator. */
    look(at: number, what: string, filter: object = {}) {
      const answer = mesh.peers[at]!.memory.look(
        what,
        { space: commons, ...filter } as JsonObject,
        undefined,
        10_000,
      );
      if (!answer.ok) throw new Error(answer.refusal.message);
      return answer.value;
    },
  };
}

const things = ['pump', 'valve', 'boiler', 'crane', 'compressor'];
const towns = ['Porto', 'Oslo', 'Graz', 'Leeds', 'Turin', 'Ghent', 'Lyon'];
const events = ['was moved to the north hall', 'has something wrong with its seal', 'passed its inspection'];

/** An invented sentence with its own serial number. */
export const equipmentText = (n: number) =>
  `The ${things[n % 5]} U-${10_000 + n} in ${towns[n % 7]} ${events[n % 3]}.`;
export const equipmentQuestion = (n: number) =>
  `Is anything wrong with the ${things[n % 5]} U-${10_000 + n}?`;
