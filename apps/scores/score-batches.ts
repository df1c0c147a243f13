/** Scores stored batches against a kept column or a judge's verdicts, and compares them. */
import { hash } from 'node:crypto';
import { meanOf, medianOf } from '../../analysis/statistics.ts';
import { AmpError } from '../../protocol/errors.ts';
import { addBills } from '../../protocol/models/bill.ts';
import { readFinalAnswer } from '../../protocol/selection/index.ts';
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import { convertCell, isRecord } from '../datasets/index.ts';
import type { BatchInput, Runs, ShownBatch } from '../runs/index.ts';
import { outputText } from '../workflows/index.ts';
import { compareScores } from './compare-scores.ts';
import { findBaseline, findLabels, isRight } from './score-reply.ts';

export interface ScoreBatchesInit {
  /** The kept column with the right answers. */
  readonly expect?: string | undefined;
  /** The field of the output that is scored. @default the one named as `expect`, or the only one */
  readonly field?: string | undefined;
  /** A kept column that identifies a case. @default equal inputs are one case */
  readonly by?: string | undefined;
  /** The batch of a judge, from `judgeBatches`. */
  readonly verdicts?: string | undefined;
}

export type BatchScores = Awaited<ReturnType<typeof scoreBatches>>;
type Sample = ReturnType<typeof toSample>;

const verdictLabels = ['wrong', 'right'];

const listTexts = (expected: unknown) => [expected].flat().map(outputText);

function refuse(what: string): never {
  throw new AmpError('AMP-1502', what);
}

/**
 * A failed input is wrong, and a case has the mean score of its samples. `rows` are the cases in which the scores
 * differ, or for one batch those that are not right.
 * @throws AmpError AMP-1502 if a batch has not ended, or lacks a column
 */
export async function scoreBatches(runs: Runs, batches: readonly string[], init: ScoreBatchesInit) {
  if ((init.expect ?? init.verdicts) === undefined) refuse('Scores need a column of answers, or a judge.');
  const read = await Promise.all(batches.map((batch) => readSamples(runs, batch, init)));
  const verdicts = init.verdicts === undefined ? undefined : await readVerdicts(runs, init.verdicts);
  const answers = new Map(read.flatMap(({ samples }) => samples.map(({ key, expected }) => [key, expected])));
  const answerTexts = [...answers.values()].map(listTexts);
  const labels = verdicts ? undefined : findLabels(answerTexts.flat());
  const baseline = init.expect === undefined ? undefined : findBaseline(answerTexts);

  function score(sample: Sample): number {
    const { input, output, expected } = sample;
    if (output === undefined) return 0;
    if (verdicts) {
      return verdicts.get(identifyResult(sample)) ?? refuse(`${init.verdicts} has not judged these results.`);
    }
    if (typeof output === 'string') {
      return Number(
        isRight({ ask: outputText(input), answers: listTexts(expected), options: labels }, output),
      );
    }
    const type = Array.isArray(output) ? 'array' : typeof output;
    const isEqual = (value: unknown) =>
      toCanonicalJson(convertCell(value, [type]) ?? null) === toCanonicalJson(output);
    return Number(isEqual(expected) || (type !== 'array' && [expected].flat().some(isEqual)));
  }

  const cases = read.map(({ samples }) => {
    const groups = Map.groupBy(samples, ({ key }) => key).values();
    return new Map(groups.map((own) => [own[0]!.key, { ...own[0]!, score: meanOf(own.map(score)) }]));
  });
  const accuracies = compareScores(
    cases.map((own) => new Map(own.values().map(({ key, score }) => [key, score]))),
  );

  const rows = [...answers.keys()].flatMap((key) => {
    const own = cases.map((batch) => batch.get(key));
    const { number, input, expected, score: first } = own.find(Boolean)!;
    const isUnremarkable =
      own.length === 1 ? first === 1 : own.every((other) => (other?.score ?? first) === first);
    if (isUnremarkable) return [];
    const results = own.map((result) =>
      result ? { score: result.score, output: result.output, error: result.error } : null,
    );
    return { number, input, expected, results };
  });
  return { batches: read.map(({ facts }, at) => ({ ...facts, ...accuracies[at]! })), labels, baseline, rows };
}

/** Leaves out the inputs whose answer is empty. */
export async function readSamples(runs: Runs, batch: string, init: ScoreBatchesInit) {
  const { id, name = id, results } = await readEnded(runs, batch);
  for (const column of [init.expect, init.by]) {
    if (column === undefined || results.every(({ kept = {} }) => Object.hasOwn(kept, column))) continue;
    refuse(
      `${name} has not kept "${column}". Start it again with --keep ${column} --reuse ${name}, which repeats no call.`,
    );
  }

  const samples = results
    .map((result) => toSample(result, init))
    .filter(({ expected }) => init.expect === undefined || outputText(expected).trim() !== '');
  if (samples.length === 0) refuse(`The column "${init.expect}" of ${name} is empty.`);

  const times = results.flatMap(({ ms }) => ms ?? []);
  const facts = {
    id,
    name,
    failedCount: samples.filter(({ output }) => output === undefined).length,
    skippedCount: results.length - samples.length,
    reusedCount: results.filter(({ reused }) => reused !== undefined).length,
    medianMs: times.length === 0 ? 0 : medianOf(times),
    // A reused result has had its price too.
    bill: results.map(({ reused, bill }) => reused?.bill ?? bill).reduce(addBills, undefined),
  };
  return { facts, samples };
}

async function readEnded(runs: Runs, batch: string) {
  const run = (await runs.show(batch, ['batch'])) as ShownBatch;
  const { waiting, running } = run.batch.counts;
  if (waiting + running > 0) refuse(`${run.id} has inputs that have not ended: ${run.note}.`);
  return { ...run, results: await Array.fromAsync(runs.results(run.id)) };
}

function toSample(
  { number, input, key, kept = {}, state, output, error }: BatchInput,
  init: ScoreBatchesInit,
) {
  const { expect, by } = init;
  const expected = expect === undefined ? null : kept[expect];
  return {
    number,
    input,
    expected,
    key: toCanonicalJson(by === undefined ? [input, key ?? null] : kept[by]),
    output: state === 'done' ? readAnswer(output, expected, init) : undefined,
    error,
  };
}

/** The part of an output that is scored, with a judge or without. Only a judge can score several fields against a text. */
function readAnswer(output: unknown, expected: unknown, { expect, field, verdicts }: ScoreBatchesInit) {
  if (!isRecord(output)) return output;
  if (field === undefined && isRecord(convertCell(expected, ['object']))) return output;

  const name = field ?? chooseField(output, expect);
  if (name !== undefined && Object.hasOwn(output, name)) return output[name];
  if (field === undefined && verdicts !== undefined) return output;
  return refuse(
    `An output has ${Object.keys(output).join(', ')}, but no "${name}". Name the field to score with --field.`,
  );
}

/** The only field of an output, or else the usual one. */
function chooseField(output: object, usual: string | undefined): string | undefined {
  const names = Object.keys(output);
  return names.length === 1 ? names[0] : usual;
}

/** Equal results get one verdict, whichever batch has them. */
export const identifyResult = ({ input, output, expected }: Sample) =>
  hash('sha256', toCanonicalJson([input, output, expected]), 'base64url');

async function readVerdicts(runs: Runs, batch: string): Promise<ReadonlyMap<unknown, number>> {
  const { id, results } = await readEnded(runs, batch);
  return new Map(
    results.map(({ number, kept, state, output, error }) => {
      if (state !== 'done') refuse(`The judge has failed (${error}). Retry ${id}.`);
      const verdict = isRecord(output) ? output[chooseField(output, 'score')!] : output;
      const label = readFinalAnswer({ text: '', options: verdictLabels }, outputText(verdict))?.value ?? '';
      const score = ['boolean', 'number'].includes(typeof verdict)
        ? Number(verdict)
        : verdictLabels.indexOf(label);
      if (score >= 0 && score <= 1) return [kept?.result, score];
      return refuse(
        `Output ${number} of ${id} is no verdict. A judge returns an object whose "score" is a boolean or a number from 0 to 1, or a text whose last line is "right" or "wrong".`,
      );
    }),
  );
}
