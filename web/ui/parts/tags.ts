/** Elements in short: `div('row', …)` has a class, `div({ id }, …)` any attributes. Their children are always text or elements. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { printable } from '../../../protocol/formatting/printable.ts';

/** Characters that hide or turn text around are made visible, as on the command line. */
const visible = (child: ComponentChildren): ComponentChildren => {
  if (typeof child === 'string') return printable(child);
  return Array.isArray(child) ? child.map(visible) : child;
};

export const tag =
  (name: string) =>
  (props: string | Record<string, unknown>, ...children: ComponentChildren[]): VNode<object> =>
    h<object>(
      name,
      typeof props === 'string' ? { class: props || undefined } : props,
      ...children.map(visible),
    );

export const div = tag('div');
export const span = tag('span');
export const para = tag('p');
export const li = tag('li');
export const ul = tag('ul');
export const h1 = tag('h1');
export const h3 = tag('h3');
export const pre = tag('pre');
export const small = (...children: ComponentChildren[]) => tag('small')('', ...children);
export const strong = (...children: ComponentChildren[]) => tag('b')('', ...children);
export const pageLink = (to: string, ...children: ComponentChildren[]) =>
  tag('a')({ href: `#/${to}` }, ...children);
export const button = (words: string, onClick: () => void, look = '') =>
  tag('button')({ type: 'button', class: look, onClick }, words);

export type Tone = 'good' | 'warning' | 'fault' | 'busy' | 'plain';
export const badge = (tone: Tone, words: string) => span(`badge ${tone}`, words);

export const tonedCard = (tone: Tone, title: string, ...children: ComponentChildren[]) =>
  tag('section')({ class: `card ${tone}`, 'aria-label': title }, tag('h2')('', title), ...children);
export const card = (title: string, ...children: ComponentChildren[]) =>
  tonedCard('plain', title, ...children);

export const folded = (summary: string, ...children: ComponentChildren[]) =>
  tag('details')('', tag('summary')('', summary), ...children);

/** A labelled input. With `rows` it is a text area. */
export const labelled = (label: string, props: Record<string, unknown>) =>
  tag('label')('grow', small(label), tag('rows' in props ? 'textarea' : 'input')(props));

export const checkable = (label: string, props: Record<string, unknown>) =>
  tag('label')('', tag('input')(props), ' ', label);

/** On a phone each row becomes a block with its columns' names. */
export function rowsTable(names: readonly string[], rows: readonly (readonly ComponentChildren[])[]) {
  const cells = (row: readonly ComponentChildren[]) =>
    row.map((cell, at) => tag('td')({ 'data-name': names[at] }, cell));
  return tag('table')(
    'rows',
    tag('thead')(
      '',
      tag('tr')(
        '',
        names.map((name) => tag('th')('', name)),
      ),
    ),
    tag('tbody')(
      '',
      rows.map((row) => tag('tr')('', cells(row))),
    ),
  );
}

export const failure = (error: string | undefined) =>
  error !== undefined && para({ class: 'failed', role: 'alert' }, error);
export const loading = (error: string | undefined) => failure(error) || para('quiet', 'Loading…');
