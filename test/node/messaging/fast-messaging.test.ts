/** Receipts while messages go back and forth quickly: gathered, never lost, and never slow for one-way talk. */
import { expect, test, vi } from 'vitest';
import { DeliveryService } from '../../../node/runtime/delivery/delivery-service.ts';
import { createSimMesh, type TestAgent } from '../../harness/sim-mesh.ts';

const messageCount = 200;
const idsAt = (agent: TestAgent, level: string) =>
  agent.of('receipt').flatMap((receipt) => (receipt.level === level ? (receipt.ids as string[]) : []));

/** How many packets of receipts the first node got for its messages. */
function talk(isAnswered: boolean): number {
  const mesh = createSimMesh(2);
  const ann = mesh.join(0, 'ann');
  const ben = mesh.join(1, 'ben');
  mesh.run(3_000);
  using packets = vi.spyOn(DeliveryService.prototype, 'applyReceipts');
  for (let n = 0; n < messageCount; n++) {
    ann.send({ type: 'answer', to: ben.did, content: `${n}` });
    if (isAnswered) ben.send({ type: 'answer', to: ann.did, content: `${n}` });
    mesh.run(5);
  }
  // Less than the earliest retry.
  mesh.run(200);
  expect(ben.messages()).toHaveLength(messageCount);
  expect(idsAt(ann, 'delivered')).toHaveLength(messageCount);
  const packetCount = packets.mock.calls.filter(([from]) => from === mesh.peers[1]!.self).length;
  for (const at of [0, 1]) {
    mesh.crash(at);
    expect(mesh.restart(at).delivery.machine.gauges.outboxCount).toBe(0);
  }
  return packetCount;
}

test('in brisk talk both ways, one packet carries the receipts of many messages, and each is on disk', () => {
  expect(talk(true)).toBeLessThan(messageCount / 4);
});

test('a node that only receives answers at once', () => {
  expect(talk(false)).toBeGreaterThan(messageCount);
});
