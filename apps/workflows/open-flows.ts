/** The client API for durable workflows: start one, then follow, approve or cancel it from any node. */

import type { Agent } from '../../client/connection/index.ts';
import { QueueLink } from '../../client/internal.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { flowsQueue, isBatch, taskStates } from '../../protocol/queue/requests.ts';
import type { TaskRecord } from '../../protocol/queue/task-record.ts';
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import { type CheckFlowInit, checkFlow } from './definition/check-flow.ts';
import { suggestName, type WrittenFlow } from './definition/flow-fields.ts';
import { hasEffect, listUsedNames } from './definition/step-references.ts';
import { type FlowOutcome, type FlowReport, reportFlow } from './flow-report.ts';
import { followRules } from './mesh-rules.ts';
import type { FlowStanding } from './recurring/recurring-state.ts';
import { findDecision } from './running/await-approval.ts';
import { type FlowEntry, FlowJournal } from './running/flow-journal.ts';
import { markOfFacts } from './running/run-context.ts';
import {
  checkFlowFormat,
  type FlowCheckpoint,
  type FlowOrder,
  flowFormat,
  readFlowEntries,
} from './stored-flow.ts';

export interface StartFlowInit extends Pick<CheckFlowInit, 'set'> {
  /** Files from `agent.blobs.put`. Every task of the run receives them. */
  readonly files?: readonly FileReference[] | undefined;
  /** The full id of the git commit that coding agents start from. */
  readonly baseCommit?: string | undefined;
  /** An idempotency key: the same id starts only one run. A different workflow under the same id is refused. */
  readonly id?: string | undefined;
}

/** A run's current state. For a recurring workflow, the steps and entries are those of the latest round. */
export interface FlowShown extends FlowReport {
  readonly id: string;
  readonly order: FlowOrder;
  /** The run's queue task, with its current and previous runners and its checkpoints. */
  readonly task: TaskRecord;
  readonly standing?: FlowStanding | undefined;
}

export interface Flows {
  /** Resolves with the run's id once a majority of the keepers has it. A recurring workflow that already runs is not started twice. @throws AmpError AMP-2601; AMP-2004 if another version runs, or the id is taken */
  start(flow: WrittenFlow, init?: StartFlowInit): Promise<string>;
  /** The oldest first. */
  list(): Promise<readonly TaskRecord[]>;
  show(id: string): Promise<FlowShown>;
  /** Waits until the run ends, whether it completes, fails or is cancelled. */
  result(id: string, init?: { readonly signal?: AbortSignal | undefined }): Promise<FlowShown>;
  /**
   * Answers an approval. `question` is an id from `questions`, `text` is the chosen option or a reason, and `name` is
   * recorded with the signer's key.
   */
  answer(
    id: string,
    question: string,
    verdict: 'approve' | 'deny',
    text?: string,
    name?: string,
    tokenName?: string,
  ): Promise<void>;
  /** Triggers a round of a recurring workflow now. `event` becomes its `{{event}}`. */
  wake(id: string, event?: string): Promise<void>;
  /** No further step begins, and what was done is undone. */
  cancel(id: string): Promise<void>;
  /**
   * Restarts a failed or cancelled run, reusing finished steps that were not undone and use no changed value. Resolves
   * with the new run's id. That run has the same owner and payer, also if an operator has retried it.
   */
  retry(
    id: string,
    set?: CheckFlowInit['set'],
    options?: { readonly repeatsEffects?: boolean },
  ): Promise<string>;
}

/** The keepers' limit for what a note is about. */
const aboutCharsMax = 128;

export function openFlows(agent: Agent, init: QueueInit = {}): Flows {
  const queue = agent.queue<FlowOrder, FlowOutcome>(flowsQueue, init);
  const link = new QueueLink(agent, flowsQueue, init);
  const pages = new Map<string, readonly FlowEntry[]>();
  const tell = async (id: string, about: string, text = '') =>
    void (await link.call('tell', { id, about, text }));

  /** @param retried the run that it continues, which may belong to somebody else */
  async function add(order: FlowOrder, id: string | undefined, retried?: TaskRecord): Promise<string> {
    const { name, steps, on } = checkFlow(order.flow, {
      set: order.set,
      rules: await followRules(agent)(),
      isStored: retried !== undefined,
    });
    const running =
      on && name !== undefined && id === undefined ? await findRecurring(name, order) : undefined;
    const continues = retried?.owner === (init.owner ?? agent).did ? undefined : retried?.id;
    const terms = { id, files: order.files, label: name ?? steps[0]!.name, continues };
    const added = running ?? (await queue.add(order, terms));
    if ((running ?? id) === undefined) return added;
    // The queue keeps the first task of an id and ignores later ones.
    const stored = await queue.show(added);
    const isSame = describeOrder(await link.unpack<FlowOrder>(stored.input)) === describeOrder(order);
    if (isSame && (on === undefined || isActive(stored))) return added;
    const advice = isActive(stored)
      ? `To replace it, run \`ampmesh flow cancel ${added}\` and start this one again${id === undefined ? '. To run both, give this one an --id' : ' with another --id, or with none'}`
      : 'An id is used only once: start this one with another --id, or with none';
    let state = 'had other steps, values or files, and has ended';
    if (isActive(stored)) state = 'is running with other steps, values or files';
    else if (isSame) state = 'has ended';

    throw new AmpError('AMP-2004', `Nothing was started: the run ${added} ${state}. ${advice}.`, {
      id: added,
    });
  }

  /** Finds this owner's active recurring run with the same name and the same `set` values. */
  async function findRecurring(name: string, order: FlowOrder): Promise<string | undefined> {
    // A recurring run alternates between the two states, so one of them is listed twice.
    for (const state of ['waiting', 'working', 'waiting'] as const) {
      for await (const run of queue.list(state)) {
        if (isBatch(run)) continue;
        if (run.label !== name || run.owner !== (init.owner ?? agent).did || !isActive(run)) continue;
        const { flow, set = {} } = await link.unpack<FlowOrder>((await queue.show(run.id)).input);
        if (flow.on !== undefined && toCanonicalJson(set) === toCanonicalJson(order.set ?? {})) return run.id;
      }
    }
    return undefined;
  }

  async function show(id: string): Promise<FlowShown> {
    const { input, result, saved, ...task } = await queue.show(id);
    const order = await link.unpack<FlowOrder>(input);
    checkFlowFormat(order?.format);
    const checkpoint = saved && (await link.unpack<FlowCheckpoint>(saved));
    for (const hash of pages.keys()) {
      if (!checkpoint?.pages.some(({ sha256 }) => sha256 === hash)) pages.delete(hash);
    }
    const read = new Map(pages);
    const entries = checkpoint ? await readFlowEntries(agent, checkpoint, read) : [];
    for (const [hash, page] of read) pages.set(hash, page);
    const report = reportFlow(
      checkFlow(order.flow, { set: order.set, isStored: true }),
      new FlowJournal({ entries }),
    );
    const standing = checkpoint?.standing;
    const ofGaps =
      standing?.gaps.flatMap(({ question, action }) => (question ? [{ ...question, step: action }] : [])) ??
      [];
    const questions = [...report.questions, ...ofGaps].filter(
      (question) => task.endedAt === undefined && !findDecision(question, task.notes ?? []),
    );
    const broken =
      task.endedAt === undefined
        ? {}
        : ({
            end: 'failed',
            reason: `Nothing was undone: the run is ${task.state}. ${task.reason ?? ''}`,
          } as const);
    return {
      id,
      ...(result ? await link.unpack<FlowOutcome>(result) : broken),
      ...report,
      questions,
      standing,
      order,
      task,
    };
  }

  return {
    show,
    start: (flow, { id, set, files = [], baseCommit } = {}) =>
      add({ format: flowFormat, flow, set, files, baseCommit }, id),
    async list() {
      const runs = new Map<string, TaskRecord>();
      for (const state of taskStates) {
        for await (const run of queue.list(state)) if (!isBatch(run)) runs.set(run.id, run);
      }
      return [...runs.values()].sort((a, b) => a.addedAt - b.addedAt);
    },
    async result(id, waiting) {
      await queue.result(id, waiting).catch((error: unknown) => {
        if (!isErrorNamed(error, 'no-result')) throw error;
      });
      return show(id);
    },
    answer(id, question, verdict, text, name = agent.name, tokenName = undefined) {
      const names = [name, tokenName ?? []]
        .flat()
        .map((given) => given.replaceAll(/[^\w.-]/g, '_').slice(0, 40));
      return tell(id, [verdict, question, ...names].join(':').slice(0, aboutCharsMax), text);
    },
    wake: (id, event = 'a person woke it') => tell(id, 'wake', event),
    cancel: (id) => tell(id, 'cancel'),
    async retry(id, set = {}, { repeatsEffects = false } = {}) {
      const shown = await show(id);
      const { end, task, order, steps } = shown;
      if (end === undefined || end === 'complete') {
        throw new AmpError('AMP-2004', `${id} is ${end ?? 'still running'}.`);
      }
      const { earlier, values, steps: written } = checkFlow(order.flow, { set: order.set, isStored: true });
      const changed = Object.keys(set).filter((name) => set[name] !== values.get(name));
      const unknown = changed.find((name) => !values.has(name));
      if (unknown !== undefined) {
        throw new AmpError(
          'AMP-1502',
          `The run has no value "${unknown}". ${suggestName(unknown, [...values.keys()])}`,
        );
      }
      if (task.state !== 'done' && changed.length > 0) {
        throw new AmpError('AMP-2004', `${id} was interrupted, and can only continue unchanged.`);
      }
      if (task.state !== 'done') return (await queue.retry(id)).id;
      // An `undo` can fail for some of a step's items and succeed for others.
      const isPartlyUndone = (name: string) =>
        shown.entries.some(({ type, key }) => type === 'answered' && key.startsWith(`${name}/undo/`));
      const outdated = [
        ...steps.filter(({ name, state }) => state === 'undone' || isPartlyUndone(name)),
        // A step without `with` receives every value, and its agent may have used any of them.
        ...written.filter(
          (step) =>
            (changed.length > 0 && step.with === undefined) ||
            listUsedNames(step).some(([, name]) => changed.includes(name)),
        ),
      ];
      // Steps that depend on an outdated step run again, and approvals are requested again.
      const standing = steps.filter(
        ({ name, kind, state, output }) =>
          output !== undefined &&
          ((state === 'not undone' && !isPartlyUndone(name)) ||
            (state === 'done' &&
              kind !== 'person' &&
              !outdated.some(
                (outdatedStep) => outdatedStep.name === name || earlier.get(name)!.has(outdatedStep.name),
              ))),
      );
      const repeated = listEffects(shown).filter((name) => !standing.some((report) => report.name === name));
      if (repeated.length > 0 && !repeatsEffects) {
        throw new AmpError(
          'AMP-2004',
          `Nothing was started: a retry would run ${repeated.join(', ')} again, whose side effect may already have happened. Check that first, then use "run retry --force" or "flow retry --repeat-effects".`,
        );
      }
      // The new id is derived from the old one, so repeating the call starts only one run.
      return add(
        { ...order, set: { ...order.set, ...set }, from: { id, steps: standing.map(({ name }) => name) } },
        markOfFacts('retry', id, set),
        task,
      );
    },
  };
}

/** Names the steps whose side effect happened or may have happened, and was not undone. */
export function listEffects({ order, steps, entries }: FlowShown): readonly string[] {
  const isRefused = (key: string) =>
    entries.some(
      (entry) => entry.type === 'failed' && entry.key === key && ['failed', 'declined'].includes(entry.how),
    );
  const mayHaveActed = (name: string) =>
    entries.some(({ type, key }) => type === 'given' && key.startsWith(`${name}/`) && !isRefused(key));
  const stateOf = (name: string) => steps.find((step) => step.name === name)?.state;
  return checkFlow(order.flow, { set: order.set, isStored: true })
    .steps.filter((step) => hasEffect(step) && stateOf(step.name) !== 'undone')
    .filter(({ name }) => stateOf(name) === 'done' || mayHaveActed(name))
    .map(({ name }) => name);
}

function isActive({ endedAt, notes = [] }: TaskRecord): boolean {
  return endedAt === undefined && !notes.some(({ about }) => about === 'cancel');
}

function describeOrder({ flow, set = {}, files }: FlowOrder): string {
  return toCanonicalJson({ flow, set, files });
}
