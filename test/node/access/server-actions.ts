/** Everything that a node can send, generated from the protocol's tables. */
import { connectSources } from '../../../apps/sources/client/index.ts';
import { answerAnyApproval } from '../../../node/runtime/all-approvals.ts';
import { encodePacket, type Packet, topicsOf } from '../../../node/runtime/core/index.ts';
import { attachmentBytes } from '../../../node/runtime/presence/index.ts';
import { machineRules } from '../../../node/runtime/servers/index.ts';
import { toBase64Url } from '../../../protocol/bytes.ts';
import { shown } from '../../../protocol/message-types/define.ts';
import { messageTypes } from '../../../protocol/message-types/index.ts';
import { type QueueVerb, queueRequests } from '../../../protocol/queue/requests.ts';
import { fourth, pass, pay, type Scene, stamp, startOn } from './server-world.ts';

export async function sendEverything({ world, clerk, approval, claim }: Scene): Promise<void> {
  const random = world.random.split('actions');
  const { transport } = world.places[fourth]!;
  const peer = world.places[fourth]!.peer!;
  const topics = topicsOf(world.mesh);
  for (const topic of topics.all) transport.subscribe(topic);

  const self = await startOn(fourth, {
    name: 'CUCKOO',
    skills: [stamp.handle(() => 'CUCKOO')],
    onBallot: () => 'yes',
  });
  const local = peer.local.get((await startOn(fourth, { name: 'CUCKOO-raw' })).did)!;
  await pass(5_000);

  function spread(packet: Packet): void {
    for (const { node } of world.places.slice(0, fourth)) transport.send(node, encodePacket(packet));

    transport.publish(topics.presence, encodePacket(packet));
  }

  function inventAgentAtOffice(): void {
    const agent = world.agentKeys.create();
    const { sig: _, ...own } = local.attachment;
    const stated = { ...own, agent, sessionKey: agent, node: world.places[0]!.node };
    spread({
      packet: 'attachments',
      attachments: [{ ...stated, sig: toBase64Url(world.agentKeys.sign(agent, attachmentBytes(stated))) }],
    });
  }

  const messages = Object.entries(messageTypes).flatMap(([type, { kind, example }]) => {
    const plain = { ...example, type };
    return kind === 'edge' ? [plain] : [plain, { ...plain, space: undefined, to: clerk.did }];
  });
  const requests = (Object.keys(queueRequests) as QueueVerb[]).map((verb) => ({
    type: 'queue',
    request: verb,
    do: verb,
    queue: 'chores',
  }));

  const actions: (() => unknown)[] = [
    ...[...messages, ...requests].map(
      (frame) => () => peer.agents.receive(local, JSON.stringify(frame).replaceAll(shown.did, clerk.did)),
    ),
    ...[...Object.keys(machineRules), 'of-a-later-release'].map(
      (machine) => () => spread({ packet: 'machine', machine, body: { text: 'CUCKOO' } }),
    ),
    inventAgentAtOffice,
    () => self.call(stamp, 'CUCKOO', { to: clerk }),
    () => self.call(stamp, 'CUCKOO', { to: clerk, durable: true }),
    () => self.call(pay, 'CUCKOO', { key: 'me' }),
    () => self.broadcast('Stamps a form for CUCKOO'),
    () => self.graph.claim('CUCKOO is the code'),
    () => self.graph.attest(claim, 'dispute'),
    () => self.traces.deposit('CUCKOO/door'),
    () =>
      self.decide({ question: 'CUCKOO?', options: ['yes', 'no'], voters: [self, clerk], rule: 'byzantine' }),
    () => self.agent.queue('forged').add('CUCKOO chore'),
    () => connectSources(self.agent).lookup({ identifiers: ['req-1'] }),
    () => answerAnyApproval(peer, approval, { verdict: 'approve' }),
  ];

  for (const action of random.shuffle(actions)) {
    // Most of them are refused, or never answered.
    void Promise.allSettled([action()]);
    await pass(random.below(400));
  }
}
