/** Replays recorded models as the bidders of checked coalitions. Each pool starts cold, and gets one problem at a time. */
import { defineAgent, defineSkill } from '../../../client/define/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { testMesh } from '../../../testing/index.ts';
import { atLeast, atMost, type BenchReport, describeMachine, round } from '../report.ts';
import {
  drawPool,
  type Outcome,
  type Pool,
  perProblem,
  playRivals,
  type RecordedModel,
  readModels,
  readSample,
} from './recorded-pool.ts';

export interface ChecksBenchOptions {
  readonly poolCount?: number;
  readonly problemCount?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

type Means = Record<'pool' | 'best' | 'retried' | 'cascade', Outcome>;

/** No rule was tuned on the pools from this seed on. */
const firstSeed = 1_000;
const solve = defineSkill({ name: 'solve', description: 'Solves a programming problem', readOnly: true });

export async function runChecksBench({
  poolCount = 20,
  problemCount = 300,
  progress,
}: ChecksBenchOptions): Promise<BenchReport> {
  const { open, hosted } = readModels();
  const figures: Record<string, number> = {};

  async function measure(
    title: string,
    models: RecordedModel[],
    count: number,
    isLenient: boolean,
  ): Promise<Means> {
    progress?.(title);
    const runs: Means[] = [];
    for (let at = 0; at < count; at++) {
      const pool = drawPool(models, firstSeed + at, problemCount, isLenient);
      runs.push({ pool: await playMesh(pool, models === hosted), ...playRivals(pool) });
    }

    const means = Object.fromEntries(
      (['pool', 'best', 'retried', 'cascade'] as const).map((way) => [
        way,
        meanOf(runs.map((run) => run[way])),
      ]),
    ) as Means;
    for (const [way, { right, calls, price }] of Object.entries(means)) {
      figures[`${title}, ${way}: % right`] = round(100 * right);
      if (models === hosted) figures[`${title}, ${way}: cost`] = round(price / means.best.price);
      else figures[`${title}, ${way}: calls`] = round(calls);
    }
    figures[`${title}: pools that beat their best model`] = runs.filter(
      (run) => run.pool.right > run.best.right,
    ).length;
    return means;
  }

  const hostedCount = Math.ceil(poolCount / 4);
  const five = await measure('five open models', open, poolCount, false);
  await measure('five open models, weak check', open, poolCount, true);
  const priced = await measure('two priced models', hosted, hostedCount, false);
  await measure('two priced models, weak check', hosted, hostedCount, true);

  const gainOf = ({ pool, best }: Means) => round(100 * (pool.right - best.right));
  const goals = [
    atLeast('points that a checked pool gains over its best model', gainOf(five), 8),
    atLeast('points that two priced models gain over the better one', gainOf(priced), 5),
    atMost("their cost, as a share of the better one's", round(priced.pool.price / priced.best.price), 0.6),
  ];
  return { bench: 'checks', machine: describeMachine(), figures, goals };
}

function meanOf(outcomes: readonly Outcome[]): Outcome {
  const mean = (field: keyof Outcome) =>
    outcomes.reduce((sum, outcome) => sum + outcome[field], 0) / outcomes.length;
  return { right: mean('right'), calls: mean('calls'), price: mean('price') };
}

/** All models bid the same confidence, and their speeds say nothing about their quality. */
function playMesh(pool: Pool, prefersPrice: boolean): Promise<Outcome> {
  const sums = { right: 0, calls: 0, price: 0 };

  function defineModel(model: RecordedModel, at: number) {
    const turns = new Map<string, number>();
    const handler = solve.handle(async (problem, self) => {
      const turn = turns.get(problem) ?? 0;
      turns.set(problem, turn + 1);
      sums.calls += 1;
      await self.sleep(40 + 10 * at);

      const { isRight, passes } = readSample(pool, model, Number(problem), turn);
      if (isRight) return 'right';
      return passes ? 'plausible' : 'wrong';
    });
    return defineAgent({
      name: `model${at}`,
      onBid: () => ({ confidence: 0.9, price: model.price }),
      skills: [handler],
    });
  }

  return testMesh({ nodes: 1, seed: pool.seed, timeLimitMs: 3_600_000 }, async (mesh) => {
    await mesh.start(...pool.models.map(defineModel));

    for (const problem of pool.problems) {
      const { results, price = 0 } = await mesh.user
        .formCoalition({
          goal: 'Solve a problem',
          parts: { answer: solve.with(String(problem)) },
          check: (result) => result !== 'wrong',
          ...(prefersPrice && { prefer: 'price' }),
        })
        .catch(readRefusal);
      sums.right += Number(results.answer === 'right');
      sums.price += price;
    }
    return perProblem(pool, sums);
  });
}

function readRefusal(error: unknown): { results: { answer?: string }; price?: number } {
  if (!(error instanceof AmpError) || error.facts.refused === undefined) throw error;
  return { results: {}, price: Number(error.facts.price) };
}
