/** Saves the voters' replies while a job runs, and gives it those of earlier jobs. */
import type { AskInit } from '../../client.ts';
import { describeVotes, type LabelledItem } from '../../protocol/job/labels.ts';
import { tallyReplies } from '../../protocol/selection/index.ts';
import type { Unit } from './list-units.ts';
import type { ProgressFile } from './progress-file.ts';

/** The saved replies travel in one message. Those beyond this are asked for again. */
const savedCharsMax = 200_000;

/** Returns the options for the job of these units. It adds a line to `decided` as soon as its vote is over. */
export function watchReplies(
  units: readonly Unit[],
  file: Pick<ProgressFile, 'listReplies' | 'saveReply'> | undefined,
  decided: Map<Unit, LabelledItem[]>,
): Pick<AskInit, 'savedReplies' | 'onLog'> {
  // A job has either one file with a line for each unit, or a file for each.
  const areLines = units.every((unit) => 'text' in unit);
  let chars = 0;
  const savedReplies = units
    .flatMap((unit, at) =>
      (file?.listReplies(unit) ?? []).map(({ part, by, text }) => ({
        place: (areLines ? [0, at] : [at, part]) as [number, number],
        by,
        text,
      })),
    )
    .filter(({ text }) => {
      chars += text.length;
      return chars <= savedCharsMax;
    });
  const seen = new Set<string>();
  return {
    savedReplies,
    onLog(space) {
      space.onChange(() => {
        const { team, goal } = space.view();
        if (team?.voting === undefined) return;
        const { items, bids, voting, options } = team;
        for (const { index, place, by: did, text, isFailed, notices } of items) {
          if (place === undefined || isFailed || notices || seen.has(`${index} ${did}`)) continue;
          seen.add(`${index} ${did}`);
          const unit = units[place[areLines ? 1 : 0]];
          const by = bids.find(({ agent }) => agent === did)?.name;
          if (unit === undefined || by === undefined) continue;
          file?.saveReply(unit, { part: areLines ? 0 : place[1], by, text });
          if (!('text' in unit)) continue;
          const notes = items.filter((note) => note.index === index);
          const replies = voting.weights.map((_, at) => {
            const note = notes.find((note) => note.by === bids[at]?.agent);
            return note?.isFailed ? null : note?.text;
          });
          const tally = tallyReplies(voting, { text: `${goal}\n${unit.text}`, options }, replies);
          const votes = describeVotes(tally, bids, notes);
          if (tally.next.length === 0 && votes.result !== null && votes.problem === undefined) {
            decided.set(unit, [{ item: unit.place, file: 0, text: unit.text, ...votes }]);
          }
        }
      });
    },
  };
}
