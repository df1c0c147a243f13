/**
 * Work on many items, coordinated by stigmergy. A member leaves a trace on the item that it takes and renews it while
 * it works. It chooses its next item far from the traces of others. The trace of a dead member decays, and its item is
 * taken again. Nobody dispatches.
 */

import { itemsMax } from '../../../protocol/job/messages.ts';
import { sleep } from '../../connection/index.ts';
import { openMemory } from '../../graph/index.ts';
import { BudgetUsedUp, errorTextOf } from '../../job/index.ts';
import type { QuotedText } from '../prompt.ts';
import { listItems } from './attachments.ts';
import { type Member, postNote, teamOf, think, untilSpace } from './member.ts';
import { describeBackground, userWords } from './prompts.ts';

/** The result of a section that has no bearing on the request. */
export const nothingFound = 'NOTHING';
/** The id under which a member gives up the items, and sends heartbeats while it works on them. */
export const itemsWork = 'items';

const location = 'items/';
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
  return run.start + Math.floor(run.length * (previous === undefined ? place : 0.4 + 0.3 * place));
}

/** Works on items until each has a result. An item that failed is tried once more, by another member. */
export async function workOnItems(member: Member): Promise<void> {
  const { job, self } = member;
  await untilSpace(member, job.signal, () => teamOf(member).plan?.each !== undefined);
  const graph = openMemory(job.agent, job.space.id);
  const { bids, plan } = teamOf(member);
  const place =
    Math.max(
      0,
      bids.findIndex(({ agent }) => agent === self),
    ) / Math.max(1, bids.length);
  const release = job.hold([itemsWork]);
  try {
    const items = (await listItems(member, plan!.each!)).slice(0, itemsMax);
    let previous: number | undefined;
    for (let failures = 0; failures < failuresMax; ) {
      const traces = await graph.sense(location, true);
      const closed = listClosed(member);
      if (closed.size >= items.length) return;
      const taken = new Set(traces.filter(({ amount }) => amount >= takenMin).map((trace) => trace.location));
      const isFree = items.map((_, at) => !closed.has(at) && !taken.has(`${location}${at}`));
      const index = chooseItem(isFree, previous, place);
      if (index === undefined) await sleep(senseAgainMs, job.signal);
      else failures = (await workOnItem(member, index, items[index]!)) ? 0 : failures + 1;
      previous = index ?? previous;
    }
    throw new Error('its LLM failed on two items in a row');
  } catch (error) {
    if (!job.signal.aborted) await job.giveUp([itemsWork], error);
  } finally {
    release();
  }
}

/** Items that this member need not try: those with a result, with its own failure, or with two failures. */
function listClosed(member: Member): ReadonlySet<number> {
  const closed = [...Map.groupBy(teamOf(member).items, ({ index }) => index)].filter(
    ([, tries]) =>
      tries.length > 1 || tries.some(({ isFailed, by }) => isFailed !== true || by === member.self),
  );
  return new Set(closed.map(([index]) => index));
}

async function workOnItem(member: Member, index: number, item: QuotedText): Promise<boolean> {
  const { job, loop } = member;
  const graph = openMemory(job.agent, job.space.id);
  const leaveTrace = (amount: number) =>
    graph
      .deposit({ location: `${location}${index}`, kind: 'taken', amount, halfLifeMs })
      .catch(job.onProblem);
  const blocks = [
    ...describeBackground(member),
    item,
    userWords(member),
    teamOf(member).plan?.each === 'section'
      ? `The text above is one section; others read the rest. Give only what this section contributes, or the one word ${nothingFound}.`
      : 'Do this for the one item above; others do the rest. Give only its result.',
  ];
  void leaveTrace(1.2);
  const timer = setInterval(() => leaveTrace(0.6), halfLifeMs);
  try {
    const text = await think(member, job.signal, (context) =>
      loop.write({ step: `item ${index}`, blocks }, context),
    );
    await postNote(member, { item: { index, text } });
    return true;
  } catch (error) {
    if (job.signal.aborted || error instanceof BudgetUsedUp) throw error;
    await postNote(member, { item: { index, text: errorTextOf(error), isFailed: true } });
    return false;
  } finally {
    clearInterval(timer);
  }
}
