/** With the DHT index, a skill's name finds every worker, and a name finds its agent. */
import { expect, test } from 'vitest';
import { defineSkill } from '../../../client.ts';
import { isLong } from '../../tiers.ts';
import { pause } from '../liveness/scene.ts';
import { type LargeMesh, onLargeMesh, range } from './large-mesh.ts';

const label = defineSkill({ name: 'label', description: 'Labels a photo', readOnly: true });

/** Each worker is the expert for the goal that is its name. */
async function startPool(mesh: LargeMesh, count: number) {
  const bidders = new Set<number>();
  const workers = await mesh.start(
    range(count, (at) => ({
      name: `w${at}`,
      skills: [label.handle(() => 'cat')],
      onBid({ goal }) {
        bidders.add(at);
        return goal === `w${at}` ? 0.95 : 0.3;
      },
    })),
  );
  await pause(12_000);

  async function award(expert: number) {
    bidders.clear();
    const team = await mesh.user.formCoalition({ goal: `w${expert}`, parts: { a: label.with('photo') } });
    return { winner: team.workers.a, bidCount: bidders.size };
  }
  return { workers, award };
}

const isCutWarning = (warning: string) => warning.includes('only some of the agents');

test.for([
  // A holder stores 80 records of a skill, a reply has 100, and up to 16 nodes are all asked.
  { count: 101, nodes: 17 },
  { count: 230, nodes: 2 },
  ...(isLong
    ? [
        { count: 100, nodes: 100 },
        { count: 280, nodes: 70 },
        { count: 700, nodes: 70 },
      ]
    : []),
])('all of $count workers on $nodes nodes bid, and the expert wins', ({ count, nodes }) =>
  onLargeMesh({ nodes, index: nodes < 64 ? 'dht' : 'auto' }, async (mesh) => {
    await mesh.awaitDht();
    const { award } = await startPool(mesh, count);

    for (const expert of range(isLong ? 7 : 2, (at) => Math.floor(((at + 0.5) * count) / 7))) {
      expect(await award(expert)).toEqual({ winner: `w${expert}`, bidCount: count });
    }
    expect(mesh.warnings.filter(isCutWarning)).toEqual([]);

    // A long list is kept for longer than a second.
    const { packets } = await mesh.measure(async () => {
      for (let call = 0; call < 10; call++) await pause(1_000).then(() => mesh.user.call(label, 'photo'));
    }, 0);
    if (isLong) console.log({ count, nodes, queries: packets['index/query'] });
    expect(packets['index/query'] ?? 0).toBeLessThan(6 * (nodes + 20));
  }),
);

test.runIf(isLong)('beyond 1,000 workers, the result says that it is cut', () =>
  onLargeMesh({ nodes: 20, index: 'dht' }, async (mesh) => {
    const { award } = await startPool(mesh, 1_010);

    expect((await award(0)).bidCount).toBeGreaterThanOrEqual(1_000);
    expect(mesh.warnings.filter(isCutWarning)).toHaveLength(1);
  }),
);

test('voters without skills are found by name, also after one has restarted elsewhere', () =>
  onLargeMesh({ nodes: isLong ? 66 : 40, index: isLong ? 'auto' : 'dht' }, async (mesh) => {
    await mesh.awaitDht();
    const names = range(mesh.peers.length, (at) => `w${at}`);
    const agents = await mesh.start(names.map((name) => ({ name, onBallot: () => 'yes' })));
    const vote = (voters: readonly string[]) =>
      mesh.user.decide({ question: 'Go?', options: ['yes', 'no'], voters, rule: 'unanimity' });

    const known = mesh.peers[0]!.attachments().map(({ name }) => name);
    const distant = names.filter((name) => !known.includes(name));
    expect(distant.length).toBeGreaterThan(1);
    expect(await vote(names)).toMatchObject({ outcome: 'yes', missing: [] });

    const [moved, other] = distant.map((name) => names.indexOf(name)) as [number, number];
    await agents[moved]!.stop();
    await mesh.startOn(other, { name: names[moved]!, onBallot: () => 'no' });
    await pause(10_000);
    expect(await vote([names[moved]!])).toMatchObject({ outcome: 'no' });

    await expect(vote(['nobody'])).rejects.toMatchObject({ code: 'AMP-1406' });
  }));
