/** The SQL tab: a whole statement or two queries, the result, and the catalogue with examples. */
import { h } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { describeSources } from '../../../apps/sources/client/index.ts';
import { quoteName, type SourceQuery } from '../../../protocol/sources/index.ts';
import { button, card, checkable, div, failure, folded, loading, para, small } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import { drawCoverage } from './draw-coverage.ts';
import type { PaneProps } from './logs-pane.ts';
import { viewLink } from './record-list.ts';
import { useSources } from './source-calls.ts';
import type { EditorInit, openEditor } from './sql-editor.page.ts';
import { listExamples, listTables } from './sql-examples.ts';
import { SqlResult } from './sql-result.ts';
import type { View } from './view.ts';

interface SqlProps extends PaneProps {
  /** A key that changes with each run. */
  readonly runKey: string;
  /** Gets what has been typed, because every control of the page runs that. */
  readonly draft: { current: View };
  onRun(change: View): void;
}

const asWhole: View = { whole: '1', merge: undefined };

export function SqlPane({ view, scope, runKey, draft, onRun }: SqlProps) {
  const { on, owner, path, sql, merge, contains } = view;
  const catalogue = useSources('catalogue', { on, owner, path });
  const tables = catalogue.value ? listTables(catalogue.value) : [];
  const [shownTables, moreTables] = useFirst(tables, 30);
  // A link without `whole` runs at each source.
  const isViewWhole = view.whole !== undefined || (sql ?? merge) === undefined;
  const [isWhole, setWhole] = useState(isViewWhole);
  useEffect(() => setWhole(isViewWhole), [isViewWhole, sql]);
  Object.assign(draft.current, isWhole ? asWhole : { whole: undefined });
  const run = () => onRun({});

  const editor = (field: 'sql' | 'merge', label: string) =>
    h(Editor, {
      label,
      text: view[field] ?? '',
      readSchema: () => Object.fromEntries(tables.map(({ name, columns }) => [name, columns])),
      onChange: (text) => Object.assign(draft.current, { [field]: text }),
      onRun: run,
    });

  return div(
    'split sql',
    div(
      'stack',
      div(
        'card',
        editor('sql', 'SQL'),
        !isWhole && editor('merge', 'Merge over the table parts (optional)'),
        div(
          'row',
          button('Run', run, 'primary'),
          small('or Ctrl+Enter'),
          checkable('Run separately at each source', {
            type: 'checkbox',
            checked: !isWhole,
            onChange: () => setWhole(!isWhole),
          }),
        ),
      ),
      sql &&
        h(SqlResult, {
          key: runKey,
          view,
          query: { ...scope, sql: readQueries(sql), whole: isViewWhole, merge, contains },
        }),
    ),
    div(
      'stack',
      tables.length > 0 &&
        card(
          'Examples',
          listExamples(tables).map(({ title, ...query }) =>
            div('example', viewLink({ ...view, ...asWhole, ...query }, '', title)),
          ),
        ),
      card(
        'Tables',
        catalogue.value === undefined
          ? loading(catalogue.error)
          : !sql && drawCoverage('', catalogue.value.coverage),
        shownTables.map(({ name, columns, sources }) =>
          folded(
            name,
            para('code', columns.join(', ')),
            para('', small(describeSources(sources))),
            para(
              '',
              viewLink(
                {
                  ...view,
                  sql: `SELECT * FROM ${quoteName(name)} LIMIT 20`,
                  whole: undefined,
                  merge: undefined,
                },
                '',
                'Show some rows',
              ),
            ),
          ),
        ),
        moreTables,
      ),
    ),
  );
}

/** The named queries of a join are a JSON object. Anything else is SQL, whose errors the sources explain. */
function readQueries(text: string): SourceQuery['sql'] {
  try {
    return text.trimStart().startsWith('{') ? JSON.parse(text) : text;
  } catch {
    return text;
  }
}

function Editor(props: EditorInit) {
  const ref = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  const hadFocus = useRef(false);
  const [error, setError] = useState<string>();
  latest.current = props;

  useEffect(() => {
    const box = ref.current!;
    props.onChange(props.text);
    const opened = import(new URL('page/editor.js', document.baseURI).href).then(
      (script: { openEditor: typeof openEditor }) => {
        const close = script.openEditor(box, {
          ...props,
          readSchema: () => latest.current.readSchema(),
          onRun: () => latest.current.onRun(),
        });
        if (hadFocus.current) box.querySelector<HTMLElement>('[contenteditable]')?.focus();
        return close;
      },
      () => setError('The editor could not be loaded. Reload the page.'),
    );
    return () => {
      hadFocus.current = box.contains(document.activeElement);
      void opened.then((close) => close?.());
    };
  }, [props.text]);
  return [small(props.label), div({ ref, class: 'editor' }), failure(error)];
}
