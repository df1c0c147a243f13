/**
 * Expands a goal through methods, depth first, as a hierarchical task network.
 * @see Nau et al. 1999, SHOP: Simple Hierarchical Ordered Planner
 */
import { createWordSimilarity } from '../../node/adapters/embedders/open-words.ts';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { inlineSteps } from './inline-steps.ts';
import { type Method, type MethodSteps, type Subgoal, subgoalSchema } from './methods.ts';

export interface Expansion {
  readonly steps: MethodSteps;
  readonly set: Readonly<Record<string, unknown>>;
  /** The methods and agents that have contributed. */
  readonly sources: readonly string[];
}

export interface Library {
  readonly methods: readonly Method[];
  /** Plans a subgoal for which there is no method. */
  planRest(goal: string): Promise<Expansion>;
}

const similarityMin = 0.6;
/** Methods that each use the next one several times would otherwise grow without bound. */
const expandedMax = 5_000;

/** Yields each way to reach the goal, the preferred one first. @throws AmpError AMP-1502, AMP-2604 */
export function expandGoal(
  wanted: Pick<Subgoal, 'goal' | 'method'>,
  { methods, planRest }: Library,
): AsyncGenerator<Expansion> {
  const similarity = createWordSimilarity();
  const planned = new Map<string, Expansion>();
  let expandedCount = 0;

  /** A method cannot be a part of itself. */
  function listFitting({ goal, method: name }: typeof wanted, path: readonly Method[]): readonly Method[] {
    const free = methods.filter((method) => !path.includes(method));
    const fitOf = (method: Method) => Math.max(0, ...method.for.map((example) => similarity(goal, example)));
    if (name === undefined) {
      return free.filter((method) => fitOf(method) >= similarityMin).sort((a, b) => fitOf(b) - fitOf(a));
    }

    const named = free.filter((method) => method.name === name);
    const names = methods.map((method) => method.name);
    if (named.length > 0) return named;
    throw new AmpError(
      'AMP-1502',
      names.includes(name)
        ? `The method ${name} uses itself.`
        : `There is no method "${name}".${suggest(name, names)}`,
    );
  }

  async function* applyMethods(
    goal: string,
    fitting: readonly Method[],
    path: readonly Method[],
  ): AsyncGenerator<Expansion> {
    for (const method of fitting) {
      expandedCount += 1;
      if (expandedCount > expandedMax) {
        throw new AmpError('AMP-2604', `The methods expand more than ${expandedMax} times.`);
      }

      const start = { steps: {}, set: method.set ?? {}, sources: [`the method ${method.name}`] };
      yield* expandSteps(goal, Object.entries(method.steps), start, [...path, method]);
    }
  }

  async function* expandSubgoal(
    subgoal: Subgoal,
    parentGoal: string,
    path: readonly Method[],
  ): AsyncGenerator<Expansion> {
    const withParent = (text: string) => subgoal.goal.replaceAll(/\{\{\s*goal\s*\}\}/g, () => text);
    const goal = withParent(parentGoal);
    // The parent's words would make every subgoal resemble the parent.
    const fitting = listFitting({ ...subgoal, goal: withParent('') }, path);
    if (fitting.length > 0) return yield* applyMethods(goal, fitting, path);

    if (!planned.has(goal)) planned.set(goal, await planRest(goal));
    yield planned.get(goal)!;
  }

  async function* expandSteps(
    goal: string,
    open: readonly [string, MethodSteps[string]][],
    done: Expansion,
    path: readonly Method[],
  ): AsyncGenerator<Expansion> {
    const at = open.findIndex(([, step]) => 'goal' in step);
    const before = joinSteps(done.steps, Object.fromEntries(at < 0 ? open : open.slice(0, at)));
    if (at < 0) return yield { ...done, steps: before };

    const [name, written] = open[at]!;
    const subgoal = subgoalSchema.parse(written);
    for await (const part of expandSubgoal(subgoal, goal, path)) {
      const steps = joinSteps(before, inlineSteps(name, subgoal, part.steps));
      const next = { steps, set: { ...part.set, ...done.set }, sources: [...done.sources, ...part.sources] };
      yield* expandSteps(goal, open.slice(at + 1), next, path);
    }
  }

  return applyMethods(wanted.goal, listFitting(wanted, []), []);
}

function joinSteps(first: MethodSteps, second: MethodSteps): MethodSteps {
  const twice = Object.keys(second).find((name) => Object.hasOwn(first, name));
  if (twice !== undefined) {
    throw new AmpError('AMP-2604', `Two steps would be named ${twice}. Rename one in its method.`);
  }
  return { ...first, ...second };
}
