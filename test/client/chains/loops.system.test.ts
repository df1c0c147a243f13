/** No loop of reactions outlives its limit, and work that ends causes no warning. */
import { setTimeout } from 'node:timers/promises';
import { type AgentDefinition, defineAgent, defineSkill, defineTopic, type Self } from 'ampmesh';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RandomStream } from '../../../sim/clock/random.ts';
import { isLong } from '../../tiers.ts';
import { begin, defineCircle, defineMember, eventKinds, type Member, wake } from './circles.ts';

interface Seen {
  calls: number;
  /** Each with the number of LLM calls before it. */
  readonly warnings: { readonly text: string; readonly calls: number }[];
}

/** @param play ends the mesh by its return, although agents may still answer each other */
async function observe(llmMs: number, play: (mesh: TestMesh, seen: Seen) => Promise<void>): Promise<Seen> {
  const seen: Seen = { calls: 0, warnings: [] };
  const warn = vi
    .spyOn(console, 'warn')
    .mockImplementation((text) => seen.warnings.push({ text, calls: seen.calls }));
  onTestFinished(() => warn.mockRestore());

  async function llm(): Promise<string> {
    seen.calls++;
    return setTimeout(llmMs, 'draft');
  }
  const ended = testMesh({ nodes: 2, llm, timeLimitMs: 1e8 }, (mesh) =>
    play(mesh, seen).then(() => Promise.reject(seen)),
  );
  await ended.catch((error: unknown) => (error === seen ? undefined : Promise.reject(error)));
  return seen;
}

const circles = Array.from({ length: isLong ? 100 : eventKinds.length }, (_, seed) => {
  const random = RandomStream.fromSeed(seed);
  const pick = <Item>(items: readonly Item[]) => items[Math.floor(random.unit() * items.length)]!;
  const members = Array.from({ length: pick([2, 3, 4, 5]) }, (_, at): Member => {
    const kind = at === 0 ? eventKinds[seed % eventKinds.length]! : pick(eventKinds);
    return { name: `agent${at}`, kind, delegates: random.unit() < 0.25 };
  });
  return { members, llmMs: pick([100, 1_000, 4_000, 30_000]), kinds: members.map(({ kind }) => kind).join() };
});

test.for(circles)('a circle of $kinds with calls of $llmMs ms ends by itself', async ({ members, llmMs }) => {
  const payers = Array.from({ length: 600 }, (_, turn) => members[turn % members.length]!).map((member) =>
    member.delegates ? 'editor' : member.name,
  );
  const expected = payers.findIndex(
    (payer, turn) => payers.slice(0, turn).filter((candidate) => candidate === payer).length === 100,
  );

  const { calls } = await observe(llmMs, async (mesh, seen) => {
    await mesh.start(...defineCircle(members));
    await mesh.user.call(begin, '');
    await mesh.until(() => seen.calls >= expected, expected * (llmMs + 3_000));
    await mesh.sleep(3 * (llmMs + 3_000));
  });
  expect(calls).toBe(expected);
});

test.for(circles)(
  'a circle of $kinds stops at its budget, and the next one runs',
  async ({ members, llmMs }) => {
    // Those that delegate share the editor's budget.
    const payers = Array.from({ length: 100 }, (_, turn) => members[turn % members.length]!).map((member) =>
      member.delegates ? 'editor' : member.name,
    );
    const expected = payers.findIndex(
      (payer, turn) => payers.slice(0, turn).filter((candidate) => candidate === payer).length === 3,
    );

    const { warnings } = await observe(llmMs, async (mesh, seen) => {
      await mesh.start(...defineCircle(members, { calls: 3, per: 'chain' }));
      for (const round of [1, 2]) {
        await mesh.user.call(begin, '');
        await mesh.sleep((expected + 3) * (llmMs + 2_000));
        expect(seen.calls).toBe(round * expected);
      }
    });
    expect(warnings).toEqual([]);
  },
);

function defineChorus(budget?: AgentDefinition['budget']) {
  const all: Member = { name: 'all', kind: 'topic' };
  const answer = (self: Self) => self.llm('Reply.').then(() => wake(self, all));
  const agents = ['ann', 'ben', 'cy'].map((name) =>
    defineAgent({ ...defineMember(all, answer, budget), name }),
  );
  return { agents, all };
}

test('three agents that answer each other on one topic stop after 300 calls, or at their budget', async () => {
  const run = (budget?: AgentDefinition['budget']) =>
    observe(10_000, async (mesh) => {
      const { agents, all } = defineChorus(budget);
      await mesh.start(...agents);
      await wake(mesh.user, all);
      await mesh.sleep(120_000);
    });

  expect(await run()).toEqual({ calls: 300, warnings: [] });
  expect(await run({ calls: 10, per: 'chain' })).toEqual({ calls: 30, warnings: [] });
});

test('separate events share no budget and cause no warning, even if one handler has published them all', async () => {
  const count = isLong ? 10_000 : 150;
  const reader: Member = { name: 'reader', kind: 'topic' };
  const load = defineSkill({ name: 'load', description: 'Publishes a batch' }).handle(async (_, self) => {
    for (let at = 0; at < count; at++) await wake(self, reader).then(() => self.sleep(10));
    return 'done';
  });

  const seen = await observe(100, async (mesh) => {
    const limited = {
      ...defineMember(reader, (self) => self.llm('Read.'), { calls: 1, per: 'chain' }),
      name: 'limited',
    };
    const agents = [defineMember(reader, (self) => self.llm('Read.')), defineAgent(limited)];
    await mesh.start(defineAgent({ name: 'loader', skills: [load] }), ...agents);
    await mesh.user.call('load', '', { timeoutMs: 1e6 });
    await mesh.sleep(5_000);
  });
  expect(seen).toEqual({ calls: 2 * count, warnings: [] });
});

test.for([
  [99, undefined, []],
  [100, undefined, [expect.stringContaining('reader has made 100 LLM calls')]],
  [100, { calls: 1_000, per: 'chain' }, []],
] as const)('a reaction with %i calls of its own and the budget %j', async ([count, budget, texts]) => {
  const reader: Member = { name: 'reader', kind: 'topic' };
  async function think(self: Self): Promise<void> {
    for (let at = 0; at < count; at++) await self.llm('Go on.');
  }

  const seen = await observe(100, async (mesh) => {
    const skills = [begin.handle((_, self) => wake(self, reader).then(() => 'begun'))];
    await mesh.start(defineMember(reader, think, budget), defineAgent({ name: 'desk', skills }));
    await mesh.user.call(begin, '');
    await mesh.sleep(60_000);
  });
  expect([seen.calls, seen.warnings.map(({ text }) => text)]).toEqual([count, texts]);
});

test('a reaction that hands out thirty tasks, and has each result revised twice, causes no warning', async () => {
  const [jobs, tasks, results] = ['jobs', 'tasks', 'results'].map((name) => defineTopic(name));
  const manager = defineAgent({
    name: 'manager',
    topics: [
      jobs!.handle(async (_, self) => {
        await self.llm('Plan.');
        for (let at = 0; at < 30; at++) await self.publish(tasks!, '');
      }),
      results!.handle(async (text, self) => {
        await self.llm('Review.');
        if (text.length < 3) await self.publish(tasks!, text);
      }),
    ],
  });
  const work = tasks!.handle((text, self) =>
    self.llm('Work.').then(() => self.publish(results!, `${text}+`)),
  );

  const seen = await observe(1_000, async (mesh) => {
    await mesh.start(manager, defineAgent({ name: 'worker', topics: [work] }));
    await mesh.user.publish(jobs!, 'A book');
    await mesh.sleep(30_000);
  });
  expect(seen).toEqual({ calls: 181, warnings: [] });
});

test('a job that submits itself for the next minute begins a new chain, and its handler sees no entry', async () => {
  const states = new Set<string | undefined>();
  const poll = defineSkill({ name: 'poll', description: 'Polls a feed', state: { name: 'feed' } });
  const handler = poll.handle(async (_, self, { tracestate }) => {
    states.add(tracestate);
    await self.llm('News?');
    await self.submit(poll, '', { key: 'news', delayMs: 60_000 });
    return 'done';
  });
  const news = defineTopic('news');
  const topics = [news.handle((_, self) => self.submit(poll, '', { key: 'news' }))];

  const seen = await observe(100, async (mesh, { warnings }) => {
    await mesh.start(
      defineAgent({ name: 'poller', skills: [handler], topics, budget: { calls: 1, per: 'chain' } }),
    );
    await mesh.user.publish(news, '');
    await mesh.sleep(3.5 * 60_000);
    expect(warnings).toEqual([]);
  });
  expect([seen.calls, [...states]]).toEqual([4, [undefined]]);
});
