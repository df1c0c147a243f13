/** The Explore page: one search box, time window and choice of machines over logs, documents and all other sources. */
import { type FunctionComponent, h } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { FileScope } from '../../../protocol/sources/index.ts';
import { LinksView } from '../links-view.ts';
import { CopyButton, iconButton } from '../parts/icons.ts';
import { div, failure, folded, h1, loading, para, span, tag } from '../parts/tags.ts';
import { Dialog } from '../parts/widgets.ts';
import { DocumentsPane } from './documents-pane.ts';
import { ChangesPane, EverywherePane } from './found-pane.ts';
import { LivePane } from './live-pane.ts';
import { LogsPane, type PaneProps } from './logs-pane.ts';
import { RecordView } from './record-view.ts';
import { ScopePickers } from './scope-pickers.ts';
import { useSources } from './source-calls.ts';
import { SqlPane } from './sql-pane.ts';
import { goTo, linkTo, noRecord, pinScope, readView, toIso, type View } from './view.ts';

const tabs = new Map([
  [undefined, 'Logs'],
  ['everywhere', 'Everywhere'],
  ['changes', 'Changes'],
  ['sql', 'SQL'],
]);

export function ExplorePage({
  query,
  me,
}: {
  readonly query: URLSearchParams;
  readonly me: string | undefined;
}) {
  const address = readView(query);
  const view = { ...address, ...noRecord };
  const { tab, q, regex } = view;
  const [runCount, setRunCount] = useState(0);
  const key = `${linkTo(view)} ${runCount}`;
  const { scope, error, link } = useMemo(() => pinView(view), [key]);
  const machines = useSources('machines', {});
  const hasRecords = machines.value?.some(({ sources }) => sources.some((source) => source.hasRecords));
  const isSearch = tab === undefined || tab === 'everywhere';

  const field = useRef<HTMLInputElement>(null);
  useEffect(() => void (address.file ?? field.current?.focus()), []);
  useLayoutEffect(() => void (field.current && Object.assign(field.current, { value: q ?? '' })), [q, tab]);

  // A link among the results is replaced with them, which would leave the keyboard nowhere.
  const results = useRef<HTMLElement>(null);
  useEffect(() => {
    if (document.activeElement === document.body) results.current?.focus({ preventScroll: true });
  }, [key]);

  const sqlDraft = useRef<View>({});

  /** Any control also sends what has been typed. An unchanged view is read again. */
  function run(change: View = {}): void {
    const typed = tab === 'sql' ? sqlDraft.current : { q: field.current?.value.trim() ?? q };
    const next = { ...view, ...typed, ...('since' in change && { usual: undefined }), ...change };
    if (linkTo(next) === linkTo(view)) setRunCount(runCount + 1);
    else goTo(next);
  }

  function onSubmit(event: Event): void {
    event.preventDefault();
    run();
  }

  const copyLink = h(CopyButton, {
    text: new URL(linkTo({ ...address, ...link }), location.href).href,
    words: 'Copy a link to this view',
  });
  return div(
    'stack explore',
    div(
      'row',
      h1('', 'Explore'),
      tag('nav')({ class: 'tabs grow', 'aria-label': 'Views' }, hasRecords && drawTabs(view)),
      copyLink,
    ),
    tag('form')(
      { class: 'card controls', role: 'search', onSubmit },
      isSearch &&
        div(
          'search-box',
          tag('input')({
            ref: field,
            name: 'q',
            type: 'search',
            maxLength: 2_000,
            'aria-label': 'Search logs and documents',
            placeholder: 'Text, an id or a question',
          }),
          tag('button')('primary', 'Search'),
        ),
      hasRecords &&
        div(
          'row',
          h(ScopePickers, {
            scope: view,
            onChange: (change) =>
              run({ ...change, ...('since' in change && view.show === 'live' && { show: undefined }) }),
          }),
          tab === undefined && drawSwitches(view, run),
        ),
      drawFilters(view, run),
    ),
    failure(error),
    hasRecords === undefined && loading(machines.error),
    scope && tab === 'sql' && h(SqlPane, { view, scope, runKey: key, draft: sqlDraft, onRun: run }),
    scope &&
      tab !== 'sql' &&
      hasRecords &&
      div({ ref: results, class: 'stack results', tabIndex: -1 }, h(choosePane(view), { key, view, scope })),
    hasRecords === false &&
      !q &&
      para('quiet', 'No logs are shared with you, so this page searches documents.'),
    isSearch &&
      q &&
      !regex &&
      h(DocumentsPane, { key: runCount, view: address, showsWeak: !hasRecords || tab !== undefined }),
    (hasRecords === false || tab === 'everywhere') && [
      h(LinksView, {}),
      div(
        'quiet',
        folded(
          'Your technical id',
          para('said', `Somebody who shares a folder with only you may ask for this: ${me}`),
        ),
      ),
    ],
    address.file &&
      h(
        Dialog,
        { title: address.file, tools: copyLink, onClose: () => goTo(view) },
        h(RecordView, { view: address }),
      ),
  );
}

/** `link` has the times for a colleague, who opens it later. */
function pinView(view: View): { scope?: FileScope; link?: View; error?: string } {
  try {
    const scope = pinScope(view);
    return { scope, link: { since: scope.since, until: scope.until ?? (scope.since && toIso(Date.now())) } };
  } catch (error) {
    return { error: (error as Error).message };
  }
}

function choosePane({ tab, show }: View): FunctionComponent<PaneProps> {
  if (tab === 'everywhere') return EverywherePane;
  if (tab === 'changes') return ChangesPane;
  return show === 'live' ? LivePane : LogsPane;
}

/** A window that nobody has chosen applies to logs, and never cuts a table. */
function drawTabs(view: View) {
  const isUsual = view.usual !== undefined && view.until === undefined;
  return [...tabs].map(([tab, words]) => {
    const usualSince = tab === 'sql' ? undefined : view.usual;
    const since = !isUsual ? view.since : usualSince;
    return tag('a')(
      { href: linkTo({ ...view, tab, since }), 'aria-current': tab === view.tab && 'page' },
      words,
    );
  });
}

function drawSwitches(view: View, run: (change: View) => void) {
  function drawSwitch(words: string, name: keyof View, value: string, more: View = {}) {
    const isOn = view[name] === value;
    const onClick = () => run({ ...more, [name]: isOn ? undefined : value });
    return tag('button')(
      { type: 'button', class: isOn ? 'tool chosen' : 'tool', 'aria-pressed': isOn, onClick },
      words,
    );
  }

  return div(
    'row switches',
    drawSwitch('Errors only', 'only', 'errors'),
    drawSwitch('Regex', 'regex', 'on'),
    drawSwitch('Oldest first', 'order', 'oldest', { show: undefined }),
    drawSwitch('Fold', 'show', 'folded', { order: undefined }),
    drawSwitch('Live', 'show', 'live', { order: undefined, like: undefined }),
  );
}

/** Only the filters that apply in this tab. */
function drawFilters(
  { tab, owner, path, like, label, contains, has = [] }: View,
  run: (change: View) => void,
) {
  const chip = (words: string, without: View) =>
    span(
      'chip',
      span('cut', words),
      iconButton('close', `Remove the filter ${words}`, () => run(without)),
    );

  return div(
    'chips',
    label && chip('Private value: only admitted machines are asked', { label: undefined }),
    owner && chip(`Source: ${owner}`, { owner: undefined }),
    path && (tab === undefined || tab === 'sql') && chip(`File: ${path}`, { path: undefined }),
    contains && tab === 'sql' && chip(contains, { contains: undefined }),
    tab === undefined && [
      like && chip(like, { like: undefined }),
      has.map((text) => chip(text, { has: has.filter((other) => other !== text) })),
    ],
  );
}
