/** What all kinds of source have for a value or for words, and what changed in a window. */
import { h } from 'preact';
import type { FoundRecord, FoundRecords } from '../../../protocol/sources/index.ts';
import { counted } from '../parts/format.ts';
import type { Loaded } from '../parts/node-data.ts';
import { div, loading, para, tag } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import { drawCoverage } from './draw-coverage.ts';
import type { PaneProps } from './logs-pane.ts';
import { drawRecords } from './record-list.ts';
import { useSources } from './source-calls.ts';
import type { View } from './view.ts';

const groupTitles = ['Commits', 'Code, rows and files', 'Log lines'] as const;
const oneValue = /^\S{2,200}$/;

export function EverywherePane({ view, scope: { path: _, ...scope } }: PaneProps) {
  const { q = '' } = view;
  const isValue = oneValue.test(q);
  const exact = useSources('lookup', isValue ? { ...scope, identifiers: [q] } : undefined);
  const similar = useSources('match', q !== '' && !isValue ? { ...scope, text: q } : undefined);
  if (q === '') {
    return div(
      'card quiet',
      'Enter an id, a version, a function’s name or a few words. Logs, code, commits and databases are searched.',
    );
  }
  return drawFound(
    view,
    isValue ? exact : similar,
    'Each source sends a sample. Logs and SQL have exact counts.',
  );
}

export function ChangesPane({ view, scope: { path: _, since, ...scope } }: PaneProps) {
  const found = useSources('changes', since === undefined ? undefined : { ...scope, since });
  if (since === undefined) {
    return div('card quiet', 'Choose a time window to see what is different from the time before it.');
  }
  return drawFound(
    view,
    found,
    'What is different from the time before the window. The order is by surprise, not by cause.',
  );
}

function drawFound(view: View, { value, error }: Loaded<FoundRecords>, explanation: string) {
  if (value === undefined) return div('card', loading(error));

  const groups = Map.groupBy(value.records, titleOf);
  return [
    div(
      'card',
      drawCoverage(`${counted(value.records.length, 'record')}.`, value.coverage),
      para('quiet', explanation),
    ),
    value.records.map(
      (record) => record.place === undefined && !record.isLog && h(LastCommit, { view, record }),
    ),
    groupTitles.map((title) => groups.has(title) && h(Group, { view, title, records: groups.get(title)! })),
  ];
}

/** The commit that a line of code names. Only that line's source is asked, because the hash may be private. */
function LastCommit({ view, record }: { readonly view: View; readonly record: FoundRecord }) {
  const hash = /\nlast changed in commit (\w+)/.exec(record.text)?.[1];
  const { value, error } = useSources(
    'lookup',
    hash === undefined ? undefined : { on: record.machine, owner: record.source, identifiers: [hash] },
  );
  if (hash === undefined) return undefined;
  if (value === undefined) return div('card', loading(error));

  const records = value.records.filter(({ place }) => place?.startsWith(`commit ${hash}`));
  if (records.length === 0) return div('card', drawCoverage(`Commit ${hash} was not read.`, value.coverage));
  return h(Group, { view, title: `Last change to ${record.file}:${record.line}`, records });
}

function titleOf({ place, isLog }: FoundRecord): (typeof groupTitles)[number] {
  if (place?.startsWith('commit ')) return 'Commits';
  return isLog ? 'Log lines' : 'Code, rows and files';
}

function Group({
  view,
  title,
  records,
}: {
  readonly view: View;
  readonly title: string;
  readonly records: readonly FoundRecord[];
}) {
  const [shown, more] = useFirst(records, 20);
  return tag('section')(
    { class: 'card flush', 'aria-label': title },
    tag('h2')('', title),
    drawRecords(view, shown, title),
    more && para('', more),
  );
}
