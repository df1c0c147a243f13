/**
 * A vote on each of many items. Every member reads the results in the space and works out whether an item still needs
 * its answer, so nobody dispatches. A member whose heartbeat has stopped is skipped.
 */
import { AmpError } from '../../../../protocol/errors.ts';
import { itemsMax, type TeamPlan } from '../../../../protocol/job/messages.ts';
import { runningIntentions } from '../../../../protocol/job/roles.ts';
import { type ReplyTally, tallyReplies } from '../../../../protocol/selection/index.ts';
import { BudgetUsedUp, errorTextOf } from '../../../jobs/job/index.ts';
import { fitsWindow, type Item, listItems } from './attachments.ts';
import { chooseLabel, describeLine } from './choose-label.ts';
import { type Member, postNote, teamOf, think, untilSpace } from './member.ts';
import { describeBackground, userWords } from './prompts.ts';

const workId = 'items';
/** A voter that has not begun by then is skipped. */
const beginMs = 15_000;
/** A member whose LLM fails this often in a row leaves the rest to others. A refusal of one item does not count. */
const failuresMax = 3;
const cutNotice = 'Only its beginning was read, because it exceeds the context window.';

/** Answers the items that need this member's answer, until every item is decided. */
export async function voteOnItems(member: Member, plan: TeamPlan): Promise<void> {
  const { job, self } = member;
  const place = teamOf(member).bids.findIndex(({ agent }) => agent === self);
  const release = job.hold([workId]);
  try {
    const items = (await listItems(member, plan.each!)).slice(0, itemsMax);
    const tallyAll = followItems(member, items);
    const tried = new Set<number>();
    for (let failures = 0; ; ) {
      let index = -1;
      await untilSpace(member, job.signal, () => {
        const tallies = tallyAll();
        index = tallies.findIndex(({ next }, at) => next.includes(place) && !tried.has(at));
        return index >= 0 || tallies.every(({ next }) => next.length === 0);
      });
      if (index < 0) return;
      tried.add(index);
      const { file } = items[index]!;
      const id = {
        index,
        place: [file, index - items.findIndex((one) => one.file === file)] as [number, number],
      };
      const item = await answerItem(member, plan, items[index]!, id).then(
        (reply) => {
          failures = 0;
          return { ...id, ...reply };
        },
        (error: unknown) => {
          if (job.signal.aborted || error instanceof BudgetUsedUp) throw error;
          if (!(error instanceof AmpError && error.facts.isRefused === true)) failures += 1;
          return { ...id, text: errorTextOf(error), isFailed: true };
        },
      );
      await postNote(member, { item });
      if (failures >= failuresMax)
        throw new Error(`its LLM failed on ${failuresMax} items in a row: ${item.text}`);
    }
  } catch (error) {
    if (!job.signal.aborted) await job.giveUp([workId], error);
  } finally {
    release();
  }
}

async function answerItem(
  member: Member,
  { each }: TeamPlan,
  item: Item,
  { index, place }: { readonly index: number; readonly place: readonly number[] },
): Promise<{ readonly text: string; readonly notices?: string[] }> {
  const { job, loop } = member;
  const { options, savedReplies = [] } = teamOf(member);
  const saved = savedReplies.find((one) => one.by === job.agent.name && String(one.place) === String(place));
  if (saved !== undefined) return { text: saved.text };
  const material = options !== undefined && each === 'line' ? describeLine(item.text) : item;
  const blocks = [...(await describeBackground(member)), userWords(member), material];
  const step = `item ${index}`;
  const rule = 'Do this for the one item above. End with your final answer alone on the last line.';
  const text = await (options === undefined
    ? think(member, job.signal, (context) => loop.write({ step, blocks: [...blocks, rule] }, context))
    : chooseLabel(member, step, blocks));
  return (await fitsWindow(member, blocks)) ? { text } : { text, notices: [cutNotice] };
}

/** Returns a function that gives each item's tally. An item is counted again only when its replies have changed. */
export function followItems(member: Member, items: readonly Item[]): () => readonly ReplyTally[] {
  const { job, self } = member;
  const startedAtMs = Date.now();
  const known: { readonly state: string; readonly tally: ReplyTally }[] = [];
  return () => {
    const view = job.space.view();
    const { bids, voting, options, items: notes } = teamOf(member);
    const voters = bids.slice(0, voting!.weights.length).map(({ agent }) => agent);
    const isAt = (did: string) => (one: { agent: string; about: readonly string[] }) =>
      one.agent === did && one.about.includes(workId);
    const running = runningIntentions(view, Date.now());
    const isGone = voters.map(
      (did) =>
        view.gaveUps.some(isAt(did)) ||
        (did !== self && !running.some(isAt(did)) && Date.now() > startedAtMs + beginMs),
    );
    const byItem = Map.groupBy(notes, ({ index }) => index);
    return items.map(({ text }, index) => {
      const replies = voters.map((did) => {
        const note = byItem.get(index)?.find(({ by }) => by === did);
        return note?.isFailed ? null : note?.text;
      });
      const state = replies.map((reply, at) => (reply !== undefined ? '+' : isGone[at] ? '-' : ' ')).join('');
      if (known[index]?.state === state) return known[index].tally;
      for (;;) {
        const tally = tallyReplies(voting!, { text: `${view.goal}\n${text}`, options }, replies);
        const skipped = tally.next.filter((at) => isGone[at]);
        known[index] = { state, tally };
        if (skipped.length === 0) return tally;
        for (const at of skipped) replies[at] = null;
      }
    });
  };
}
