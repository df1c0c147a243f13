/** What a post needs to know of its space. A long history is parsed only once. */
import type { SpaceId } from '../../../protocol/brand.ts';
import { type DigestFacts, GoalTracker } from '../../../protocol/context/index.ts';
import { viewJob } from '../../../protocol/job/job-view.ts';
import { readRecordPart } from '../../../protocol/job/record.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { whyQuarantined } from '../../../protocol/space/moderation.ts';
import type { SpaceEntry } from '../../../protocol/space/space-content.ts';
import { spaceFullMark } from '../../../protocol/space/space-limits.ts';
import type { SpaceService } from './space-service.ts';

interface Summary {
  /** The owners and the policy, which decide what is quarantined. */
  readonly rules: string;
  readonly goal: GoalTracker;
  readCount: number;
  hasJobRecord: boolean;
  hasFullNotice: boolean;
}

/** Most spaces are those of short jobs, whose summaries would only take memory. */
const summarizedMin = 32;
/** By log, so that a summary goes when its space is erased or archived. */
const summaries = new WeakMap<readonly SpaceEntry[], Summary>();

export function summarize({ machine }: SpaceService, space: SpaceId): Readonly<Summary> {
  const log = machine.log(space);
  const record = machine.members(space);
  const rules = JSON.stringify([record?.owners, record?.policy]);
  let summary = summaries.get(log);
  if (summary?.rules !== rules) {
    summary = { rules, goal: new GoalTracker(), readCount: 0, hasJobRecord: false, hasFullNotice: false };
    summaries.set(log, summary);
  }

  for (const { text } of log.slice(summary.readCount)) {
    const entry = JSON.parse(text) as Envelope;
    summary.hasJobRecord ||= readRecordPart(entry) !== undefined;
    summary.hasFullNotice ||= entry.ext?.[spaceFullMark] === true;
    if (whyQuarantined(record, entry) === undefined) summary.goal.add(entry);
  }
  summary.readCount = log.length;
  return summary;
}

/** Returns the goal and the requirements of a space, and its visible entries with these ids. */
export function readContext(
  spaces: SpaceService,
  space: SpaceId,
  ids: readonly string[],
): { readonly view: DigestFacts['view']; readonly referred: readonly Envelope[] } {
  const { machine } = spaces;
  const summary = machine.log(space).length < summarizedMin ? undefined : summarize(spaces, space);
  if (summary === undefined || summary.hasJobRecord) {
    const entries = spaces.envelopes(space);
    const referred = ids.flatMap((id) => entries.find((entry) => entry.id === id) ?? []);
    return { view: viewJob(entries), referred };
  }

  const referred = ids
    .flatMap((id) => machine.entry(space, id) ?? [])
    .map(({ text }) => JSON.parse(text) as Envelope)
    .filter((entry) => whyQuarantined(machine.members(space), entry) === undefined);
  return { view: summary.goal.view, referred };
}
