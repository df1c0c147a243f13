/** One record with its fields and its numbered neighbours. Code is coloured, and a commit is shown as a diff. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type FoundRecord, lacksData } from '../../../protocol/sources/index.ts';
import { colourLines } from '../parts/markdown.ts';
import { button, div, li, loading, para, small, span, tag, ul } from '../parts/tags.ts';
import { drawCoverage } from './draw-coverage.ts';
import { type Field, listFields } from './list-fields.ts';
import { viewLink } from './record-list.ts';
import { useSources } from './source-calls.ts';
import { showMoment } from './time-chart.ts';
import { joinLabel, linkTo, noRecord, type View, viewOfRecord } from './view.ts';

const contextLines = { first: 10, more: 100 } as const;
const diffLooks: Readonly<Record<string, string>> = { '+': 'added', '-': 'removed' };

export function RecordView({ view }: { readonly view: View }) {
  const { machine, source, file = '', place } = view;
  const line = view.line === undefined ? undefined : Number(view.line);
  const [context, setContext] = useState<number>(contextLines.first);
  const { value, error } = useSources('open', { machine, source, file, line, place, context });
  const box = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const own = box.current?.querySelector<HTMLElement>('.own');
    if (own) box.current!.scrollTop = own.offsetTop - box.current!.clientHeight / 2;
  }, [value]);

  if (value === undefined) {
    return [loading(error), error && para('quiet', 'A link opens only what is shared with you.')];
  }
  const { records, coverage } = value;
  const own = records.filter(({ isContext }) => !isContext);
  const [record] = own;
  if (record === undefined) return drawCoverage('This record cannot be read now.', coverage);

  const labelled = { ...view, label: joinLabel(view, coverage) };
  const isCommit = record.place?.startsWith('commit ') === true;
  const code = isCommit
    ? undefined
    : colourLines(records.map(({ text }) => text).join('\n'), file.split('.').at(-1)!);
  const hasNeighbours = own.length < records.length;
  const hasMoved = record.line !== undefined && Math.abs(Number(record.at) - Number(view.at)) >= 1_000;

  const lookOf = ({ text, isContext }: FoundRecord) => {
    if (isCommit) return diffLooks[text[0]!] ?? '';
    return hasNeighbours && !isContext ? 'own' : '';
  };
  const drawLine = (foundRecord: FoundRecord, position: number) =>
    div(
      lookOf(foundRecord),
      foundRecord.line !== undefined &&
        viewLink({ ...view, ...viewOfRecord(foundRecord) }, 'number', foundRecord.line),
      span('', code?.[position] ?? (foundRecord.text || ' ')),
    );
  const text = own.map((foundRecord) => foundRecord.text).join('\n');
  const trace = code ? [] : takeStackTrace(records.slice(records.indexOf(own.at(-1)!) + 1));
  return div(
    'record-view',
    drawFacts(labelled, record),
    hasMoved &&
      para(
        'notice warning',
        'This line has another time than the one that was linked. The log has probably been rotated.',
      ),
    coverage.gaps.some(lacksData) && drawCoverage('', coverage),
    div(
      {
        ref: box,
        class: 'code-block numbered',
        tabIndex: 0,
        role: 'group',
        'aria-label': isCommit ? 'Commit' : 'Lines around it',
      },
      records.map(drawLine),
    ),
    div(
      'row links',
      hasNeighbours &&
        context < contextLines.more &&
        button('More lines', () => setContext(contextLines.more), 'slight'),
      code &&
        viewLink(
          { tab: 'everywhere', q: `${file}:${record.line}`, label: labelled.label },
          '',
          'Find the commit of this line',
        ),
    ),
    ul(
      { class: 'values', 'aria-label': 'Fields' },
      listFields([text, ...trace].join('\n')).map((field) => drawField(labelled, field, text)),
    ),
  );
}

/** The indented lines that continue a log line. A heading without a time may precede them. */
function takeStackTrace(following: readonly FoundRecord[]): string[] {
  const lines = following.map(({ text }) => text);
  const end = lines.findIndex((line, at) => /^\S/.test(line) && (at > 0 || /\d:\d\d/.test(line)));
  return lines.slice(0, end < 0 ? undefined : end).filter((line) => /^\s/.test(line));
}

const withFilter = (view: View, change: View): View => ({
  ...view,
  ...noRecord,
  ...(view.tab && { q: undefined }),
  tab: undefined,
  ...change,
});

function drawFacts(view: View, { machine, source, file, line, place, at }: FoundRecord) {
  const facts = {
    Machine: viewLink(withFilter(view, { on: machine }), '', machine),
    Source: source,
    File: line === undefined ? file : viewLink(withFilter(view, { path: file }), '', file),
    Place: place,
    Time: at !== undefined && `${showMoment(at)} UTC`,
  };
  return div(
    'facts',
    Object.entries(facts).map(([name, value]) => value && span('', small(name), ' ', value)),
  );
}

function drawField(view: View, { name, value, filter }: Field, text: string) {
  const link = (words: string, label: string, to: View) =>
    tag('a')({ href: linkTo(to), 'aria-label': label }, words);
  const has = [...new Set([...(view.has ?? []), filter])];
  return li(
    '',
    span('quiet cut', name || 'text'),
    span('code', value),
    span('', text.includes(filter) && link('Filter', `Filter by ${value}`, withFilter(view, { has }))),
    link('Look up', `Look up ${value} everywhere`, { tab: 'everywhere', q: value, label: view.label }),
  );
}
