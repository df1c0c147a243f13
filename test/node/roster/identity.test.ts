/** The decisions behind a host's identity, without processes. */
import { expect, test } from 'vitest';
import { type HostBinding, isOtherHost } from '../../../node/local/host-binding.ts';
import { findByNameOrDid } from '../../../node/operator/find-named.ts';
import {
  countShare,
  divideUses,
  type Invitation,
  mergeInvitations,
} from '../../../node/operator/invitations/invitation-record.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { nameMachines, selectMachines } from '../../../protocol/machines/index.ts';
import { nameOfMachine } from '../../../server/service/supervisor.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { countSql, pass, runFleet } from './simulated-fleet.ts';

test.each([
  ['a rename', { name: 'b' }, false, false],
  ['a backup on a rebuilt machine', { machineId: '2', folder: 'y' }, false, false],
  ['a new container without a machine id', { name: 'b', machineId: undefined }, false, false],
  ['a new container on the same volume', { name: 'b', machineId: '2' }, true, false],
  ['a container with a copy of the volume', { name: 'b', machineId: '2', folder: 'y' }, true, true],
  ['a copy of the whole disk', { name: 'b', machineId: '2' }, false, true],
])('%s is told from a copy', (_, change, isMounted, isCopy) => {
  const before: HostBinding = { format: 1, name: 'a', machineId: '1', bootId: 'first', folder: 'x' };
  expect(isOtherHost(before, { ...before, bootId: 'second', ...change }, isMounted)).toBe(isCopy);
});

test('every printed name selects its machine, also after its namesake is gone', () => {
  const nodes = ['web03', 'web03', 'Ada’s laptop', undefined].map((name, at) => ({
    name,
    did: `did:key:zdbp3GqY${at}`,
  }));
  const find = (all: typeof nodes, name: string) => fieldsOf(findByNameOrDid(all, name, 'AMP-1220')).value;

  for (const [did, printed] of nameMachines(new Map(nodes.map(({ did, name }) => [did, name])))) {
    expect(find(nodes, printed)).toBe(did);
  }
  expect(find(nodes, 'web03')).toBeUndefined();
  expect(find(nodes, 'web04/dbp3GqY0')).toBeUndefined();
  expect(
    find(
      nodes.map((node, at) => ({ ...node, isRetired: at === 0 })),
      'web03',
    ),
  ).toBe(nodes[1]!.did);
  expect(selectMachines([{ name: 'web03', node: nodes[1]!.did, labels: [] }], 'web03/dbp3GqY1')).toHaveLength(
    1,
  );
});

test('shares are named after the node', () => {
  expect([{ name: 'db1.example.com' }, { name: 'eu/db 1' }].map(nameOfMachine)).toEqual(['db1', 'eu-db-1']);
});

test('operators neither exceed nor lose uses, whichever messages are lost, late or repeated', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = RandomStream.fromSeed(seed);
    const draw = (count: number) => random.uint32() % count;
    const usesMax = 1 + draw(20);
    const first: Invitation = {
      id: '',
      issuer: '0',
      publicKey: '',
      expiresAt: 0,
      usesMax,
      uses: [],
      transfers: {},
    };
    const replicas = [first, first, first];
    const sent = [first];
    let admittedCount = 0;

    for (let at = 0; at < 100; at++) {
      const own = draw(3);
      let replica = mergeInvitations(replicas[own]!, sent[draw(sent.length)]!);
      if (draw(2) === 0) {
        replica = divideUses(replica, `${own}`, `${(own + 1 + draw(2)) % 3}`, draw(2) === 0);
      } else if (countShare(replica, `${own}`) > 0) {
        replica = {
          ...replica,
          uses: [...replica.uses, { node: `web${admittedCount++}`, name: '', at, by: `${own}` }],
        };
      }
      replicas[own] = replica;
      sent.push(replica);
    }

    const merged = replicas.reduce(mergeInvitations);
    const shares = ['0', '1', '2'].map((node) => Math.max(0, countShare(merged, node)));
    expect(
      shares.reduce((sum, share) => sum + share, admittedCount),
      `seed ${seed}`,
    ).toBe(usesMax);
  }
});

test.each([
  ['auto', 4],
  ['dht', 24],
] as const)(
  'crashed ephemeral hosts end without a question, and the asker’s restart changes no count: %s',
  (index, hostCount) =>
    runFleet(
      { hostCount, index, settingsOf: (host) => ({ isEphemeral: host < hostCount }) },
      async (fleet) => {
        const count = async () => (await fleet.sources.query({ sql: countSql })).coverage.machines;
        for (let host = 2; host < hostCount; host++) fleet.crash(host);
        await pass(17 * 60_000);
        expect(await count()).toEqual({ answered: 2, total: 2 });

        fleet.crash(hostCount);
        fleet.world.boot(hostCount);
        await pass(20_000);
        expect(await count()).toEqual({ answered: 2, total: 2 });

        fleet.world.boot(2);
        await pass(90_000);
        expect(await count()).toEqual({ answered: 3, total: 3 });
      },
    ),
);
