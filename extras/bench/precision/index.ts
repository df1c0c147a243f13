/** `bench precision`: what `ask` shows without an LLM, when its facts lie among unrelated sources. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { medianOf } from '../../../analysis/statistics.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { listReleases, type Release } from '../lookup-mesh.ts';
import {
  atLeast,
  atMost,
  type BenchReport,
  describeMachine,
  readCpuMs,
  round,
  skippedGoal,
} from '../report.ts';
import { type Question, readProse, readQuestions, reword } from './questions.ts';
import { type Score, scoreAnswer } from './score-answer.ts';
import { shareFolders } from './share-folders.ts';
import { writeWorld } from './write-world.ts';

interface PrecisionInit {
  /** A folder with one subfolder for each unrelated source. */
  readonly data?: string | undefined;
  /** The set of questions. @default 'held-out' */
  readonly part?: string | undefined;
  readonly release?: string | undefined;
  readonly size?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

type Measured = Score & { readonly cpuMs: number; readonly repeatCount: number };

/** The other release gets only every fifth plain question, because an old one needs seconds for each. */
const sampleStep = 5;
/** On a busy machine, a source may miss its deadline. Such a question is asked again, and counted. */
const timeout =
  /the time ran out|took too long|no reply within|not searched in time|Some data of .* was not read/;
const repeatsMax = 2;
const cpuShareMax = 0.2;
/** The first lookups read the diffs of each history, as far as their time allows. */
const warmUp = { question: 'Why was the new server of Amberly Ltd slow to start?', count: 4 } as const;

export async function runPrecisionBench(flags: PrecisionInit): Promise<BenchReport> {
  const isTiny = flags.size === 'tiny';
  if (flags.data === undefined && !isTiny)
    throw new AmpError('AMP-1502', '--data must name a folder with one subfolder for each unrelated source.');
  const background = flags.data === undefined ? [] : listFolders(flags.data);
  const plain = isTiny ? readQuestions('design').slice(0, 2) : readQuestions(flags.part ?? 'held-out');
  const prose = isTiny ? { questions: [], notes: [] } : readProse();
  const [own, other] = await listReleases(flags.release);
  const isInSample = (_: unknown, at: number) => at < plain.length && at % sampleStep === 0;

  const root = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  try {
    const world = { root, folders: [...writeWorld(root, plain, prose.notes), ...background] };
    const scores = await askAll(own!, world, [...plain, ...reword(plain), ...prose.questions], flags);
    const earlier = other && (await askAll(other, world, plain.filter(isInSample), flags));
    return report(scores, earlier && { sample: scores.filter(isInSample), earlier });
  } finally {
    rmSync(root, { recursive: true, force: true, maxRetries: 3 });
  }
}

function listFolders(parent: string): string[] {
  const entries = readdirSync(parent, { withFileTypes: true }).filter((entry) => !entry.isFile());
  return entries.map(({ name }) => resolve(parent, name));
}

async function askAll(
  release: Release,
  { root, folders }: { readonly root: string; readonly folders: readonly string[] },
  questions: readonly Question[],
  { progress }: PrecisionInit,
): Promise<Measured[]> {
  const endings: (() => unknown)[] = [];
  try {
    progress?.(`sharing ${folders.length} folders with ${release.command}`);
    const { ask, pids } = await shareFolders(release, mkdtempSync(join(root, 'mesh-')), folders, endings);
    const readAllCpuMs = () => readCpuMs(pids, { withChildren: true });
    for (let turn = 0; turn < warmUp.count; turn++) await ask(warmUp.question);

    async function measure(one: Question, repeatCount = 0): Promise<Measured> {
      const beforeMs = readAllCpuMs();
      const text = await ask(one.question);
      if (timeout.test(text) && repeatCount < repeatsMax) return measure(one, repeatCount + 1);
      return { ...scoreAnswer(one, text), cpuMs: readAllCpuMs() - beforeMs, repeatCount };
    }

    const scores: Measured[] = [];
    for (const one of questions) {
      scores.push(await measure(one));
      progress?.(`${one.question} ${JSON.stringify(scores.at(-1))}`);
    }
    return scores;
  } finally {
    for (const end of endings.reverse()) await end();
  }
}

function report(
  scores: readonly Measured[],
  compared: Record<'sample' | 'earlier', Measured[]> | undefined,
): BenchReport {
  const {
    chain = [],
    fact = [],
    none = [],
    reworded = [],
    prose = [],
  } = Object.groupBy(scores, ({ kind }) => kind);
  const answerable = [...chain, ...fact];
  const chars = [...answerable, ...none].map((one) => one.chars);
  const figures = Object.entries({ chain, fact, none, reworded, prose, ...compared }).flatMap(
    ([group, own]) => Object.entries(summarise(own)).map(([name, value]) => [`${group}: ${name}`, value]),
  );

  const cpuGoal = 'CPU time, as a share of the other release';
  return {
    bench: 'precision',
    machine: describeMachine(),
    figures: Object.fromEntries(figures),
    goals: [
      atLeast('whole chains', mean(chain, 'isWhole'), 0.9),
      atLeast('first item relevant', mean(answerable, 'isFirstRelevant'), 0.85),
      atLeast('relevant items', round(sum(answerable, 'relevantCount') / sum(answerable, 'itemCount')), 0.6),
      atMost('median characters', medianOf(chars), 2_500),
      atMost('most characters', Math.max(...scores.map((one) => one.chars)), 6_000),
      atLeast('"nothing" for unanswerable questions', mean(none, 'saysNothing'), 0.875),
      atMost('"nothing" for answerable questions', mean(answerable, 'saysNothing'), 0.1),
      atLeast('whole answers to reworded questions', mean(reworded, 'isWhole'), 0.7),
      atLeast('whole chains in prose', mean(prose, 'isWhole'), round(2 / 3)),
      compared === undefined
        ? skippedGoal(cpuGoal, `<= ${cpuShareMax}`, 'no --release was given')
        : atMost(cpuGoal, round(sum(compared.sample, 'cpuMs') / sum(compared.earlier, 'cpuMs')), cpuShareMax),
    ],
  };
}

function summarise(scores: readonly Measured[]) {
  const answerable = scores.filter(({ kind }) => kind !== 'none');
  return {
    questions: scores.length,
    whole: sum(answerable, 'isWhole'),
    'first item relevant': sum(scores, 'isFirstRelevant'),
    '"nothing"': sum(scores, 'saysNothing'),
    items: sum(scores, 'itemCount'),
    'relevant items': sum(scores, 'relevantCount'),
    'repeats after a timeout': sum(scores, 'repeatCount'),
    'mean characters': mean(scores, 'chars'),
    'mean CPU time, ms': mean(scores, 'cpuMs'),
  };
}

type Figure = Exclude<keyof Measured, 'kind'>;

const sum = (scores: readonly Measured[], figure: Figure) =>
  scores.reduce((total, one) => total + Number(one[figure]), 0);
const mean = (scores: readonly Measured[], figure: Figure) =>
  round(sum(scores, figure) / (scores.length || 1));
