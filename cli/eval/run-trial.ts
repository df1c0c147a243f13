/** `ampmesh trial`: scores every agent that bids, or gives the same jobs to two agents. */

import { meanOf } from '../../analysis/statistics.ts';
import { compareScores, readCases } from '../../apps/scores/index.ts';
import { runEach } from '../../client/define/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { describeAccuracy } from '../../protocol/formatting/scores.ts';
import { describeVerdict, verdictCasesMin } from '../../protocol/selection/index.ts';
import { type AgentFlags, asAgent, findMembers } from '../connect/as-agent.ts';
import { openLearnedRows } from '../labels/learned-rows.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, progress, table } from '../terminal/screen.ts';
import { tabulateScores } from './score-table.ts';
import { judgeTrialVote, type TriedCase } from './trial-verdict.ts';
import { tryAgents, tryAlone } from './try-agents.ts';

export interface TrialFlags extends AgentFlags {
  readonly cases: string;
  readonly learn?: boolean;
  readonly agent?: string;
  readonly question?: string;
  readonly options?: readonly string[];
}

/** While the slowest agent answers one case, the other agents go on with the next cases. */
const casesAtOnce = 4;
/** The trial ends early if this many cases in a row get no answer at all. */
const failuresMax = 8;

/** @param rivals two names, or none */
export async function runTrial(rivals: readonly string[], flags: TrialFlags): Promise<void> {
  const learned = flags.learn === true ? openLearnedRows(flags.cases) : undefined;
  const all = await readCases(flags.cases, note, flags);
  const cases = all.filter((example) => !learned?.has(example));
  const skippedCount = all.length - cases.length;
  if (skippedCount > 0) {
    note(
      `Skipping ${countOf(skippedCount, 'row')} that the mesh has learned already. To teach them to a new agent, delete ${learned?.path}.`,
    );
  }
  if (cases.length === 0) {
    throw new AmpError(
      'AMP-1502',
      `${flags.cases} has no ${skippedCount > 0 ? 'new ' : ''}cases. Correct the column "label" where it is wrong, and put an x under "checked" where it is right.`,
    );
  }

  const isOnlyCorrections = cases.every(({ isCorrected }) => isCorrected);
  const source = flags.learn && (isOnlyCorrections ? ('correction' as const) : ('known' as const));
  const tried: TriedCase[] = [];
  const problems = new Set<string>();
  const stop = new AbortController();
  const interrupt = () => stop.abort();
  let answeredCount = 0;
  let failures = 0;

  function report(problem: string): void {
    if (!problems.has(problem) && flags.json !== true) note(problem);
    problems.add(problem);
  }

  process.once('SIGINT', interrupt);
  await asAgent(flags, undefined, async (agent) => {
    const init = { source, signal: stop.signal };
    const sides = await Promise.all(
      rivals.map(async (name) => ({ name, ...(await findMembers(agent, [name])) })),
    );
    const chosen = await findMembers(
      agent,
      flags.agent?.split(',').map((name) => name.trim()),
    );
    const canStart = () => !stop.signal.aborted && failures < failuresMax;

    await runEach(cases, { concurrency: casesAtOnce, canStart }, async (evalCase) => {
      const trying =
        sides.length > 0
          ? Promise.all(sides.map((side) => tryAlone(agent, evalCase, { ...init, ...side })))
          : tryAgents(agent, evalCase, { ...init, ...chosen });
      const scores = await trying.catch((error: unknown) => {
        if (isErrorNamed(error, 'nobody-offered')) report((error as AmpError).what);
        else if (!stop.signal.aborted) throw error;
        return [];
      });
      if (stop.signal.aborted) return;

      tried.push({ evalCase, scores });
      for (const { name, problem } of scores) if (problem !== undefined) report(`${name}: ${problem}`);
      failures = scores.some(({ score }) => score !== undefined) ? 0 : failures + 1;
      if (failures > 0) return;
      learned?.add(evalCase);
      progress(`${++answeredCount} of ${cases.length} cases are answered.`);
    });
  }).finally(() => process.off('SIGINT', interrupt));
  progress('');

  const agents = summarize(tried, answeredCount, rivals);
  const isWhole =
    answeredCount === cases.length && agents.every(({ unansweredCount }) => unansweredCount === 0);
  if (!isWhole) process.exitCode = stop.signal.aborted ? exitCodes.interrupted : exitCodes.failure;
  const isLearned = flags.learn === true && answeredCount > 0;
  const mayVote = rivals.length === 0 && !isOnlyCorrections && agents.length > 1;
  const verdict = (mayVote && judgeTrialVote(tried)) || null;
  if (flags.json === true) {
    return print(
      json({ caseCount: cases.length, answeredCount, isLearned, agents, verdict, problems: [...problems] }),
    );
  }

  if (agents.length > 0) printScores(agents);
  if (verdict) print('', printableLine(describeVerdict(verdict), 1_000));
  else if (mayVote) {
    note(`A verdict on voting needs ${verdictCasesMin} cases that several LLM agents have all answered.`);
  }
  note(
    `${answeredCount} of ${countOf(cases.length, 'case')} got an answer. ${isLearned ? 'The mesh has recorded the scores; `ampmesh agents` shows them.' : 'Nothing was recorded: add --learn.'}`,
  );
  if (isOnlyCorrections) {
    note(
      'These are only corrected rows, so the agents look worse than they are, and no confidence follows from them. Also put an x under "checked" in the rows that you found right.',
    );
  }
}

/** Rivals keep their order, and their failures are wrong answers. Other agents are ranked by the cases that they answered. */
function summarize(tried: readonly TriedCase[], caseCount: number, rivals: readonly string[]) {
  const all = tried.flatMap(({ evalCase, scores }) => scores.map((score) => ({ ...score, evalCase })));
  const agents = [...Map.groupBy(all, ({ name }) => name)].map(([name, own]) => {
    const answered = own.filter(({ score }) => score !== undefined);
    const counted = rivals.length > 0 ? own : answered;
    const describe = (some: typeof own) => ({
      score: meanOf(some.map(({ score = 0 }) => score)),
      count: some.length,
    });
    const subjects = [...Map.groupBy(counted, ({ evalCase }) => evalCase.subject)].flatMap(
      ([subject, some]) => (subject === undefined ? [] : { subject, ...describe(some) }),
    );
    // An LLM agent bids for every case, and a program chooses its cases.
    const dueCount = own[0]!.isProgram ? own.length : Math.max(own.length, caseCount);
    return { name, counted, ...describe(counted), unansweredCount: dueCount - answered.length, subjects };
  });
  if (rivals.length === 0) agents.sort((a, b) => (b.score || 0) - (a.score || 0));

  const accuracies = compareScores(
    agents.map(({ counted }) => new Map(counted.map(({ evalCase, score = 0 }) => [evalCase, score]))),
  );
  return agents.map(({ counted: _, ...facts }, at) => ({ ...facts, ...accuracies[at]! }));
}

function printScores(agents: ReturnType<typeof summarize>): void {
  print(tabulateScores('agent', agents, ({ unansweredCount }) => ({ failed: unansweredCount })));

  const subjects = new Set(agents.flatMap((agent) => agent.subjects.map(({ subject }) => subject)));
  const rows = [...subjects].sort().map((subject) => {
    const cells = agents.map((agent) => agent.subjects.find((own) => own.subject === subject));
    return [
      printableLine(subject),
      String(Math.max(...cells.map((cell) => cell?.count ?? 0))),
      ...cells.map((cell) => describeAccuracy({ accuracy: cell?.score })),
    ];
  });
  if (rows.length > 0) {
    print('', table(['subject', 'cases', ...agents.map(({ name }) => printableLine(name, 20))], rows));
  }
}
