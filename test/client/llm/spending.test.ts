import { expect, onTestFinished, test, vi } from 'vitest';
import * as z from 'zod';
import { toReplyForm } from '../../../client/define/llm/reply-form.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  startAgents,
} from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';
import { onInnerMesh } from '../auction/inner-mesh.ts';
import { draft, question, timed, withLlm, writer } from './slow-llm.ts';

const partsOf = (length: number) =>
  Object.fromEntries(Array.from({ length }, (_, at) => [at, draft.with(`part ${at}`)]));

const edit = defineSkill({ name: 'edit', description: 'Edits a whole book' });
const editor = defineAgent({
  name: 'editor',
  skills: [
    edit.handle(async (text, self) => {
      await self.call(draft, text);
      await self.formCoalition({ goal: text, parts: partsOf(4) });
      return (await self.decide({ ...question, voters: ['ada', 'bo'] })).outcome;
    }),
  ],
});
const book = { goal: 'A book', parts: { all: edit.with('Portugal') } };

test('the usage is the bill, with losing bids and nested work, and equal parts share a bid', () =>
  withLlm({ ms: () => 20_000, limitedShare: 0.5 }, async (mesh, llm) => {
    await mesh.start(writer('ada'), writer('bo'), editor);
    const { usage } = await mesh.user.formCoalition(book);

    expect(usage).toEqual({ ...llm.bill, unknown: [] });
    expect(llm.bill.calls).toBe(1 + 2 + 4 + 2);
  }));

test.each([
  [{ calls: 5 }, 5],
  [{ tokens: 9 }, 3],
  [{ cost: 9 / 1_024 }, 3],
])('a coalition with the budget %o starts %i calls', (budget, calls) =>
  withLlm({ ms: () => 1_000 }, async (mesh, llm) => {
    await mesh.start(writer('ada'), writer('bo'), editor);
    const { end } = await timed(() => mesh.user.formCoalition({ ...book, budget }));

    expect(end).toMatchObject({ code: 'AMP-1407', facts: { usage: llm.bill } });
    expect(llm.requests).toHaveLength(calls);
  }),
);

test('a budget that the bids use up is named once, with the remedy', () =>
  testMesh({ nodes: 1, llm: () => ({ text: '0.8', tokens: 40, cost: 0.5 }) }, async (mesh) => {
    await mesh.start(writer('ada'), writer('bo'), writer('cy'));
    const forming = mesh.user.formCoalition({ goal: 'A guide', parts: partsOf(1), budget: { calls: 1 } });

    await expect(forming).rejects.toMatchObject({
      message: expect.stringMatching(/\(the budget is used up\)\.\s+Raise the coalition's `budget`/),
      facts: { usage: { calls: 1, tokens: 40, cost: 0.5, unknown: [] } },
    });
  }));

test('a bidder whose own budget is used up says so', () =>
  withLlm({}, async (mesh, llm) => {
    const connect = async () => ({ nodes: mesh.addresses, key: await createAgentKey() });
    const init = { connect, llm: llm.call, onError: () => undefined };
    const [ada] = await startAgents([writer('ada', { budget: { calls: 1 } })], init);
    await ada!.llm('Tea?');

    await expect(mesh.user.formCoalition({ goal: 'A guide', parts: partsOf(1) })).rejects.toThrow(
      /ada: .*budget/,
    );
  }));

test.each([
  ['requester', [{ gates: ['award'] }, {}]],
  ['voter', [{}, { gates: ['award'] }]],
])("a vote's usage passes a gate at the node of the %s", (_, settings) =>
  onInnerMesh(settings, async ({ user, start }) => {
    const onBallot: AgentDefinition['onBallot'] = (_ballot, self) =>
      self.think(({ spend }) => spend({ tokens: 7 })).then(() => 'yes');
    const voters = [await start(1, defineAgent({ name: 'ada', onBallot }))];

    expect((await user.decide({ ...question, voters })).usage).toEqual({
      calls: 1,
      tokens: 7,
      cost: 0,
      unknown: [],
    });
  }),
);

test('a call that waits for its retry is not on the bill', () =>
  withLlm({ limitedShare: 1 }, async (mesh) => {
    const voters = await mesh.start(writer('ada'));
    const { usage } = await mesh.user.decide({ ...question, voters, timeoutMs: 500 });

    expect(usage).toMatchObject({ calls: 0, unknown: ['ada'] });
  }));

test('no call starts for a requester that has just left', () =>
  withLlm({}, async (mesh, llm) => {
    const ended = Promise.withResolvers<void>();
    const late = writer('cy', {
      onBroadcast: (_, self) => ended.promise.then(() => self.llm('Tea?')).then(() => undefined),
    });
    await mesh.start(late);
    const lead = defineSkill({ name: 'lead', description: 'Leads the work' });
    const skill = lead.handle((_, self) => timed(() => self.broadcast('Who drafts?')).then(String));
    await mesh.start(defineAgent({ name: 'leader', skills: [skill] }));

    await timed(() => mesh.user.call(lead, '', { timeoutMs: 200 }));
    await mesh.sleep(100);
    ended.resolve();
    await mesh.sleep(1_000);
    expect(llm.requests).toEqual([]);
  }));

test("an agent's budget counts calls in flight, and limits how many run", () =>
  withLlm({ ms: () => 10_000 }, async (mesh) => {
    const [ada] = await mesh.start(writer('ada', { budget: { calls: 3, callsAtOnce: 2 } }));
    const ends = await Promise.all(['a', 'b', 'c', 'd'].map((prompt) => timed(() => ada.llm(prompt))));

    expect(ends).toMatchObject([
      { seconds: 10 },
      { seconds: 10 },
      { seconds: 20 },
      { end: { code: 'AMP-2102' } },
    ]);
  }));

/** Two critics answer each other's claims, with ten LLM calls each. */
function runLoop(more: Partial<AgentDefinition>, ms: number) {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());

  return withLlm({ ms: () => ms }, async (mesh, llm) => {
    const onClaim: AgentDefinition['onClaim'] = (_, self) =>
      timed(async () => {
        for (let count = 0; count < 10; count++) await self.llm('Object.');
        if (llm.bill.calls < 240) await self.graph.claim(`${self.name} objects at ${Date.now()}`);
      });
    await mesh.start(...['ada', 'bo'].map((name) => defineAgent({ name, onClaim, ...more })));
    await mesh.user.graph.claim('Use one database');
    await mesh.sleep(150 * ms);

    expect(llm.requests.every(({ isBackground }) => isBackground)).toBe(true);
    return { calls: llm.bill.calls, warningCount: warn.mock.calls.length };
  });
}

test('a loop of reactions stops under a budget', async () => {
  expect(await runLoop({ budget: { calls: 55 } }, 500)).toMatchObject({ calls: 110 });
});

test.each([500, 6_200])(
  'without a budget, a loop with a call every %i ms ends after 100 of each agent',
  async (ms) => {
    expect(await runLoop({}, ms)).toMatchObject({ calls: 200 });
  },
);

test('a rate limit is awaited for as long as the server asks', () =>
  withLlm({ limitedShare: 1 }, async (mesh) => {
    expect(await timed(() => mesh.user.llm('say:tea'))).toEqual({ end: 'tea', seconds: 2 });
  }));

test("a reply that fits no choice is asked for again, and then reaches the requester as the voter's reason", () =>
  withLlm({}, async (mesh, llm) => {
    const ada = writer('ada', {
      onBallot: ({ options }, self) => self.llm('say:perhaps', { choices: options }),
    });
    const connect = async () => ({ nodes: mesh.addresses, key: await createAgentKey() });
    const voters = await startAgents([ada], { connect, llm: llm.call, onError: () => undefined });

    expect(await mesh.user.decide({ ...question, voters })).toMatchObject({
      abstentions: { ada: expect.stringContaining('perhaps') },
      usage: { calls: 2 },
    });
  }));

test.each([
  ['Yes.', 'yes'],
  ['```json\n{"answer": "NO"}\n```', 'no'],
  ['<think>yes?</think> "no"', 'no'],
  ['0.5', 0.5],
  ['A', 'A'],
  ['A.', undefined],
  ['Not yes', undefined],
  ['Yes, but no', undefined],
])('the reply %j is the choice %j', async (reply, choice) => {
  const form = toReplyForm({ choices: ['yes', 'no', 0.5, 'a', 'A'] })!;
  expect(await form.read(reply).catch(() => undefined)).toBe(choice);
});

test('a schema checks the reply', async () => {
  const form = toReplyForm({ schema: z.object({ confidence: z.number().max(1) }) })!;
  expect(await form.read('Here: {"confidence": 0.8}')).toEqual({ confidence: 0.8 });
  await expect(form.read('{"confidence": 80}')).rejects.toMatchObject({ code: 'AMP-1005' });
  expect(await toReplyForm({ schema: z.array(z.int()) })!.read('{"answer": [1]}')).toEqual([1]);
});
