/** Records as rows that open them, and amounts as bars. */
import type { ComponentChildren } from 'preact';
import { isErrorLine } from '../../../protocol/sources/failures.ts';
import type { FoundRecord } from '../../../protocol/sources/index.ts';
import { shortly } from '../parts/format.ts';
import { div, li, span, tag, ul } from '../parts/tags.ts';
import { showMoment } from './time-chart.ts';
import { linkTo, type View, viewOfRecord } from './view.ts';

const shownCharsMax = 600;

/** A row shows the time in a column of its own. */
export const withoutTime = (text: string) =>
  text.replace(/^\d{4}-\d\d-\d\d[T ][\d:.,]+(?:Z|[+-][\d:]+)? +/, '');

export const viewLink = (view: View, look: string, ...children: ComponentChildren[]) =>
  tag('a')({ href: linkTo(view), class: look || undefined }, ...children);

export function drawRecords(view: View, records: readonly FoundRecord[], label = 'Records') {
  return ul(
    { class: 'records', 'aria-label': label },
    records.map((record) => {
      const { machine, source, file, line, place, at, text, change } = record;
      const lineLabel = line ? `line ${line}` : '';
      const cells = [
        span('when', at === undefined ? lineLabel : showMoment(at)),
        span(
          { class: 'where cut', title: `${source}: ${file}` },
          machine,
          span('quiet', ` ${file ?? source}`),
        ),
        span(
          'what',
          change && div('change', change),
          markText(
            shortly(at === undefined ? text : withoutTime(text), shownCharsMax),
            view.regex ? '' : view.q,
          ),
        ),
      ];
      const look = isErrorLine(text) ? 'record failure' : 'record';
      const canOpen = file !== undefined && (line ?? place) !== undefined;
      return li('', canOpen ? viewLink({ ...view, ...viewOfRecord(record) }, look, cells) : div(look, cells));
    }),
  );
}

function markText(text: string, wanted = ''): ComponentChildren {
  const start = wanted === '' ? -1 : text.toLowerCase().indexOf(wanted.toLowerCase());
  if (start < 0) return text;
  const end = start + wanted.length;
  return [text.slice(0, start), tag('mark')('', text.slice(start, end)), text.slice(end)];
}

export function drawBars(
  label: string,
  bars: readonly { readonly name: ComponentChildren; readonly amount: number }[],
) {
  const largest = Math.max(Number.MIN_VALUE, ...bars.map(({ amount }) => Math.abs(amount)));
  return ul(
    { class: 'bars', 'aria-label': label },
    bars.map(({ name, amount }) =>
      li(
        { style: { '--share': `${(100 * Math.abs(amount)) / largest}%` } },
        span('cut', name),
        span('', amount.toLocaleString('en')),
      ),
    ),
  );
}
