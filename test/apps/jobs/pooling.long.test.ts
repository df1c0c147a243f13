/**
 * Measures how many scattered facts reach the answer's prompt, with an LLM that passes on every note. Each note is at its
 * own agent. `HIDDENBENCH` names the file `benchmark_all_clean.json` of https://github.com/Yassellee/HiddenBench.
 */

import { readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import type { Agent } from '../../../client.ts';
import { factsMax } from '../../../protocol/job/messages.ts';
import { type MatchCall, poolingSkills } from '../../../protocol/job/pooling.ts';
import { lastPrompt, repeat } from './repeater.ts';
import { inTeamWorld } from './team-world.ts';

interface Task {
  readonly question: string;
  readonly facts: readonly string[];
}

interface HiddenTask {
  readonly id: number;
  readonly description: string;
  readonly shared_information: readonly string[];
  readonly hidden_information: readonly string[];
  readonly possible_answers: readonly string[];
}

function score(tasks: readonly Task[], prompts: readonly string[]) {
  const found = tasks.map(({ facts }, at) => facts.filter((fact) => prompts[at]!.includes(fact)).length);
  return {
    factShare: found.reduce((sum, count) => sum + count) / tasks.flatMap(({ facts }) => facts).length,
    wholeCount: tasks.filter(({ facts }, at) => found[at] === facts.length).length,
  };
}

type Ablation = 'recruiting' | 'traces';

/** Without recruiting, only the question is matched. Without traces, a holder is not told which clues it has followed. */
function switchOff({ calls }: Agent, part: Ablation): void {
  const call = calls.call.bind(calls);
  calls.call = async (request, way) => {
    if (request.skill !== poolingSkills.match && request.skill !== poolingSkills.facts) {
      return call(request, way);
    }
    const value = request.value as MatchCall;
    if (part === 'traces') return call({ ...request, value: { ...value, own: [] } }, way);
    return request.skill === poolingSkills.match && value.clues.length > 0 ? [] : call(request, way);
  };
}

async function askMesh(notes: readonly string[], tasks: readonly Task[], without?: Ablation) {
  const roles = Object.fromEntries(
    notes.map((instructions, at) => [`agent-${at}`, { can: 'Knows one fact', instructions }]),
  );
  const prompts: string[] = [];
  const callCounts: number[] = [];
  let incompleteCount = 0;
  await inTeamWorld({ roles, reply: repeat, delayMs: () => 0 }, async ({ ask, calls, owner }) => {
    if (without !== undefined) switchOff(owner, without);
    for (const { question } of tasks) {
      calls.length = 0;
      if ((await ask(question)).end !== 'complete') incompleteCount += 1;
      prompts.push(`${calls.at(-1)!.system}\n${lastPrompt(calls)}`);
      callCounts.push(calls.length);
    }
  });
  const callsMean = callCounts.reduce((sum, count) => sum + count) / tasks.length;
  return { ...score(tasks, prompts), callsMean, callsMax: Math.max(...callCounts), incompleteCount };
}

/** The best notes by BM25, from one index of all. */
function searchCentrally(notes: readonly string[], tasks: readonly Task[]) {
  using db = new DatabaseSync(':memory:');
  db.exec("CREATE VIRTUAL TABLE notes USING fts5(text, tokenize = 'porter unicode61')");
  for (const note of notes) db.prepare('INSERT INTO notes VALUES (?)').run(note);
  const search = db.prepare(`SELECT text FROM notes WHERE notes MATCH ? ORDER BY rank LIMIT ${factsMax}`);
  const prompts = tasks.map(({ question }) => {
    const words = [...new Set(question.toLowerCase().match(/[\p{L}\p{N}]+/gu))];
    const rows = search.all(words.map((word) => `"${word}"`).join(' OR '));
    return rows.map(({ text }) => text).join('\n');
  });
  return score(tasks, prompts);
}

async function compare(
  notes: readonly string[],
  tasks: readonly Task[],
  ablations: readonly Ablation[] = [],
): Promise<void> {
  const pooled = await askMesh(notes, tasks);
  const central = searchCentrally(notes, tasks);
  console.log({ taskCount: tasks.length, pooled, central });
  for (const without of ablations) console.log({ without, ...(await askMesh(notes, tasks, without)) });
  expect(pooled.factShare).toBeGreaterThan(central.factShare);
  expect(pooled.callsMax).toBeLessThanOrEqual(25);
}

test.skipIf(process.env.HIDDENBENCH === undefined)(
  'HiddenBench, the tasks with an even id',
  { timeout: 3_600_000 },
  () => {
    const all: readonly HiddenTask[] = JSON.parse(readFileSync(process.env.HIDDENBENCH!, 'utf8'));
    const tasks = all
      .filter(({ id }) => id % 2 === 0)
      .map((task) => ({
        question: [task.description, ...task.shared_information, ...task.possible_answers].join('\n'),
        facts: task.hidden_information,
      }));
    return compare(
      all.flatMap((task) => task.hidden_information),
      tasks,
    );
  },
);

test('chains in which only the first fact matches the question', { timeout: 3_600_000 }, () => {
  const { chains, others }: { chains: readonly Task[]; others: readonly string[] } = JSON.parse(
    readFileSync(new URL('../../data/pooling/chains.json', import.meta.url), 'utf8'),
  );
  return compare([...chains.flatMap(({ facts }) => facts), ...others].sort(), chains, [
    'recruiting',
    'traces',
  ]);
});
