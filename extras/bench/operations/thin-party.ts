/** The operations through `amp.v1.thin`, with a minimal client. */
import { equal } from 'node:assert/strict';
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { WebSocket } from 'ws';
import type { NodeAddress } from '../../../client.ts';
import { listWords, makeText, nameIn, type Operations, type PartyInit } from './orders.ts';

interface Frame {
  readonly type: string;
  readonly id: string;
  readonly method: string;
  readonly skill?: string;
  readonly value: string;
  readonly work?: { readonly state?: { readonly sum: number } };
  readonly error?: { readonly message: string };
}

type Call = <Result>(method: string, value: object, within?: string) => Promise<Result>;
type Answer = (frame: Frame, call: Call) => Promise<{ readonly value?: unknown; readonly state?: unknown }>;

const named = nameIn('thin');
const skillOf = (name: string, more: object) => ({
  name: named(name),
  description: `Does ${name} thinly`,
  ...more,
});

const itemsPerEmit = 100;

async function join({ url, token }: NodeAddress, terms: object, answer: Answer): Promise<Call> {
  const socket = new WebSocket(url, 'amp.v1.thin');
  const send = (frame: object) => socket.send(JSON.stringify(frame));
  const replies = new Map<string, (frame: Frame) => void>();
  const started = Promise.withResolvers<void>();
  let count = 0;

  const call: Call = async (method, value, within) => {
    const id = `${count++}`;
    send({ type: 'call', id, method, value, within });
    const reply = await new Promise<Frame>((resolve) => replies.set(id, resolve));
    replies.delete(id);
    if (reply.error) throw new Error(reply.error.message);
    return reply.value as never;
  };

  socket.on('message', async (data) => {
    const frame: Frame = JSON.parse(String(data));
    if (frame.type === 'error') throw new Error(String(data));
    if (frame.type === 'call_reply') replies.get(frame.id)!(frame);
    if (frame.type === 'call') send({ type: 'call_reply', id: frame.id, ...(await answer(frame, call)) });
    if (frame.method === 'onStart') started.resolve();
  });
  await once(socket, 'open');
  send({ type: 'join', token, handlers: ['onStart'], ...terms });
  await started.promise;
  return call;
}

export async function joinThinly({ isWorker, nodes: [own, ...others] }: PartyInit): Promise<Operations> {
  if (isWorker) return startWorkers(others);

  let itemCount = 0;
  const call = await join(own!, { name: named('requester') }, async ({ method, value }) => {
    if (method === 'onItems') itemCount += value.length;
    return {};
  });
  const measure = (skill: string, key?: string) => async (bytes: number) =>
    equal(await call('call', { skill: named(skill), input: makeText(bytes), key }), `${bytes}`);
  const queue = named('tasks');

  return {
    call: measure('size'),
    keyed: measure('tally', 'k'),
    async stream(count) {
      itemCount = 0;
      await call('stream', { skill: named('words'), input: `${count}`, batch: true });
      equal(itemCount, count);
    },
    async coalition(count) {
      const parts = listWords(count).map((_, at) => [`p${at}`, { skill: named('part'), input: makeText() }]);
      const terms = { goal: 'Check the pumps', parts: Object.fromEntries(parts) };
      equal((await call<{ results: { p0: string } }>('formCoalition', terms)).results.p0, '60');
    },
    async vote(bytes) {
      const terms = {
        question: makeText(bytes),
        options: ['yes', 'no'],
        voters: others.map((_, at) => named(at)),
      };
      equal((await call<{ outcome: string }>('decide', terms)).outcome, 'yes');
    },
    publish: (bytes) => call('publish', { topic: named('news'), message: makeText(bytes) }),
    claim: (bytes) => call('graph.claim', { text: makeText(bytes) }),
    set: (bytes) => call('graph.set', { subject: named('pump'), predicate: 'state', value: makeText(bytes) }),
    async queue(bytes) {
      const id = await call('queue.add', { queue, value: makeText(bytes) });
      equal(await call('queue.result', { queue, id }), `${bytes}`);
    },
  };
}

async function startWorkers(nodes: readonly NodeAddress[]): Promise<Operations> {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const part = skillOf('part', { readOnly: true });
  const ofFirst = {
    stateKey: publicKey.export({ format: 'jwk' }).x,
    queues: [{ name: named('tasks') }],
    skills: [
      part,
      skillOf('size', { readOnly: true }),
      skillOf('words', { readOnly: true, stream: true }),
      skillOf('tally', { state: { name: named('tally'), initial: { sum: 0 } } }),
    ],
  };

  for (const [at, node] of nodes.entries()) {
    const handlers = ['onStart', 'onBid', 'onBallot'];
    const terms = {
      name: named(at),
      handlers,
      topics: [named('news')],
      skills: [part],
      ...(at === 0 && ofFirst),
    };

    await join(node, terms, async ({ id, method, skill, value, work }, call) => {
      if (method === 'onPermit') {
        return { value: sign(null, Buffer.from(value), privateKey).toString('base64') };
      }
      if (method === 'onBid') return { value: 0.9 - at / 5 };
      if (method === 'onBallot') return { value: 'yes' };
      if (skill !== named('words')) {
        return { value: `${value?.length}`, state: work?.state && { sum: work.state.sum + value.length } };
      }

      const words = listWords(Number(value));
      while (words.length > 0) await call('emit', { items: words.splice(0, itemsPerEmit) }, id);
      return {};
    });
  }
  return {};
}
