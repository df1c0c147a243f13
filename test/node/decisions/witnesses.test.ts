/** Which nodes without a voter join a BFT committee, and what they and their agents learn. */
import { expect, test } from 'vitest';
import { pause } from '../liveness/scene.ts';
import { inCommittee } from './committee.ts';

test.for([
  { nodes: 4, personal: [], witnessCount: 2 },
  { nodes: 5, personal: [2], witnessCount: 2 },
  { nodes: 4, personal: [3], witnessCount: 0 },
  { nodes: 3, personal: [], witnessCount: 0 },
])('two voters on $nodes machines, of which $personal are personal, get $witnessCount witnesses', (row) =>
  inCommittee('yes yes', { nodes: row.nodes }, async ({ vote, start, peers }) => {
    const events: unknown[] = [];
    for (const peer of peers) {
      for (const at of row.personal) peer.tokens.assignMachine(peers[at]!.self, 'bob');
    }
    for (let at = 2; at < row.nodes; at++) {
      const { agent } = await start(at, { name: `bystander${at}` });
      agent.on('event', (_, event) => events.push(event));
    }
    await pause(3_000);

    expect(await vote({ rule: 'byzantine' })).toMatchObject({ outcome: 'yes', toleratedFaults: 0 });
    await pause(3_000);
    const informed = peers.flatMap((peer, at) => (at >= 2 && peer.decisions.list().length > 0 ? at : []));
    expect(informed).toHaveLength(row.witnessCount);
    for (const at of row.personal) expect(informed).not.toContain(at);
    expect(JSON.stringify(events)).not.toContain('Restart?');
  }),
);

test('a witness completes three voters’ machines, and the outcome then tolerates a fault', () =>
  inCommittee('yes yes yes', {}, async ({ vote, start, peers }) => {
    await start(3, { name: 'bystander' });
    await pause(3_000);

    expect(await vote({ rule: 'byzantine' })).toMatchObject({ machineCount: 3, toleratedFaults: 1 });
    expect(peers[0]!.decisions.list()).toMatchObject([{ machineCount: 3, toleratedFaults: 1 }]);
  }));

test('a machine without a voter that has just fallen asleep does not stop a small committee', () =>
  inCommittee('yes yes', { nodes: 3 }, async ({ vote, start, machines }) => {
    await start(2, { name: 'bystander' });
    await pause(3_000);
    machines.freeze(2);

    expect(await vote({ rule: 'byzantine' })).toMatchObject({ outcome: 'yes', seconds: 0 });
  }));
