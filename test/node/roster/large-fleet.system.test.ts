import { expect, test } from 'vitest';
import type { MeshPeer, MeshPeerComponents } from '../../../node/runtime/mesh-peer.ts';
import { readUtf8, utf8 } from '../../../protocol/bytes.ts';
import { encodeDid } from '../../../protocol/identity/did.ts';
import { createSimRng } from '../../../sim/shell/index.ts';
import { runClosedFleet } from './closed-fleet.ts';
import { quietLog } from './host-logs.ts';
import { countSql, type Fleet, pass, runFleet } from './simulated-fleet.ts';

const listRecords = ({ tokens }: MeshPeer) =>
  [...tokens.list(), ...tokens.admissions.list(), ...tokens.people.records()].map(({ sig }) => sig).sort();

function admitFurther({ peer }: Fleet, count: number) {
  const rng = createSimRng(count);
  return peer.tokens.admit(
    Array.from({ length: count }, () => ({ node: encodeDid(rng.bytes(32)), admitted: true })),
  );
}

/** Passes the text of each direct packet through `change`, which may drop it. */
function onSend(change: (text: string) => string | undefined) {
  return (_host: number, { transport }: MeshPeerComponents) => {
    const send = transport.send.bind(transport);
    transport.send = (to, bytes) => {
      const text = readUtf8(bytes);
      const changed = text?.startsWith('{') ? change(text) : text;
      if (changed === text) send(to, bytes);
      else if (changed !== undefined) send(to, utf8(changed));
    };
  };
}

test('a greeting costs the same with 30 and with 1,000 members', async () => {
  function measure(memberCount: number) {
    let byteCount = 0;
    const onPeer = onSend((text) => {
      if (text.includes('"tokens"')) byteCount += text.length;
      return text;
    });
    return runClosedFleet({ hostCount: 1, onPeer }, async (fleet) => {
      admitFurther(fleet, memberCount);
      await pass(1_000);
      fleet.crash(0);
      byteCount = 0;
      fleet.world.boot(0);
      await pass(2_000);
      return byteCount;
    });
  }
  const few = await measure(30);
  expect(few).toBeGreaterThan(0);
  expect(await measure(1_000)).toBe(few);
});

test.each([1, 2])('a greeting brings every change that a host has missed (seed %i)', (seed) =>
  runClosedFleet({ hostCount: 2, seed }, async (fleet) => {
    const rng = createSimRng(seed);
    const { tokens } = fleet.peer;
    const members = admitFurther(fleet, 100);
    const drawMember = () => members[rng.uint32() % members.length]!.node;
    const changes = [
      () => tokens.admit([{ node: drawMember(), admitted: false }]),
      () => tokens.create({ name: 'ci', hash: 'a'.repeat(64), may: ['ask'], expiresAt: Date.now() + 1e6 }),
      () => tokens.changeNames([tokens.people.planServer(drawMember(), { name: 'edge', labels: [] })]),
      () => tokens.revoke('ci'),
    ];

    for (const change of changes) {
      await pass(1_000);
      const before = listRecords(fleet.peer);
      fleet.world.gossip.partition([]);
      change();
      await pass(rng.uint32() % 2_000);
      expect(listRecords(fleet.world.places[0]!.peer!)).toEqual(before);

      fleet.world.gossip.heal();
      await pass(1_000);
      expect(listRecords(fleet.peer)).not.toEqual(before);
      for (const { peer } of fleet.world.places) expect(listRecords(peer!)).toEqual(listRecords(fleet.peer));
    }
  }),
);

test('all 300 sources of a machine are asked, also after the asker restarts', () =>
  runFleet({ hostCount: 1, sourcesEach: 300, index: 'dht' }, async (fleet) => {
    async function expectSources(count: number): Promise<void> {
      const { rows, coverage } = await fleet.sources.query({ sql: countSql });
      expect([rows.length, coverage.isComplete]).toEqual([count, true]);
    }
    await expectSources(300);

    await fleet.share(0, 'ops/late', quietLog);
    await pass(5_000);
    fleet.crash(1);
    fleet.world.boot(1);
    await pass(10_000);
    await expectSources(301);
  }));

test('an asker that lacks the rest of a long entry says so', () => {
  const onPeer = onSend((text) => (text.includes('"overflow"') ? undefined : text));
  return runFleet({ hostCount: 1, sourcesEach: 128, index: 'dht', onPeer }, async (fleet) => {
    expect((await fleet.sources.query({ sql: countSql })).coverage.isComplete).toBe(false);
    expect(await fleet.ask('What happened to ord-999111?').catch(String)).toContain(
      'Further sources may exist',
    );
  });
});
