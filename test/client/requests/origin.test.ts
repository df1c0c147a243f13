/** The entries of the `tracestate` that name a request's user and its listener. */
import { expect, test } from 'vitest';
import {
  didOfUser,
  readOrigin,
  removeOrigin,
  toListenerId,
  toRunId,
  writeOrigin,
} from '../../../protocol/calls/index.ts';
import { readAccount, writeAccount } from '../../../protocol/models/thinking.ts';
import { agent, inMesh, skill } from './rig.ts';

const id = '019b76da-bf82-7d62-8c92-8b899ddddc4a';
const did = didOfUser('sender');
const sender = { from: did, name: 'planner' };
const pass = { user: 'u'.repeat(64), signer: did, expiresAt: Date.UTC(2050, 0), sig: 's'.repeat(86) };
const takes = { takesEvents: true, takesQuestions: true, isLasting: true, readsStored: true };
const listener = { id: toListenerId(id), did, ...takes, run: toRunId(id), call: toRunId(id) };
const account = { requester: did, id, isLimited: true, isLastTry: true, heir: did };
const vendor = `vendor=${'v'.repeat(200)}`;

test('the longest account, user and listener fit together, and other vendors yield', () => {
  const tracestate = writeOrigin({ pass, listener }, did, writeAccount(account, vendor))!;
  expect(tracestate.length).toBeLessThanOrEqual(512);
  expect(readOrigin(tracestate, sender)).toEqual({ pass, listener });
  expect(readAccount(tracestate)).toEqual(account);
});

test.each([{ pass }, { listener }])(
  'the entries of another sender are dropped, and the refusal can name it',
  (origin) => {
    const passedOn = writeOrigin(origin, didOfUser('first'), undefined);
    const lost = readOrigin(passedOn, sender);
    expect(lost).toEqual({ lostAt: 'planner' });
    expect(readOrigin(writeOrigin(lost, did, undefined), { from: did, name: 'next' })).toEqual(lost);
  },
);

test('a tracestate without them stays as it is', () => {
  expect(readOrigin('a=1, b=2', sender)).toBeUndefined();
  expect(writeOrigin(undefined, did, 'a=1, b=2')).toBe('a=1, b=2');
  expect(removeOrigin(writeOrigin({ pass, listener }, did, 'a=1'))).toBe('a=1');
});

test('a middle agent that rewrites the user in the frame is refused', () =>
  inMesh(async (mesh) => {
    const who = skill('who', { usersFrom: [mesh.user.agent.node!] });
    const plan = skill('plan');
    const [records, middle] = await mesh.start(
      agent(
        'records',
        who.handle((_, __, { user }) => user!),
      ),
      agent('planner', plan.handle(String)),
    );

    middle.agent.calls.serve('plan', ({ trace: traceparent, tracestate: given, value: user, ...call }) => {
      const origin = { pass: { ...readOrigin(given, call)!.pass!, user: String(user) } };
      const tracestate = writeOrigin(origin, middle.did, undefined);
      const request = { skill: 'who', value: '', timeoutMs: 5_000, traceparent, tracestate };
      return middle.agent.calls.call(request, { replicas: () => [{ did: records.did }] });
    });

    expect(await mesh.user.call(plan, 'ada', { user: 'ada' })).toBe('ada');
    await expect(mesh.user.call(plan, 'bob', { user: 'ada' })).rejects.toThrow(
      'signature of its `user` is wrong',
    );
  }));

test('an open skill cannot share a state that has the keys of users', () => {
  const state = { name: 'notes' };
  const skills = [
    { ...skill('add', { usersFrom: ['web'] }), state },
    { ...skill('peek'), state },
  ];
  const handlers = skills.map((skill) => ({ skill: skill, handler: () => '' }));
  expect(() => agent('notary', handlers)).toThrow('peek needs `usersFrom`');
});

test('a test’s script answers questions and the chat completions of a framework', () =>
  inMesh(
    async (mesh, { prompts }) => {
      const book = skill('book');
      const handler = book.handle(async (_, self) => {
        const { baseURL, fetch } = self.modelClient();
        const messages = [{ role: 'user', content: await self.askUser('Which seat?') }];
        const reply = await fetch(`${baseURL}/chat/completions`, {
          method: 'POST',
          body: JSON.stringify({ messages }),
        });
        return (await reply.json()).choices[0].message.content;
      });
      await mesh.start(agent('booker', handler));

      const bills: number[] = [];
      expect(await mesh.user.call(book, '', { onUsage: ({ tokens }) => void bills.push(tokens) })).toBe('ok');
      expect({ prompts, bills }).toEqual({ prompts: ['12A'], bills: [100] });
    },
    { onQuestion: () => '12A' },
  ));
