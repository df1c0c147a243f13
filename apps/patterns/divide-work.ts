/**
 * Runs a goal as a tree of tasks. Each starts when its dependencies have finished, and results are combined bottom-up.
 */
import { bulkhead } from 'cockatiel';
import type { Agent } from '../../client/connection/index.ts';
import type { KeptState } from '../../client/queue/index.ts';
import type { TaskContent } from '../../client/work/index.ts';
import { type FanOutTargets, type GetDoneInit, getDone } from '../../client/work/index.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface TaskTree {
  /** Must be unique within the tree. */
  readonly id: string;
  /** The agents that may do this task. If omitted, the task's result is the results of its parts, by id. */
  readonly by?: FanOutTargets;
  /**
   * The task's content. With `parts` or `after`, the worker gets `{ task, given, missing }`, where `given` holds their
   * results by id.
   */
  readonly task?: TaskContent;
  readonly parts?: readonly TaskTree[];
  /** Ids of other tasks, anywhere in the tree, whose results it needs. */
  readonly after?: readonly string[];
  /** If true, a failure of this task does not stop the tree, and the result is marked as degraded. */
  readonly isOptional?: boolean;
}

/** Results so far, by id. */
export type TreeResults = readonly (readonly [id: string, content: TaskContent, isDegraded: boolean])[];

export interface DivideInit extends Omit<GetDoneInit, 'task'> {
  /**
   * A queue task, or the state from `withCheckpoints`. Finished results are saved there and not repeated after a crash.
   */
  readonly kept?: KeptState<TreeResults>;
  /** Tasks under way at once. @default 32 */
  readonly concurrency?: number;
}

export interface DividedResult {
  readonly content: TaskContent;
  /** A part is missing, or is a fallback's. */
  readonly isDegraded: boolean;
  readonly missing: readonly { readonly id: string; readonly reason: string }[];
}

/**
 * Runs a task tree. @throws AmpError AMP-2010 if the tree is invalid (before any work starts); AMP-1407 if a part
 * fails.
 */
export async function divideWork(
  agent: Agent,
  tree: TaskTree,
  init: DivideInit = {},
): Promise<DividedResult> {
  const { kept, concurrency = 32, ...rest } = init;
  const ordered = orderTasks(tree);
  const results = new Map(kept?.state?.map((entry) => [entry[0], entry]));
  const missing: { id: string; reason: string }[] = [];
  const stop = new AbortController();
  const signal = AbortSignal.any([stop.signal, ...(init.signal === undefined ? [] : [init.signal])]);
  const capacity = bulkhead(concurrency, Number.POSITIVE_INFINITY);
  const running = new Map<string, Promise<void>>();

  async function run(node: TaskTree): Promise<void> {
    const { id, by, task = '' } = node;
    const needed = listNeeded(node);
    try {
      await Promise.all(needed.map((dependency) => running.get(dependency)));
      if (results.has(id)) return;
      const given = Object.fromEntries(
        needed.flatMap((dependency) =>
          results.has(dependency) ? [[dependency, results.get(dependency)![1]]] : [],
        ),
      );
      const lacking = needed.filter((dependency) => !results.has(dependency));
      const content = needed.length === 0 ? task : { task, given, missing: lacking };
      const done =
        by && (await capacity.execute(() => getDone(agent, by, content, { ...rest, signal }), signal));
      results.set(id, [id, done?.content ?? given, lacking.length > 0 || done?.isDegraded === true]);
    } catch (error) {
      signal.throwIfAborted();
      const reason = error instanceof AmpError ? error.what : String(error);
      if (node.isOptional === true && node !== tree) return void missing.push({ id, reason });
      throw new AmpError('AMP-1407', `${id}: ${reason}`.slice(-2_000), { id }, error);
    }
    await kept?.checkpoint([...results.values()], { label: id.slice(0, 100) });
  }

  for (const node of ordered) running.set(node.id, run(node));
  await running.get(tree.id)!.finally(() => stop.abort(new Error('the tree has ended')));
  return {
    content: results.get(tree.id)![1],
    isDegraded: [...results.values()].some((result) => result[2]),
    missing,
  };
}

function listNeeded({ parts = [], after = [] }: TaskTree): readonly string[] {
  return [...parts.map(({ id }) => id), ...after];
}

/** Sorts the tasks topologically. */
function orderTasks(tree: TaskTree): readonly TaskTree[] {
  const byId = new Map<string, TaskTree>();
  const all = [tree];
  for (const node of all) {
    if (byId.has(node.id)) throw new AmpError('AMP-2010', `Two tasks are called "${node.id}".`);
    if (node.by === undefined && listNeeded(node).length === 0) {
      throw new AmpError('AMP-2010', `"${node.id}" has neither \`by\` nor \`parts\`.`);
    }
    byId.set(node.id, node);
    all.push(...(node.parts ?? []));
  }
  const ordered = new Set<TaskTree>();
  function visit(id: string, way: readonly string[]): void {
    const node = byId.get(id);
    if (node === undefined) {
      throw new AmpError('AMP-2010', `"${way.at(-1)}" waits for "${id}", which is not in the tree.`);
    }
    if (way.includes(id)) {
      throw new AmpError(
        'AMP-2010',
        `These tasks depend on each other in a cycle: ${way.slice(way.indexOf(id)).join(', ')}.`,
      );
    }
    if (ordered.has(node)) return;
    for (const needed of listNeeded(node)) visit(needed, [...way, id]);
    ordered.add(node);
  }
  visit(tree.id, []);
  return [...ordered];
}
