/** `ampmesh trial --cases FILE` without names: scores every agent that bids, by subject. */
import { wilsonInterval } from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { describeVerdict, verdictCasesMin } from '../../protocol/selection/index.ts';
import { type AgentFlags, asAgent, findMembers } from '../connect/as-agent.ts';
import { openLearnedRows } from '../labels/learned-rows.ts';
import { isTableName } from '../labels/read-rows.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { judgeTrialVote, type TriedCase } from './trial-verdict.ts';
import { type AgentScore, tryAgents } from './try-agents.ts';

export interface TrialFlags extends AgentFlags {
  readonly cases: string;
  readonly learn?: boolean;
  readonly agent?: string;
  readonly question?: string;
  readonly options?: readonly string[];
}

type Scored = AgentScore & Pick<EvalCase, 'subject'>;

/** While the slowest agent answers one case, the others go on with the next ones. */
const casesAtOnce = 4;
/** The trial ends early if this many cases in a row get no answer at all. */
const failuresMax = 8;

export async function runTrialOfAll(flags: TrialFlags): Promise<void> {
  const learned = flags.learn === true ? openLearnedRows(flags.cases) : undefined;
  const { cases, isOnlyCorrections, skippedCount } = readTrialCases(flags, learned?.has);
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
  const learnedAs = isOnlyCorrections ? 'correction' : 'known';
  const source = flags.learn !== true ? undefined : learnedAs;
  const tell = (line: string) => void (flags.json === true || note(line));
  const scored: Scored[] = [];
  const tried: TriedCase[] = [];
  const problems = new Set<string>();
  const report = (problem: string) =>
    void (problems.has(problem) || tell([...problems.add(problem)].at(-1)!));
  const stop = new AbortController();
  const interrupt = () => stop.abort();
  let answeredCount = 0;
  let failures = 0;
  process.once('SIGINT', interrupt);
  await asAgent(flags, undefined, async (agent) => {
    const chosen = await findMembers(
      agent,
      flags.agent?.split(',').map((name) => name.trim()),
    );
    const open = [...cases];
    async function work(): Promise<void> {
      for (
        let one = open.shift();
        one && !stop.signal.aborted && failures < failuresMax;
        one = open.shift()
      ) {
        const scores = await tryAgents(agent, one, {
          source,
          ...chosen,
          signal: stop.signal,
        }).catch((error: unknown) => {
          if (!stop.signal.aborted && !isErrorNamed(error, 'nobody-offered')) throw error;
          if (!stop.signal.aborted) report((error as AmpError).what);
          return [];
        });
        if (stop.signal.aborted) return;
        tried.push({ one, scores });
        scored.push(...scores.map((score) => ({ ...score, subject: one.subject })));
        for (const { name, problem } of scores) if (problem !== undefined) report(`${name}: ${problem}`);
        failures = scores.some(({ score }) => score !== undefined) ? 0 : failures + 1;
        if (failures === 0) learned?.add(one);
        if (failures === 0 && ++answeredCount % 10 === 0) {
          tell(`${answeredCount} of ${cases.length} cases are answered.`);
        }
      }
    }
    await Promise.all(Array.from({ length: casesAtOnce }, work));
  }).finally(() => process.off('SIGINT', interrupt));
  const agents = summarise(scored, answeredCount);
  const isWhole =
    answeredCount === cases.length && agents.every(({ unansweredCount }) => unansweredCount === 0);
  const ownExitCode = isWhole ? exitCodes.ok : exitCodes.failure;
  process.exitCode = stop.signal.aborted ? exitCodes.interrupted : ownExitCode;
  const isLearned = source !== undefined && answeredCount > 0;
  const verdict = isOnlyCorrections ? undefined : judgeTrialVote(tried);
  if (flags.json === true) {
    return print(
      json({
        caseCount: cases.length,
        answeredCount,
        isLearned,
        agents,
        verdict: verdict ?? null,
        problems: [...problems],
      }),
    );
  }
  if (agents.length > 0) printScores(agents);
  if (verdict !== undefined) {
    print('', printableLine(describeVerdict(verdict), 1_000));
  } else if (agents.length > 1 && !isOnlyCorrections) {
    note(`A verdict on voting needs ${verdictCasesMin} cases that several LLM agents have all answered.`);
  }
  let recording = '';
  if (isLearned) {
    recording = 'The mesh has recorded the scores; `ampmesh agents` shows them.';
  } else if (answeredCount > 0) {
    recording = 'Nothing was recorded: add --learn.';
  }

  note(
    `${answeredCount} of ${countOf(cases.length, 'case')} got an answer. ${recording}`,
    ...(isOnlyCorrections
      ? [
          'These are only corrected rows, so the agents look worse than they are, and no confidence follows from them. Also put an x under "checked" in the rows that you found right.',
        ]
      : []),
  );
}

function readTrialCases(
  { cases: path, question, options }: TrialFlags,
  isLearned?: (evalCase: EvalCase) => boolean,
) {
  if (isTableName(path)) return readLabelCases(path, { question, options }, isLearned);
  const cases = readCases(path).map((example, at): EvalCase => {
    const labels = options ?? example.options;
    const answers = example.answers.map(
      (answer) => labels?.find((label) => label.toLowerCase() === answer.toLowerCase()) ?? answer,
    );
    if (labels !== undefined && answers.length > 0 && !answers.some((answer) => labels.includes(answer))) {
      throw new AmpError(
        'AMP-1502',
        `Case ${at + 1} of ${path} has the answer "${answers[0]}". The options are ${labels.join(', ')}.`,
      );
    }
    return {
      ...example,
      answers,
      options: labels,
      ask: question === undefined ? example.ask : `${question}\n\n${example.ask}`,
    };
  });
  return { cases, isOnlyCorrections: false, skippedCount: 0 };
}

/** An LLM agent bids for every case, so it has missed those for which no bid arrived. A program chooses its cases. */
function summarise(scored: readonly Scored[], caseCount: number) {
  function describe(own: readonly Scored[]) {
    const scores = own.flatMap(({ score }) => score ?? []);
    return { score: scores.length === 0 ? null : meanOf(scores), count: scores.length };
  }
  return [...Map.groupBy(scored, ({ name }) => name)]
    .map(([name, own]) => {
      const { score, count } = describe(own);
      const subjects = [...Map.groupBy(own, ({ subject }) => subject)].flatMap(([subject, some]) =>
        subject === undefined ? [] : [{ subject, ...describe(some) }],
      );
      const interval = score === null ? null : wilsonInterval(score, count);
      const dueCount = own[0]!.isProgram ? own.length : Math.max(own.length, caseCount);
      return { name, score, count, interval, unansweredCount: dueCount - count, subjects };
    })
    .sort((a, b) => (b.score ?? -1) - (a.score ?? -1));
}

function printScores(agents: ReturnType<typeof summarise>): void {
  const percent = (share: number | null | undefined) =>
    typeof share === 'number' ? `${Math.round(share * 100)} %` : '-';
  const rows = agents.map(({ name, score, interval, count, unansweredCount }) => [
    ...[
      printableLine(name),
      percent(score),
      interval ? `${Math.round(interval.low * 100)} to ${percent(interval.high)}` : '-',
    ],
    ...[String(count), String(unansweredCount)],
  ]);
  print(table(['agent', 'right', '95 % interval', 'answered', 'failed'], rows));
  const subjects = [
    ...new Set(agents.flatMap((agent) => agent.subjects.map(({ subject }) => subject))),
  ].sort();
  if (subjects.length === 0) return;
  const bySubject = subjects.map((subject) => {
    const cells = agents.map((agent) => agent.subjects.find((own) => own.subject === subject));
    return [
      printableLine(subject),
      String(Math.max(...cells.map((cell) => cell?.count ?? 0))),
      ...cells.map((cell) => percent(cell?.score)),
    ];
  });
  print('', table(['subject', 'cases', ...agents.map(({ name }) => printableLine(name, 20))], bySubject));
}
