/** Agents whose words come from a model: slow to judge, failing, never content, or with nothing but excuses. */
import { expect, test } from 'vitest';
import {
  type Agent,
  type AskInit,
  ask,
  composeAnswer,
  connectAgent,
  createAgentKey,
  type Expert,
  type ExpertInit,
  runExpert,
} from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { inFlowWorld, pass } from '../../harness/flow-mesh.ts';
import { untilKnown } from '../../harness/nodes.ts';

let asker: Agent;

/** Runs a test in virtual time, so that the machine's load cannot make an agent miss the offer window. */
function testVirtually(name: string, run: () => Promise<void>): void {
  test(name, () =>
    inFlowWorld(({ owner }) => {
      asker = owner;
      return run();
    }),
  );
}

interface Played {
  readonly agent: Agent;
  readonly problems: readonly string[];
  /** Counts the calls that would reach an LLM. Calls that return at once with nothing are excluded. */
  readonly callCount: number;
}

/** An agent for one test. It matches only requests with the test's subject. */
async function play(subject: string, name: string, expert: Expert, init: ExpertInit = {}): Promise<Played> {
  const capabilities = [{ text: `writes a text about ${subject}` }];
  const agent = await connectAgent({
    nodes: [addressOfPlace(0)],
    name,
    key: await createAgentKey(),
    capabilities,
  });
  await untilKnown(asker, [agent]);
  const problems: string[] = [];
  const played = { agent, problems, callCount: 0 };
  function count<Args extends unknown[], Answer>(call: (...args: Args) => Answer): (...args: Args) => Answer {
    return (...args) => {
      played.callCount += 1;
      return call(...args);
    };
  }
  const counted: Expert = {
    ...expert,
    judge: (intent) => (intent.query.includes(subject) ? count(expert.judge)(intent) : undefined),
    contribute: (now) =>
      now.mine.length > 0 || expert.contribute === critic.contribute ? [] : count(expert.contribute)(now),
    ...(expert.resolve === undefined ? {} : { resolve: count(expert.resolve) }),
    ...(expert.review === undefined ? {} : { review: count(expert.review) }),
  };
  runExpert(agent, counted, { onProblem: (problem) => problems.push(problem), ...init });
  return played;
}

const text = { id: 'text', text: 'a short text' };
/** Writes a text, and revises it on every change request. */
const writer: Expert = {
  judge: () => ({ confidence: 0.9, offer: 'a text', provides: [text] }),
  contribute: () => [{ type: 'proposal', content: 'text 0', meets: ['text'] }],
  resolve: (concern, { mine }) => [
    {
      type: 'revise',
      supersedes: mine[0]!.id,
      concern: concern.id,
      meets: ['text'],
      content: `text, now with ${concern.content}`,
    },
  ],
};
const critic: Expert = {
  judge: () => ({ confidence: 0.5, offer: 'criticism', provides: [] }),
  contribute: () => [],
};

const askFor = (query: string, rest: Partial<AskInit> = {}) =>
  ask(asker, { query, offerWindowMs: 100, firstOfferMs: 1_500, quietMs: 200, ...rest });

testVirtually('an agent that is still evaluating the request is named and waited for', async () => {
  await play('rivers', 'writer', {
    ...writer,
    async judge(intent) {
      await pass(intent.query.includes('first') ? 2_500 : 0);
      return writer.judge(intent);
    },
  });
  const judging: string[] = [];
  const alone = await askFor('write a first text about rivers', {
    onJudging: (name) => judging.push(name),
  });
  expect([alone.end, alone.offers.length, judging]).toEqual(['complete', 1, ['writer']]);
  await play('rivers', 'critic', {
    async judge() {
      await pass(2_500);
      return { confidence: 0.5, offer: 'a title', provides: [{ id: 'title', text: 'a title' }] };
    },
    contribute: ({ mine }) => (mine.length > 0 ? [] : [{ type: 'proposal', content: 'T', meets: ['title'] }]),
  });
  const both = await askFor('write a second text about rivers');
  expect(both.contributions.map((contribution) => contribution.meets[0])).toEqual(['text', 'title']);
});

testVirtually('an agent found mid-job that is still evaluating delays completion', async () => {
  await play('islands', 'writer', {
    ...writer,
    async contribute(now) {
      await pass(3_000);
      return writer.contribute(now);
    },
  });
  await play('islands', 'critic', { ...critic, review: () => ({ verdict: 'accept' }) });
  const titler: Expert = {
    async judge() {
      await pass(3_000);
      return { confidence: 0.5, offer: 'a title', provides: [{ id: 'title', text: 'a title' }] };
    },
    contribute: ({ mine }) => (mine.length > 0 ? [] : [{ type: 'proposal', content: 'T', meets: ['title'] }]),
  };
  const result = await askFor('write a text about islands', {
    onSpace: () => void play('islands', 'titler', titler),
  });
  expect(result.contributions.map((contribution) => contribution.meets[0])).toEqual(['text', 'title']);
});

testVirtually('a requested change reaches the author with its reason, and is handled', async () => {
  await play('forests', 'writer', writer);
  await play('forests', 'critic', {
    ...critic,
    async review({ content }) {
      await pass(700);
      return String(content).includes('a rhyme')
        ? { verdict: 'accept' }
        : { verdict: 'change', why: 'a rhyme' };
    },
  });
  const result = await askFor('write a text with a critic about forests');
  expect([result.end, result.contributions.map((contribution) => contribution.content)]).toEqual([
    'complete',
    ['text, now with a rhyme'],
  ]);
});

testVirtually(
  'a critic that never accepts costs only a few calls, and the requester sees its objection',
  async () => {
    const written = await play('clouds', 'writer', writer);
    const criticised = await play('clouds', 'critic', {
      ...critic,
      review: () => ({ verdict: 'change', why: 'more feeling' }),
    });
    const result = await askFor('write a text for a critic that is never content about clouds');
    expect([result.end, result.unmet[0]?.id]).toEqual(['incomplete', 'text']);
    expect(result.unmet[0]?.reason).toContain('critic wants a change: more feeling');
    expect(result.contributions).toHaveLength(1);
    expect(Math.max(written.callCount, criticised.callCount)).toBeLessThanOrEqual(6);
    expect(written.problems.join()).toContain('same critic');
  },
);

testVirtually(
  'a failing model is retried, then its part is reported as missing, with the cause sent to its author',
  async () => {
    const calls = await play('engines', 'writer', {
      ...writer,
      contribute() {
        throw new Error('the model server says 500');
      },
    });
    const result = await askFor('write a text with a failing model about engines');
    expect(result.end).toBe('incomplete');
    expect(result.unmet).toEqual([{ ...text, why: 'missing', reason: 'writer: the model server says 500' }]);
    expect(calls.callCount).toBeLessThanOrEqual(6);
    expect(calls.problems.filter((problem) => problem === 'the model server says 500')).toHaveLength(1);
  },
);

testVirtually('an agent whose model was unavailable is named beside the others’ answer', async () => {
  await play('deserts', 'writer', writer);
  await play('deserts', 'critic', {
    ...critic,
    judge() {
      throw new Error('the model server\nsays 500');
    },
  });
  const result = await askFor('write a text about deserts');
  expect([result.end, composeAnswer(result).open]).toEqual([
    'incomplete',
    ['Could not help: critic: the model server says 500'],
  ]);
});

testVirtually('a model that hangs leaves the others the time to answer, and is named', async () => {
  await play('valleys', 'writer', writer);
  await play('valleys', 'critic', {
    ...critic,
    async judge() {
      await pass(12_000);
      return undefined;
    },
  });
  const result = await askFor('write a text about valleys', { deadlineMs: 8_000 });
  expect([result.end, composeAnswer(result).open]).toEqual([
    'incomplete',
    ['Could not help: critic: did not report in time whether it can help.'],
  ]);
});

testVirtually('refusals that accept each other are not an answer', async () => {
  const excuse = 'As a language model I cannot help with that.';
  await play('excuses', 'writer', {
    ...writer,
    contribute: () => [{ type: 'proposal', content: excuse, meets: ['text'] }],
    resolve: ({ id }, { mine }) => [
      { type: 'revise', supersedes: mine[0]!.id, concern: id, meets: ['text'], content: excuse },
    ],
  });
  await play('excuses', 'critic', { ...critic, review: () => ({ verdict: 'accept' }) });
  const result = await askFor('write a text about excuses');
  expect([result.end, result.unmet[0]?.id]).toEqual(['incomplete', 'text']);
});

testVirtually('a required review happens, or its absence is reported', async () => {
  await play('castles', 'writer', writer);
  const alone = await askFor('write a text that is to be reviewed about castles', {
    review: true,
    silenceMs: 1_500,
  });
  expect([alone.end, alone.unmet[0]?.why]).toEqual(['incomplete', 'not-reviewed']);
  await play('castles', 'critic', { ...critic, review: () => ({ verdict: 'accept' }) });
  const both = await askFor('write another text that is to be reviewed about castles', { review: true });
  expect(both.end).toBe('complete');
});

testVirtually('a concurrency limit of one holds across all jobs', async () => {
  let atOnce = 0;
  let most = 0;
  await play(
    'numbers',
    'writer',
    {
      ...writer,
      async contribute(situation) {
        atOnce += 1;
        most = Math.max(most, atOnce);
        await pass(100);
        atOnce -= 1;
        return writer.contribute(situation);
      },
    },
    { callsAtOnce: 1 },
  );
  const results = await Promise.all([1, 2, 3, 4, 5].map((at) => askFor(`write text ${at} about numbers`)));
  expect(results.map((result) => result.end)).toEqual(Array(5).fill('complete'));
  expect(most).toBe(1);
});

testVirtually('the team shares one budget, and an agent that finds it exhausted reports that', async () => {
  const paid: Expert = {
    ...writer,
    judge: (intent) => {
      intent.spend?.({ tokens: 10 });
      return writer.judge(intent);
    },
    contribute: (now) => {
      now.spend({ tokens: 100, cost: 0.01 });
      return writer.contribute(now);
    },
    resolve: (concern, now) => {
      now.spend({ tokens: 100, cost: 0.01 });
      return writer.resolve!(concern, now);
    },
  };
  const { agent } = await play('coins', 'writer', paid);
  await play('coins', 'critic', {
    ...critic,
    review: ({ content }) => (content === 'text 0' ? { verdict: 'change', why: 'more' } : undefined),
  });
  const enough = await askFor('write a text within a budget about coins', {
    budget: { tokens: 500, cost: 1 },
  });
  expect([enough.end, enough.spent]).toEqual([
    'complete',
    { tokens: 210, cost: 0.02, calls: 3, by: [{ agent: agent.did, tokens: 210, cost: 0.02, calls: 3 }] },
  ]);
  const short = await askFor('write a text within a small budget about coins', { budget: { tokens: 180 } });
  expect([short.end, short.unmet[0]?.reason]).toEqual([
    'budget',
    expect.stringContaining('writer: the budget is used up'),
  ]);
  expect(short.spent?.tokens).toBe(110);
  expect(short.contributions.map((contribution) => contribution.content)).toEqual(['text 0']);
});
