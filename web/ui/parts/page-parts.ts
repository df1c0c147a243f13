/** The pieces from which the pages about the mesh are built. */

import { type ComponentChildren, h } from 'preact';
import { CopyButton, type IconName, icon } from './icons.ts';
import { div, h1, pageLink, para, pre, small, span, strong, type Tone, tag } from './tags.ts';
import { useVisitState } from './use-visit-state.ts';

interface PageHead {
  /** The page above this one: its path and its title. */
  readonly parent?: readonly [string, string] | false;
  readonly facts?: ComponentChildren;
  readonly tools?: ComponentChildren;
}

export function pageHead(title: string, { parent, facts, tools }: PageHead = {}) {
  return div(
    'page-head',
    div(
      'grow',
      parent && pageLink(parent[0], `← ${parent[1]}`),
      h1('', title),
      facts && div('row quiet', facts),
    ),
    tools && div('row', tools),
  );
}

/** A headline number. With `to`, the whole tile is a link. */
export function figure(name: string, value: ComponentChildren, note?: ComponentChildren, to?: string) {
  const content = [span('figure-name', name), span('big', value), note && small(note)];
  return to === undefined
    ? div('card figure', content)
    : tag('a')({ class: 'card figure', href: `#/${to}` }, content);
}

/** A bar of coloured parts, which together fill it at `total`. */
export function meter(label: string, total: number, parts: readonly (readonly [Tone, number])[]) {
  const drawn = parts.map(([tone, amount]) =>
    span({ class: tone, style: { width: `${(100 * amount) / total}%` } }),
  );
  return div({ class: 'meter', role: 'img', 'aria-label': label }, drawn);
}

export function command(text: string) {
  return div('command', pre('grow', text), h(CopyButton, { text, words: `Copy ${text.split('\n')[0]}` }));
}

export function emptyState(picture: IconName, title: string, text: string, ...more: ComponentChildren[]) {
  return div('empty', icon(picture), strong(title), para('quiet', text), ...more);
}

/** Links that choose among the views of one page. Each tab has its path, its words, and whether it is shown now. */
export function linkTabs(label: string, tabs: readonly (readonly [string, ComponentChildren, boolean])[]) {
  return tag('nav')(
    { class: 'pills', 'aria-label': label },
    tabs.map(([to, words, isCurrent]) => tag('a')({ href: `#/${to}`, 'aria-current': isCurrent }, words)),
  );
}

export function buttonTabs<Name extends string>(
  label: string,
  names: readonly Name[],
  chosen: Name,
  onChoose: (name: Name) => void,
) {
  return div(
    { class: 'pills', role: 'group', 'aria-label': label },
    names.map((name) =>
      tag('button')({ type: 'button', 'aria-pressed': name === chosen, onClick: () => onChoose(name) }, name),
    ),
  );
}

/** Returns a test of texts against what the user has typed, and the search box. */
export function useFilter(label: string) {
  const [typed, setTyped] = useVisitState<string>(label, '');
  const sought = typed.trim().toLowerCase();
  const onInput = ({ currentTarget }: { currentTarget: HTMLInputElement }) => setTyped(currentTarget.value);
  const box = tag('input')({
    type: 'search',
    class: 'filter',
    'aria-label': label,
    placeholder: label,
    value: typed,
    onInput,
  });
  return [(text: string) => text.toLowerCase().includes(sought), box] as const;
}

export const errorText = (text: string) => div('error-text said', text);

const shownCharsMax = 20_000;

/** A text as it is, and any other value as JSON. */
export function valueBlock(label: string, value: unknown) {
  const text = typeof value === 'string' ? value : (JSON.stringify(value, undefined, 2) ?? '');
  return [
    div(
      'command value',
      pre(
        { class: 'grow', tabIndex: 0, role: 'group', 'aria-label': label },
        text.slice(0, shownCharsMax).toWellFormed(),
      ),
      h(CopyButton, { text, words: `Copy the ${label.toLowerCase()}` }),
    ),
    text.length > shownCharsMax && small(`This is its beginning. A copy has all ${text.length} characters.`),
  ];
}
