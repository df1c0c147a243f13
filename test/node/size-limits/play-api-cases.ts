/** Plays generated cases with the TypeScript client. `play_api_cases.py` is its twin. */
import * as z from 'zod';
import { defineAgent, defineSkill, defineTopic, type RunningAgent } from '../../../client.ts';
import type { TestMesh } from '../../../testing/index.ts';
import type { ApiCase, ApiEnd, ApiPlace } from './api-cases.ts';
import { textKinds } from './texts.ts';

const echo = defineSkill({ name: 'echo', description: 'Reviews a change' });
const failing = defineSkill({ name: 'failing', description: 'Runs the tests' });
const listKeys = defineSkill({
  name: 'keys',
  description: 'Lists keys',
  input: z.record(z.string(), z.number()),
});
const news = defineTopic('news');
const firstCharacters = [...new Set(Object.values(textKinds).map((make) => make(2)[0]!))];
const voters = ['w0', 'w1', 'w2', 'w3'];

export async function playApiCases(mesh: TestMesh, cases: readonly ApiCase[]): Promise<ApiEnd[]> {
  const { user } = mesh;
  let seen: unknown[] = [];
  let reply: { result?: string; offer?: string } = {};
  let serial = 0;
  const see = (text: unknown) => void seen.push(text);

  const agents: RunningAgent[] = await mesh.start(
    ...voters.map((name, at) =>
      defineAgent({
        name,
        topics: [news.handle(see)],
        skills: [
          echo.handle((text) => reply.result ?? text),
          listKeys.handle((object) => Object.keys(object).join()),
          ...(at === 1 ? [failing.handle(() => Promise.reject(new Error(reply.result)))] : []),
        ],
        onBallot({ question, options }) {
          see(question);
          return options[0];
        },
        onBid({ goal }) {
          see(goal);
          return 0.6;
        },
        onBroadcast({ text }) {
          see(text);
          return { offer: reply.offer ?? 'me', confidence: at === 1 ? 0.9 : 0.5 };
        },
        ...(at === 1 && {
          onClaim: ({ text }) => see(text),
          onTrace: Object.fromEntries(
            firstCharacters.map((first) => [first, ({ location }) => see(location)]),
          ),
        }),
      }),
    ),
  );
  agents[1]!.agent.on(
    'message',
    (message) => message.type === 'question' && see(Object.keys(message.content)[0]),
  );

  const isSame = (got: unknown, text: string) => String(got).toWellFormed() === text.toWellFormed();
  const arrives = (text: string) =>
    mesh.until(() => seen.some((value) => isSame(value, text)), 5_000).catch(() => false);

  async function vote(question: string, option: string, rule: 'majority' | 'byzantine') {
    const { outcome, missing } = await user.decide({ question, options: [option, 'no'], voters, rule });
    return outcome === option && missing.length === 0 && arrives(question);
  }

  /** Whether the caller gets the start of the worker's error. */
  function failsWith(text: string, run: () => Promise<unknown>): Promise<boolean> {
    reply.result = text;
    return run().then(
      () => false,
      (error: Error) => error.message.includes(text.slice(0, 1)) && !/in time|timed out/.test(error.message),
    );
  }

  async function returns(text: string, durable: boolean) {
    reply.result = text;
    return isSame(await user.call(echo, 'x', { to: 'w1', durable }), text);
  }

  async function claim(text: string, about = {}) {
    await user.graph.claim(text, about);
    return arrives(text);
  }

  const team = (goal: string, key: string, input: string) =>
    user.formCoalition({ goal, parts: { [key]: echo.with(input), other: echo.with('y') } });

  /** Each resolves with whether its text has arrived. */
  const players: Record<ApiPlace, (text: string) => Promise<boolean>> = {
    question: (text) => vote(text, 'yes', 'majority'),
    bftQuestion: (text) => vote(text, 'yes', 'byzantine'),
    option: (text) => vote('Go?', text, 'majority'),
    goal: (text) => team(text, 'a', 'x').then(() => arrives(text)),
    partKey: async (text) => (await team('Review', text, 'x')).results[text] === 'x',
    partInput: async (text) => isSame((await team('Review', 'a', text)).results.a, text),
    partError: (text) =>
      failsWith(text, () => user.formCoalition({ goal: 'Test', parts: { a: failing.with('x') } })),
    input: async (text) => isSame(await user.call(echo, text, { to: 'w1' }), text),
    inputKey: async (text) => isSame(await user.call(listKeys, { [text]: 1 }, { to: 'w1' }), text),
    result: (text) => returns(text, false),
    error: (text) => failsWith(text, () => user.call(failing, 'x')),
    mailResult: (text) => returns(text, true),
    mailError: (text) => failsWith(text, () => user.call(failing, 'x', { durable: true })),
    broadcast: (text) => user.broadcast(text, { waitMs: 300 }).then(() => arrives(text)),
    async offer(text) {
      reply.offer = text;
      return isSame((await user.broadcast('Reviews a change'))[0]?.offer, text);
    },
    topic: (text) => user.publish(news, text).then(() => arrives(text)),
    contentKey: (text) =>
      user.agent
        .send({ type: 'question', to: agents[1]!.did, content: { [text]: 1 } })
        .then(() => arrives(text)),
    claim: (text) => claim(text),
    subject: (subject) => claim(`Claim ${++serial}`, { subject, predicate: 'is', value: serial }),
    predicate: (predicate) => claim(`Claim ${++serial}`, { subject: 's', predicate, value: serial }),
    value: (value) => claim(`Claim ${++serial}`, { subject: `s${serial}`, predicate: 'is', value }),
    search: (text) => user.graph.query({ text }).then(() => true),
    find: (text) =>
      user.find(text).then(Boolean, (error) => error.code === 'AMP-1406' || Promise.reject(error)),
    trace: (text) => user.traces.deposit(text).then(() => arrives(text)),
    async description(description) {
      const skill = defineSkill({ name: `s${++serial}`, description });
      const [agent] = await mesh.startOn(
        1,
        defineAgent({ name: `d${serial}`, skills: [skill.handle(() => 'x')] }),
      );
      return (await user.call(skill, 'x').finally(() => agent.stop())) === 'x';
    },
  };

  const ends: ApiEnd[] = [];
  for (const { place, text } of cases) {
    seen = [];
    reply = {};
    const startedAt = Date.now();
    const end = await players[place](text).then(
      (isRight) => ({ end: isRight ? 'works' : 'wrong', message: '' }) as const,
      (error: Error) => ({ end: 'refused', message: error.message }) as const,
    );
    ends.push({ ...end, ms: Date.now() - startedAt });
    await mesh.sleep(500);
  }
  return ends;
}
