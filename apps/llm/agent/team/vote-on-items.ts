/**
 * A vote on each of many items. Every member reads the results in the space and works out whether an item still needs
 * its answer, so nobody dispatches. A member whose heartbeat has stopped is skipped.
 */
import { AmpError } from '../../../../protocol/errors.ts';
import { itemsMax, type TeamNote, type TeamPlan } from '../../../../protocol/job/messages.ts';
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
/** An interruption loses the replies of this time at most. */
const batchMs = 500;
const batchSizeMax = 200;
const cutNotice = 'Only its beginning was read, because it exceeds the context window.';

/** Answers the items that need this member's answer, until every item is decided. */
export async function voteOnItems(member: Member, plan: TeamPlan): Promise<void> {
  const { job, self } = member;
  const place = teamOf(member).bids.findIndex(({ agent }) => agent === self);
  const release = job.hold([workId]);
  const notes = batchNotes(member);
  try {
    const items = (await listItems(member, plan.each!)).slice(0, itemsMax);
    const tallyAll = followItems(member, items);
    const tried = new Set<number>();
    let wanted: number[] = [];
    for (let failures = 0; ;) {
      if (wanted.length === 0) {
        await notes.flush();
        await untilSpace(member, job.signal, () => {
          const tallies = tallyAll();
          wanted = tallies.flatMap(({ next }, at) => (next.includes(place) && !tried.has(at) ? [at] : []));
          return wanted.length > 0 || tallies.every(({ next }) => next.length === 0);
        });
      }
      const index = wanted.shift();
      if (index === undefined) return;
      tried.add(index);
      const { file } = items[index]!;
      const id = {
        index,
        place: [file, index - items.findIndex((item) => item.file === file)] as [number, number],
      };
      const item = await answerItem(member, plan, items[index]!, id).then(
        (reply) => {
          failures = 0;
          return { ...id, ...reply };
        },
        (error: unknown) => {
          if (job.signal.aborted || error instanceof BudgetUsedUp) throw error;
          const isRefused = error instanceof AmpError && error.facts.isRefused === true;
          if (!isRefused) failures += 1;
          return { ...id, text: errorTextOf(error), isFailed: true };
        },
      );
      await notes.add(item);
      if (failures >= failuresMax) {
        throw new Error(`its LLM failed on ${failuresMax} items in a row: ${item.text}`);
      }
    }
  } catch (error) {
    if (!job.signal.aborted) await notes.flush().then(() => job.giveUp([workId], error));
  } finally {
    release();
  }
}

/** Batches a direct job's replies that arrive within `batchMs` of the last post. A later reply is posted at once. */
function batchNotes(member: Member) {
  let items: NonNullable<TeamNote['items']> = [];
  let postedAtMs = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;
  async function flush(): Promise<void> {
    clearTimeout(timer);
    timer = undefined;
    if (items.length === 0) return;
    const batch = items;
    items = [];
    postedAtMs = Date.now();
    await postNote(member, { items: batch });
  }
  return {
    flush,
    async add(item: NonNullable<TeamNote['item']>): Promise<void> {
      if (member.job.direct === undefined) return postNote(member, { item });
      items.push(item);
      const waitMs = postedAtMs + batchMs - Date.now();
      if (waitMs <= 0 || items.length >= batchSizeMax) return flush();
      timer ??= setTimeout(() => void flush().catch(member.job.onProblem), waitMs);
    },
  };
}

async function answerItem(
  member: Member,
  { each }: TeamPlan,
  item: Item,
  { index, place }: { readonly index: number; readonly place: readonly number[] },
): Promise<{ readonly text: string; readonly notices?: string[] }> {
  const { job, loop } = member;
  const { options, savedReplies = [] } = teamOf(member);
  const saved = savedReplies.find(
    (reply) => reply.by === job.agent.name && String(reply.place) === String(place),
  );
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
    const isAt = (did: string) => (intention: { agent: string; about: readonly string[] }) =>
      intention.agent === did && intention.about.includes(workId);
    const running = runningIntentions(view, Date.now());
    const isGone = voters.map((did) => {
      const hasNeverBegun = () =>
        did !== self && !running.some(isAt(did)) && Date.now() > startedAtMs + beginMs;
      return view.gaveUps.some(isAt(did)) || hasNeverBegun();
    });
    const byItem = Map.groupBy(notes, ({ index }) => index);
    return items.map(({ text }, index) => {
      const replies = voters.map((did) => {
        const note = byItem.get(index)?.find(({ by }) => by === did);
        return note?.isFailed ? null : note?.text;
      });
      const state = replies
        .map((reply, at) => {
          if (reply !== undefined) return '+';
          return isGone[at] ? '-' : ' ';
        })
        .join('');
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
