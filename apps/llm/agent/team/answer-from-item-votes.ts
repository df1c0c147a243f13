/** The lead's part in a vote on many items: it waits until every item is decided, and writes the table. */
import {
  describeVotes,
  type LabelledItem,
  labelsFile,
  listLabelRows,
  resultsFile,
  writeLabels,
} from '../../../../protocol/job/labels.ts';
import { itemsMax, type TeamPlan } from '../../../../protocol/job/messages.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { listItems } from './attachments.ts';
import { gap } from './finish-answer.ts';
import { type Member, teamOf, untilSpace } from './member.ts';
import { followItems } from './vote-on-items.ts';
import type { Draft } from './write-answer.ts';

/** The doubtful items that the answer's text lists. */
const shownMax = 10;

export async function answerFromItemVotes(
  member: Member,
  plan: TeamPlan,
  signal: AbortSignal,
): Promise<Draft> {
  const { job } = member;
  const allItems = await listItems(member, plan.each!);
  const tallyAll = followItems(member, allItems.slice(0, itemsMax));
  await untilSpace(member, signal, () => tallyAll().every(({ next }) => next.length === 0));
  const { bids, options, items: notes } = teamOf(member);
  const tallies = tallyAll();
  const byItem = Map.groupBy(notes, ({ index }) => index);
  const labelled = allItems.map(
    ({ label: item, text, file }, at): LabelledItem => ({
      item,
      file,
      text,
      ...describeVotes(tallies[at], bids, byItem.get(at)),
    }),
  );
  const { goal, gaveUps } = job.space.view();
  const put = (name: string, type: string, text: string) =>
    job.agent.blobs.put(name, type, new TextEncoder().encode(text));
  const rows = listLabelRows(labelled, { text: goal, options });
  // A node's files are never erased, so a private job makes none.
  const files = isPrivateJob(job.space.view())
    ? []
    : [
        await put(labelsFile, 'text/csv', writeLabels(rows)),
        await put(
          resultsFile,
          'application/jsonl',
          labelled.map((item) => `${JSON.stringify(item)}\n`).join(''),
        ),
      ];
  const left = labelled.filter(({ result }) => result === null).map(({ item }) => item);
  const cut = labelled.filter(({ result, problem }) => result !== null && problem !== undefined);
  const failure =
    notes.findLast(({ isFailed }) => isFailed)?.text ?? gaveUps.at(-1)?.reason ?? 'no voter answered';
  const reason = allItems.length > itemsMax ? `one job has at most ${itemsMax} items` : failure;
  const shown = rows.slice(1, files.length === 0 ? undefined : 1 + shownMax);
  const list = shown.map(
    ([item, , label, confidence]) => `- ${item}: ${label || '?'}${confidence && ` (${confidence})`}`,
  );
  const rest = allItems.length - shown.length;
  return {
    text: [
      `${allItems.length - left.length} of ${allItems.length} items are labelled. The most doubtful come first.`,
      '',
      ...list,
      ...(rest > 0 ? ['', `The other ${rest} are in ${labelsFile}.`] : []),
    ].join('\n'),
    sources: [],
    gaps: [
      ...(left.length === 0
        ? []
        : [gap(`${left.length} of ${allItems.length} items: ${left.join('; ')}`, reason)]),
      ...(cut.length === 0
        ? []
        : [gap(`All of ${cut.map(({ item }) => item).join('; ')}`, cut[0]!.problem!)]),
    ],
    limits: gaveUps.map(
      ({ agent, reason: why }) => `${bids.find((bid) => bid.agent === agent)?.name} stopped voting: ${why}`,
    ),
    files,
  };
}
