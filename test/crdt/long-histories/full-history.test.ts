/** Anti-entropy between two nodes whose team histories are full, and hold different records. */
import { hash } from 'node:crypto';
import { expect, test } from 'vitest';
import { teamRecordsFull } from '../../../discovery/learning/index.ts';
import type { PeerCore } from '../../../node/runtime/core/index.ts';
import { EvidenceSync } from '../../../node/runtime/reputation/evidence-sync.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { accept } from '../../../protocol/errors.ts';

const wire = { nowMs: 0, bytes: 0 };

/** A record is its own id. Like a team history, the node evicts the other node's records before its own. */
function createNode(self: string, deliver: (packet: Uint8Array) => void) {
  const fetched: string[] = [];
  const core = {
    clock: { nowMs: () => wire.nowMs },
    store: { get: (_bucket: string, id: string) => Buffer.from(id) },
    turn: { afterCommit: (action: () => void) => action() },
    transport: { send: (_to: NodeId, packet: Uint8Array) => deliver(packet) },
    timers: { apply: () => undefined },
    fullPeers: () => ['other'],
    countIgnored: () => undefined,
  };
  const sync = new EvidenceSync(core as unknown as PeerCore);
  for (let at = 0; at < teamRecordsFull; at++) sync.noted('play', hash('sha256', self + at), true);

  function storeEvidence(source: string, bytes: Uint8Array) {
    fetched.push(Buffer.from(bytes).toString());
    sync.noted(source, fetched.at(-1)!, true);
    if (fetched.length > 500) sync.noted(source, fetched.shift()!, false);
    return accept(undefined);
  }

  function receive(packet: Uint8Array): void {
    wire.bytes += packet.length;
    sync.onPacket('other' as NodeId, JSON.parse(Buffer.from(packet).toString()).body, { storeEvidence });
  }
  return { sync, fetched, receive };
}

test('full nodes fall quiet, and still fetch a record that they have missed', () => {
  const east = createNode('east', (packet): void => west.receive(packet));
  const west = createNode('west', (packet): void => east.receive(packet));

  function passMinute(): number {
    wire.nowMs += 60_000;
    wire.bytes = 0;
    for (const { sync } of [east, west]) sync.onTimer();
    return wire.bytes;
  }

  passMinute();
  passMinute();
  expect(passMinute()).toBeLessThan(2_000);

  const missed = hash('sha256', 'missed');
  east.sync.noted('play', missed, true);
  passMinute();
  expect(west.fetched.at(-1)).toBe(missed);
});
