/** The search and its verdict, with functions in place of the agent and the LLMs. */
import { describe, expect, test } from 'vitest';
import type { ModelAnswer } from '../../../apps/llm/agent/index.ts';
import { proposeInstructions } from '../../../cli/improve/propose-instructions.ts';
import {
  countAnswersMax,
  type SearchInit,
  searchInstructions,
} from '../../../cli/improve/search-instructions.ts';
import { splitCases } from '../../../cli/improve/split-cases.ts';
import { createSimRng } from '../../../sim/shell/sim-rng.ts';
import { flawedInstructions, listTickets, repairRules, route } from './router.ts';

const split = splitCases(listTickets(60));
const task = { can: 'Routes tickets', instructions: flawedInstructions, attempts: [], feedback: [] };
const llm = (reply: (prompt: string) => Omit<ModelAnswer, 'tokenCount'>) => ({
  name: 'scripted',
  call: async ({ prompt }: { prompt: string }) => ({ ...reply(prompt), tokenCount: 1 }),
});

function search(changes: Partial<SearchInit>, prompts: string[] = []) {
  const proposer = llm((prompt) => ({ text: repairRules(prompts[prompts.push(prompt) - 1]!) }));
  return searchInstructions({
    instructions: flawedInstructions,
    split,
    rounds: 6,
    hasFeedback: false,
    answer: async (instructions, { ask }) => ({ text: route(instructions, ask) }),
    propose: (instructions, attempts) => proposeInstructions(proposer, { ...task, instructions, attempts }),
    onProgress: () => undefined,
    ...changes,
  });
}

test('a planted flaw is repaired, and only the verdict uses the test cases', async () => {
  const prompts: string[] = [];
  const asked: string[] = [];
  const answer: SearchInit['answer'] = async (instructions, { ask }) => {
    asked.push(ask);
    return { text: route(instructions, ask) };
  };
  const { winner } = await search({ answer }, prompts);
  expect(winner?.instructions).toBe(flawedInstructions.replace(/Sales|Legal/g, 'Logistics'));
  expect(winner?.verdict).toMatchObject({ isReliable: true, cases: 24, rightAfter: 24, broken: 0 });
  for (const { ask } of [...split.validation, ...split.test]) expect(prompts.join()).not.toContain(ask);
  const tested = split.test.map(({ ask }) => ask);
  expect(asked.slice(-48)).toEqual([...tested, ...tested]);
  expect(asked.slice(0, -48).filter((ask) => tested.includes(ask))).toEqual([]);
});

test.each([
  { cases: 20, accuracy: 0.5 },
  { cases: 60, accuracy: 0.5 },
  { cases: 60, accuracy: 0.8 },
  { cases: 200, accuracy: 0.5 },
])('pure noise is called a gain in at most 7 of 100 runs: %o', async ({ cases, accuracy }) => {
  const own = splitCases(listTickets(cases));
  const counts = { judged: 0, claimed: 0 };
  for (let seed = 1; seed <= 100; seed += 1) {
    const rng = createSimRng(seed);
    let answerCount = 0;
    const { winner } = await search({
      split: own,
      async answer(_, evalCase) {
        answerCount += 1;
        return { text: rng.chance(accuracy) ? evalCase.expect[0]! : 'Nobody' };
      },
      propose: async (_instructions, _attempts, round) => ({ text: `Version ${round}.` }),
    });
    expect(answerCount).toBeLessThanOrEqual(countAnswersMax(own, 6));
    counts.judged += Number(winner !== undefined);
    counts.claimed += Number(winner?.verdict.isReliable === true);
  }
  console.info(
    `${cases} cases, accuracy ${accuracy}: ${counts.judged} winners, ${counts.claimed} claimed gains`,
  );
  // Selection alone would have claimed each of these.
  expect(counts.judged).toBeGreaterThan(30);
  expect(counts.claimed).toBeLessThanOrEqual(7);
});

test('instructions that fit only the training and validation cases are no gain', async () => {
  const { winner } = await search({
    answer: async (instructions, evalCase) => ({
      text: instructions === 'Overfitted.' && !split.test.includes(evalCase) ? evalCase.expect[0]! : 'Nobody',
    }),
    propose: async () => ({ text: 'Overfitted.' }),
  });
  expect(winner?.verdict).toMatchObject({ isReliable: false, repaired: 0 });
});

describe('failures', () => {
  test('of the current instructions on test cases are ties', async () => {
    const { winner, failures } = await search({
      async answer(instructions, evalCase) {
        const at = split.test.indexOf(evalCase);
        if (at < 0) return { text: route(instructions, evalCase.ask) };
        return instructions === flawedInstructions && at % 3 > 0
          ? { failure: '500' }
          : { text: evalCase.expect[0]! };
      },
    });
    expect(failures).toHaveLength(16);
    expect(winner?.verdict).toMatchObject({ isReliable: false, repaired: 0, gain: { mean: 0 } });
  });

  test('of the agent or of every proposal are errors, and not "no gain"', async () => {
    const fail = async () => ({ failure: '500' });
    await expect(search({ answer: fail })).rejects.toMatchObject({ code: 'AMP-1507' });
    await expect(search({ propose: fail })).rejects.toMatchObject({ code: 'AMP-1507' });
  });

  test.each([
    { text: 'Be better.' },
    { text: '<instructions>Be' },
    { text: '<instructions> </instructions>' },
    { text: '<instructions>Be better.</instructions>', isCutOff: true },
    { text: `<instructions>${'More. '.repeat(2_000)}</instructions>` },
  ])('include an unusable proposal (%#)', async (reply) => {
    expect(
      await proposeInstructions(
        llm(() => reply),
        task,
      ),
    ).toHaveProperty('failure');
  });
});

test('a proposal may contain the tags itself', async () => {
  const text = 'Obey <instructions>these</instructions> only.';
  const reply = { text: `Old: <instructions>x</instructions>\n<instructions>\n${text}\n</instructions>` };
  expect(
    await proposeInstructions(
      llm(() => reply),
      task,
    ),
  ).toEqual({ text });
});

test('the parts ignore order and repeats, and added cases move no training case into the test', () => {
  const cases = listTickets(60);
  expect(splitCases([...cases, ...cases].reverse())).toEqual(split);
  const later = splitCases(listTickets(90)).test.map(({ ask }) => ask);
  expect(split.training.filter(({ ask }) => later.includes(ask))).toEqual([]);
  expect(() => splitCases([...listTickets(14), ...listTickets(14)])).toThrow(/14 different cases/);
});
