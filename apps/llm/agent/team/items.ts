/**
 * Work on many items, coordinated by stigmergy. A member leaves a trace on the item that it takes and renews it while
 * it works. It chooses its next item far from the traces of others. The trace of a dead member decays, and its item is
 * taken again. Nobody dispatches.
 */

import { openMemory } from '../../../../client/graph/index.ts';
import { sleep } from '../../../../client/internal.ts';
import { itemsMax, type TeamNote } from '../../../../protocol/job/messages.ts';
import { runningIntentions } from '../../../../protocol/job/roles.ts';
import { BudgetUsedUp, errorTextOf } from '../../../jobs/job/index.ts';
import type { Block } from '../prompt.ts';
import { listItems } from './attachments.ts';
import { type Member, postNote, teamOf, think, untilSpace } from './member.ts';
import { describeBackground, userWords } from './prompts.ts';
import { voteOnItems } from './vote-on-items.ts';

export interface ItemWork {
  readonly count: number;
  /** Makes the result of one item. `write` calls the LLM. */
  run(
    index: number,
    write: (blocks: readonly Block[]) => Promise<string>,
  ): Promise<Omit<NonNullable<TeamNote['item']>, 'index'>>;
}

/** The result of a section that has no bearing on the request. */
export const nothingFound = 'NOTHING';
export const isNothing = (text: string) => text.replaceAll(/\W/g, '') === nothingFound;
/** The id of a member's heartbeats and traces. A batch of `ask_each` has its own; the items of the plan have no batch. */
const workIdOf = (batch: string | undefined) => (batch === undefined ? 'items' : `batch-${batch}`);

const halfLifeMs = 2_000;
/** A renewed trace stays above this for three seconds after its last renewal. */
const takenMin = 0.4;
/** Decay is no event, so a member that finds every item taken looks again after this time. */
const senseAgainMs = 500;
/** A member whose LLM fails this often in a row leaves the rest to others. */
const failuresMax = 2;

/**
 * Continues after the previous item while that is free. Otherwise it starts in the middle of the longest free run,
 * where it is least likely to meet another member. `place` (0 to 1) separates members that choose at the same moment.
 */
export function chooseItem(
  isFree: readonly boolean[],
  previous: number | undefined,
  place: number,
): number | undefined {
  if (previous !== undefined && isFree[previous + 1] === true) return previous + 1;
  const runs: { start: number; length: number }[] = [];
  for (const [at, free] of isFree.entries()) {
    if (free && isFree[at - 1] !== true) runs.push({ start: at, length: 0 });
    if (free) runs.at(-1)!.length += 1;
  }
  const longest = Math.max(0, ...runs.map(({ length }) => length));
  const best = runs.filter(({ length }) => length === longest);
  const run = best[Math.floor(place * best.length)];
  if (run === undefined) return undefined;
  const shareOfRun = previous === undefined ? place : 0.4 + 0.3 * place;
  return run.start + Math.floor(run.length * shareOfRun);
}

/** Works on the items of the attached files, if the plan has any. */
export async function workOnPlannedItems(member: Member): Promise<void> {
  await untilSpace(member, member.job.signal, () => teamOf(member).plan?.each !== undefined);
  if (teamOf(member).voting !== undefined) return voteOnItems(member, teamOf(member).plan!);
  const kind = teamOf(member).plan!.each!;
  const rule =
    kind === 'section'
      ? `The text above is one section; others read the rest. Give only what this section contributes, or the one word ${nothingFound}.`
      : 'Do this for the one item above; others do the rest. Give only its result.';
  await workOnItems(member, undefined, async () => {
    const items = (await listItems(member, kind)).slice(0, itemsMax);
    return {
      count: items.length,
      run: async (index, write) => ({
        text: await write([...(await describeBackground(member)), items[index]!, userWords(member), rule]),
      }),
    };
  });
}

/** Works on items until each has a result. An item that failed is tried once more, by another member. */
export async function workOnItems(
  member: Member,
  batch: string | undefined,
  open: () => Promise<ItemWork>,
): Promise<void> {
  const { job, self } = member;
  const graph = openMemory(job.agent, job.space.id);
  const { bids } = teamOf(member);
  const place =
    Math.max(
      0,
      bids.findIndex(({ agent }) => agent === self),
    ) / Math.max(1, bids.length);
  const location = `${workIdOf(batch)}/`;
  const release = job.hold([workIdOf(batch)]);
  try {
    const work = await open();
    let previous: number | undefined;
    for (let failures = 0; failures < failuresMax;) {
      const traces = await graph.sense(location, true);
      const closed = listClosed(member, batch);
      if (closed.size >= work.count) return;
      const taken = new Set(traces.filter(({ amount }) => amount >= takenMin).map((trace) => trace.location));
      const isFree = Array.from(
        { length: work.count },
        (_, at) => !closed.has(at) && !taken.has(`${location}${at}`),
      );
      // Two members that took the same item would also take each next one together, so one of them moves away.
      const rivals = traces.find((trace) => trace.location === `${location}${previous}`)?.authors ?? [];
      const index = chooseItem(isFree, rivals.some((did) => did < self) ? undefined : previous, place);
      if (index === undefined) await sleep(senseAgainMs, job.signal, job.space.onChange);
      else {
        const outcome = await workOnItem(member, { batch, index }, work);
        if (outcome !== 'unreadable') failures = outcome === 'done' ? 0 : failures + 1;
      }
      previous = index ?? previous;
    }
    throw new Error('its LLM failed on two items in a row');
  } catch (error) {
    if (!job.signal.aborted) await job.giveUp([workIdOf(batch)], error);
  } finally {
    release();
  }
}

/** The first result of each item that has one. */
export function listResults(member: Member, batch: string | undefined) {
  const done = teamOf(member).items.filter((item) => item.batch === batch && item.isFailed !== true);
  return new Map(done.toReversed().map((item) => [item.index, item]));
}

/** Resolves when every item has a result, or no member works on them any more. */
export function untilItemsDone(
  member: Member,
  { batch, count }: { readonly batch?: string; readonly count: number },
  signal: AbortSignal,
): Promise<void> {
  const isAbout = ({ about }: { readonly about: readonly string[] }) => about.includes(workIdOf(batch));
  return untilSpace(member, signal, () => {
    const view = member.job.space.view();
    const hasBegun =
      view.intentions.some(isAbout) ||
      view.gaveUps.some((gaveUp) => gaveUp.agent === member.self && isAbout(gaveUp));
    const isOver = listClosed(member, batch).size >= count || hasBegun;
    const isAnyoneWorking = () => runningIntentions(view, Date.now()).some(isAbout);
    return listResults(member, batch).size >= count || (isOver && !isAnyoneWorking());
  });
}

/** Items that this member need not try: items with a result, with a failure by this member, or with two failures. */
function listClosed(member: Member, batch: string | undefined): ReadonlySet<number> {
  const items = teamOf(member).items.filter((item) => item.batch === batch);
  const closed = [...Map.groupBy(items, ({ index }) => index)].filter(
    ([, tries]) =>
      tries.length > 1 || tries.some(({ isFailed, by }) => isFailed !== true || by === member.self),
  );
  return new Set(closed.map(([index]) => index));
}

async function workOnItem(
  member: Member,
  { batch, index }: { batch: string | undefined; index: number },
  work: ItemWork,
) {
  const { job, loop } = member;
  const graph = openMemory(job.agent, job.space.id);
  const leaveTrace = (amount: number) =>
    graph
      .deposit({ location: `${workIdOf(batch)}/${index}`, kind: 'taken', amount, halfLifeMs })
      .catch(job.onProblem);
  const id = { index, ...(batch && { batch }) };
  let isRead = false;
  void leaveTrace(1.2);
  const timer = setInterval(() => leaveTrace(0.6), halfLifeMs);
  try {
    const result = await work.run(index, (blocks) => {
      isRead = true;
      const step = batch === undefined ? `item ${index}` : `item ${batch} ${index}`;
      return think(member, job.signal, (context) => loop.write({ step, blocks }, context));
    });
    await postNote(member, { item: { ...id, ...result } });
    return 'done';
  } catch (error) {
    if (job.signal.aborted || error instanceof BudgetUsedUp) throw error;
    await postNote(member, { item: { ...id, text: errorTextOf(error), isFailed: true } });
    return isRead ? 'failed' : 'unreadable';
  } finally {
    clearInterval(timer);
  }
}
