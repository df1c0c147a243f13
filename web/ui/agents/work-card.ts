/** An agent's latest calls, parts, tasks and ballots on all machines. */
import { isFailed } from '../../../protocol/work/work-history.ts';
import type { AgentWork, ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { durationText, momentText, numberText } from '../parts/format.ts';
import type { Loaded } from '../parts/node-data.ts';
import { errorText, linkTabs } from '../parts/page-parts.ts';
import { badge, card, div, failure, li, loading, pageLink, para, small, span, ul } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';

type Entry = AgentWork['entries'][number];

interface WorkProps {
  readonly now: ShownNow;
  readonly work: Loaded<AgentWork>;
  /** Shows only the failures of this skill, or of all skills if it is empty. */
  readonly skill: string | null;
  /** The path of the agent's page. */
  readonly place: string;
}

const withoutText =
  'Its text is not available here. A node keeps it only in memory, and does not pass on one that may be private.';

export function WorkCard({ now, work: { value, error }, skill, place }: WorkProps) {
  const allEntries = value?.entries ?? [];
  const failures = allEntries.filter((entry) => isFailed(entry) && (!skill || entry.skill === skill));
  const listed = skill === null ? allEntries : failures;
  const [shown, more] = useFirst(foldRepeats(listed), 6);
  const seesAll = now.me.may.includes('operate');
  const totalCount = (value?.counts ?? [])
    .filter((count) => !skill || count.skill === skill)
    .reduce((sum, { done, failed }) => sum + failed + (skill === null ? done : 0), 0);

  return card(
    'Recent work',
    allEntries.some(isFailed) &&
      linkTabs('Work to show', [
        [place, 'All', skill === null],
        [
          `${place}?failed=${encodeURIComponent(skill ?? '')}`,
          skill ? `Failures of ${skill}` : 'Failures',
          skill !== null,
        ],
      ]),
    value === undefined ? loading(error) : failure(error),
    !seesAll && para('quiet', 'You see only your own calls.'),
    seesAll &&
      listed.length < totalCount &&
      para(
        'quiet',
        `This list has ${listed.length} of ${numberText(totalCount)}. The older ones are only counted.`,
      ),
    value &&
      shown.length === 0 &&
      para('quiet', allEntries.length > 0 ? 'No failures.' : 'No work in the last seven days.'),
    ul('list work', shown.map(drawEntries)),
    more,
    value?.gaps.map((gap) => para('notice warning', gap)),
  );
}

/** Calls that follow each other with the same outcome share a row. */
function foldRepeats(entries: readonly Entry[]): Entry[][] {
  const keyOf = ({ kind, skill, topic, callerName, machine, errorName, error }: Entry) =>
    JSON.stringify([kind, skill, topic, callerName, machine, errorName, error]);
  const groups: Entry[][] = [];
  for (const entry of entries) {
    const last = groups.at(-1);
    if (last !== undefined && entry.kind === 'call' && keyOf(last[0]!) === keyOf(entry)) last.push(entry);
    else groups.push([entry]);
  }
  return groups;
}

function drawEntries(repeats: readonly Entry[]) {
  const entry = repeats[0]!;
  const { kind, skill, text, topic, atMs, tookMs, callerName, machine, errorName, error } = entry;
  const facts = [
    callerName && `for ${callerName}`,
    `on ${machine}`,
    tookMs !== undefined && durationText(tookMs),
  ];
  const what = repeats.length > 1 ? `${repeats.length} calls` : kind;
  const to = topic && `${kind === 'durable call' ? 'runs' : 'timeline'}/${encodeURIComponent(topic)}`;

  return li(
    '',
    div(
      'row',
      isFailed(entry) ? badge('fault', 'Failed') : badge('good', 'Done'),
      span(
        'grow',
        to ? pageLink(to, what) : what,
        kind !== 'ballot' && kind !== 'task' && [' ', span('skill', skill)],
        text && ` ${text}`,
      ),
      small(momentText(atMs)),
    ),
    small(facts.filter(Boolean).join(' · ')),
    errorName && errorName !== 'Error' && !error && errorText(errorName),
    error && errorText(error),
    (errorName ? !error : kind === 'ballot' && !text) && div('', small(withoutText)),
  );
}
