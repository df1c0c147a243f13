/** Generated frames on the socket of a real node: each is answered at once, and what is accepted reaches the next node. */
import { once } from 'node:events';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { makeId } from '../../../client/make-id.ts';
import type { Agent } from '../../../client.ts';
import { isChannelType } from '../../../protocol/channel/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { limits } from '../../../protocol/limits.ts';
import { isEnvelopeType } from '../../../protocol/messages.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { drawFrame, type Frame, framePlaces } from './draw-frame.ts';
import { range } from './large-mesh.ts';
import { chinese, textKinds } from './texts.ts';

const mesh = nodesInProcess({ blobBytesMax: 2 ** 24 });
const caseCount = isLong ? Math.max(1_200, 2 * framePlaces.length) : 150;
/** The values that the examples of the message types use. */
const shown = {
  did: 'did:key:z6MkehRgf7yJbgaGfYsdoAsKdBPE3dj2CYhowQdcjqSJgvVd',
  space: '0197b1c4-5a00-7000-8000-000000000030',
};
const sizeCodes = ['AMP-1001', 'AMP-1002', 'AMP-1003', 'AMP-1005'];

let receiver: Agent;
const received = new Set<string>();
let senderCount = 0;

beforeAll(async () => {
  await mesh.startSome(2);
  receiver = await mesh.attach(1, 'receiver', [{ text: 'translates German' }]);
  receiver.on('message', (message) => {
    received.add(message.id);
    if (message.type === 'invite' && message.goal === 'Test') {
      void receiver.send({ type: 'accept', to: message.from, space: message.space!, invitation: message.id });
    }
  });
  await until(() => mesh.nodes[0]!.peer.nodeOf(receiver.did) !== undefined);
});
afterAll(() => mesh.stop());

/** An agent without a client library, which shares a space with the receiver. */
async function connectSender() {
  const { agentUrl, agentToken, peer } = mesh.nodes[0]!;
  const socket = new WebSocket(agentUrl, ['amp.v1.json']);
  let replies: Frame[] = [];
  let onReply: () => void = () => undefined;
  socket.on('message', (data) => {
    replies.push(JSON.parse(String(data)));
    onReply();
  });
  await once(socket, 'open');

  async function awaitReply(fits: (reply: Frame) => boolean): Promise<Frame> {
    while (!replies.some(fits)) await new Promise<void>((resolve) => (onReply = resolve));
    return replies.find(fits)!;
  }

  /** Returns the error, if the node has refused the frame. */
  async function send(given: Frame): Promise<Frame | undefined> {
    const id = makeId();
    const nonce = makeId();
    const isMessage = isEnvelopeType(given.type) && !isChannelType(given.type);
    const isError = ({ type, code }: Frame) => type === 'error' && code !== 'AMP-1403';
    const fresh = {
      ...(isMessage && { id }),
      ...('deadlineAt' in given && { deadlineAt: Date.now() + 2_000 }),
      ...(given.type === 'decide' && { decision: id }),
    };

    replies = [];
    socket.send(
      JSON.stringify({ ...given, ...fresh })
        .replaceAll(shown.did, receiver.did)
        .replaceAll(shown.space, space),
    );
    socket.send(JSON.stringify({ type: 'ping', nonce }));
    await awaitReply((reply) => reply.type === 'pong' && reply.nonce === nonce);
    if (!isMessage) return replies.find(isError);

    const answer = await awaitReply((reply) => isError(reply) || [fieldsOf(reply).ids].flat().includes(id));
    if (isError(answer)) return answer;
    if (given.to === undefined ? given.space === shown.space : given.to === shown.did) {
      await until(() => received.has(id));
    }
    return undefined;
  }

  const space = makeId();
  socket.send(JSON.stringify({ type: 'join', name: `sender${++senderCount}`, token: agentToken }));
  await awaitReply(({ type }) => type === 'welcome');
  await send({ type: 'invite', to: shown.did, space, goal: 'Test' });
  await until(() => peer.spaces.machine.members(space as never)?.members.length === 2);
  return { send, close: () => socket.close(1000) };
}

function listDropped(): string[] {
  const counted = mesh.nodes.flatMap(({ peer }) => [...peer.ignoredCounts.keys()]);
  return counted.filter((key) => /^(packet|mail|gossip|space) (AMP-100|too-large)/.test(key));
}

test('a frame with an odd text or key is accepted and arrives, or its error names the field', async () => {
  const ends = { accepted: 0, refused: 0 };
  let sender = await connectSender();

  for (const [at, seed] of range(caseCount, (at) => readFirstSeed(1) + at).entries()) {
    const { frame, about } = drawFrame(seed);
    // A socket closes on a frame of more than 1 MiB, and after 50 bad ones.
    if (Buffer.byteLength(JSON.stringify(frame)) > 4 * limits.messageBytesMax) continue;
    const error = await sender.send(frame);

    ends[error === undefined ? 'accepted' : 'refused'] += 1;
    if (sizeCodes.includes(String(error?.code))) expect.soft(error!.message, about).toMatch(/`[^`]+`/);
    expect(listDropped(), about).toEqual([]);

    if (at % 20 === 19 || frame.type === 'dissolve' || frame.type === 'leave') {
      sender.close();
      sender = await connectSender();
    }
  }
  sender.close();

  if (isLong) console.log({ places: framePlaces.length, ...ends });
  expect(Math.min(ends.accepted, ends.refused)).toBeGreaterThan(caseCount / 5);
});

test('a join with odd texts is welcomed or refused', async () => {
  const { agentUrl, agentToken: token } = mesh.nodes[0]!;

  for (const make of Object.values(textKinds)) {
    for (const [nameLength, textLength] of [
      [64, 2_000],
      [65, 1],
      [63, 2_001],
    ] as const) {
      const socket = new WebSocket(agentUrl, ['amp.v1.json']);
      await once(socket, 'open');
      socket.send(
        JSON.stringify({
          type: 'join',
          token,
          name: make(nameLength),
          capabilities: [{ text: make(textLength) }],
        }),
      );

      const { type, message } = JSON.parse(String(await once(socket, 'message').then(([data]) => data)));
      socket.close(1000);
      if (type !== 'welcome') expect(message).toMatch(/`name`/);
    }
  }
});

test('a broadcast with 137 kB of requirements is refused, also when it is repeated', async () => {
  const agent = await mesh.attach(0, 'builder');
  agent.on('error', () => undefined);
  const requirements = range(50, (at) => ({ id: `r${at}`, text: chinese(900) }));
  const broadcast = { type: 'broadcast', id: makeId(), query: 'Who can build this?', requirements } as const;

  for (const _ of [1, 2]) {
    await expect(agent.send(broadcast)).rejects.toMatchObject({
      code: 'AMP-1002',
      facts: { path: 'requirements' },
    });
  }
});
