/** The records of a job in the order of their times, and how far its sources were asked. */
import { describeChecked } from '../../../apps/jobs/answer/index.ts';
import { shortly } from '../parts/format.ts';
import { div, li, small, strong, ul } from '../parts/tags.ts';
import { drawNode } from './graph-node.ts';
import type { JobMoment } from './job-snapshot.ts';

export function drawRecordTimeline({ view }: JobMoment) {
  const timed = (view.team?.facts ?? []).filter(({ at }) => at !== undefined).sort((a, b) => a.at! - b.at!);
  const items = timed.map(({ at, by, text }) =>
    li(
      '',
      drawNode('plain', [strong(new Date(at!).toLocaleString()), small(by)], div('', shortly(text, 160))),
    ),
  );
  return items.length > 1 && ul('branch', items);
}

export function drawChecked({ view }: JobMoment) {
  const lines = describeChecked(view.team?.checked);
  return lines.length > 0 && lines.map((line) => div('', small(line)));
}
