/** A request's user and its listener. */
import { expect, test } from 'vitest';
import { agent, inMesh, skill } from './rig.ts';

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

    middle.agent.calls.serve('plan', ({ trace: traceparent, terms: given, value: user }) => {
      const terms = { origin: { pass: { ...given.origin!.pass!, user: String(user) } } };
      const request = { skill: 'who', value: '', timeoutMs: 5_000, traceparent, terms };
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
