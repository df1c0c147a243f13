/** Pools of models whose answers to CRUXEval-I were recorded, and what fixed orders of these models would achieve. */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';

export interface RecordedModel {
  readonly model: string;
  /** Its size, or its list price. */
  readonly price: number;
  /** For each problem, a digit for each sample: 1 if it was right. */
  readonly verdicts: readonly string[];
}

export interface Pool {
  readonly models: readonly RecordedModel[];
  readonly problems: readonly number[];
  readonly seed: number;
  /** The check also passes half of the wrong results. */
  readonly isLenient: boolean;
}

/** Per problem. A problem whose results were all refused counts as wrong. */
export interface Outcome {
  readonly right: number;
  readonly calls: number;
  readonly price: number;
}

interface Line extends Omit<RecordedModel, 'price'> {
  readonly billions?: number;
  readonly dollarsPerMillionTokens?: number;
}

const problemCount = 800;

/** A number from 0 to 1 that depends only on its name. */
const draw = (name: string) => hash('sha256', name, 'buffer').readUInt32BE() / 2 ** 32;

function shuffle<Item>(items: readonly Item[], name: string): Item[] {
  const drawn = items.map((item, at) => ({ item, lot: draw(`${name} ${at}`) }));
  return drawn.sort((a, b) => a.lot - b.lot).map(({ item }) => item);
}

export function readModels(): { readonly open: RecordedModel[]; readonly hosted: RecordedModel[] } {
  const text = readFileSync(new URL('./data/verdicts.jsonl', import.meta.url), 'utf8');
  const lines: Line[] = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const withPrice = (field: 'billions' | 'dollarsPerMillionTokens') =>
    lines.flatMap((line) => (line[field] === undefined ? [] : { ...line, price: line[field] }));

  return { open: withPrice('billions'), hosted: withPrice('dollarsPerMillionTokens') };
}

export function drawPool(
  all: readonly RecordedModel[],
  seed: number,
  count: number,
  isLenient = false,
): Pool {
  const problems = shuffle([...Array(problemCount).keys()], `problems ${seed}`).slice(0, count);
  return { models: shuffle(all, `models ${seed}`).slice(0, 5), problems, seed, isLenient };
}

/** @param turn how often this model has already answered the problem */
export function readSample({ seed, isLenient }: Pool, model: RecordedModel, problem: number, turn: number) {
  const samples = model.verdicts[problem]!;
  const isRight = samples[(seed + turn) % samples.length] === '1';
  // The same wrong result passes for the mesh and for its rivals.
  return {
    isRight,
    passes: isRight || (isLenient && draw(`${seed} ${problem} ${model.model} ${turn}`) < 0.5),
  };
}

/** Asks these models in turn, until a result passes. A single model is not checked. */
export function playOrder(pool: Pool, order: readonly RecordedModel[]): Outcome {
  const sums = { right: 0, calls: 0, price: 0 };

  for (const problem of pool.problems) {
    for (const [at, model] of order.entries()) {
      const turn = order.slice(0, at).filter((earlier) => earlier === model).length;
      const { isRight, passes } = readSample(pool, model, problem, turn);
      sums.calls += 1;
      sums.price += model.price;
      sums.right += Number(isRight);
      if (passes) break;
    }
  }
  return perProblem(pool, sums);
}

export function perProblem({ problems: { length } }: Pool, { right, calls, price }: Outcome): Outcome {
  return { right: right / length, calls: calls / length, price: price / length };
}

/** The rivals are chosen with hindsight, on the pool's own problems. */
export function playRivals(pool: Pool): Record<'best' | 'retried' | 'cascade', Outcome> {
  const { models } = pool;
  const byRight = (a: Outcome, b: Outcome) => b.right - a.right;
  const [best] = models.toSorted((a, b) => byRight(playOrder(pool, [a]), playOrder(pool, [b])));
  const orders = models.flatMap((a) => models.flatMap((b) => models.map((c) => [a, b, c])));

  return {
    best: playOrder(pool, [best!]),
    retried: playOrder(pool, [best!, best!, best!]),
    cascade: orders.map((order) => playOrder(pool, order)).sort(byRight)[0]!,
  };
}
