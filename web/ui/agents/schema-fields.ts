/** Draws the fields of a schema's form. What is typed stays in the browser's tab until the user signs out. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { button, checkable, div, small, span, tag } from '../parts/tags.ts';
import { type Field, splitIds, type Typed } from './schema-form.ts';

type OnType = (name: string, text: string) => void;

export function useTyped(draft: string): readonly [Typed, OnType] {
  const key = `ampmesh-typed ${draft}`;
  const [typed, setTyped] = useState<Typed>(() => JSON.parse(sessionStorage.getItem(key) ?? '{}'));

  function onType(name: string, text: string): void {
    setTyped((earlier) => {
      const next = { ...earlier, [name]: text };
      const stored = JSON.stringify(next);
      // The storage of a tab holds only a few MiB.
      if (stored.length > storedCharsMax) sessionStorage.removeItem(key);
      else sessionStorage.setItem(key, stored);
      return next;
    });
  }
  return [typed, onType];
}

const storedCharsMax = 100_000;
const kindNotes: Partial<Record<Field['kind'], string>> = { lines: 'one on each line', json: 'JSON' };
const toText = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));

export function drawField(field: Field, onType: OnType): ComponentChildren {
  const { name, path, label, kind, blank, schema, fields } = field;
  if (kind === 'group' && blank === 'required' && path.length === 0) {
    return fields.map((inner) => drawField(inner, onType));
  }

  const note = [blank !== 'required' && 'optional', kindNotes[kind]].filter(Boolean).join(', ');
  const title = [label, note && small(` (${note})`)];
  const description = typeof schema.description === 'string' && small(schema.description);

  if (kind === 'group' || kind === 'list' || kind === 'choices') {
    return tag('fieldset')(
      { key: name },
      tag('legend')('', title),
      div('', description),
      drawParts(field, onType),
    );
  }
  return tag('label')(
    { key: name, class: 'field' },
    span('', title),
    description,
    drawControl(field, onType),
  );
}

function drawParts({ name, label, kind, blank, text, options, fields, schema }: Field, onType: OnType) {
  const ids = splitIds(text);
  const toggle = (id: string) =>
    onType(name, (ids.includes(id) ? ids.filter((other) => other !== id) : [...ids, id]).join());
  const drawBox = (words: string, id: string) =>
    checkable(words, { type: 'checkbox', checked: ids.includes(id), onChange: () => toggle(id) });

  if (kind === 'choices') return options.map((option, at) => drawBox(toText(option), String(at)));
  if (kind === 'group') {
    return [
      blank !== 'required' && drawBox(`Include ${label}`, 'on'),
      fields.map((inner) => drawField(inner, onType)),
    ];
  }

  // A new id never meets the texts of a removed item.
  const add = () => toggle(String(Math.max(Date.now(), ...ids.map(Number)) + 1));
  const items = fields.map((item, at) => {
    function remove(): void {
      document.activeElement?.closest('fieldset')?.querySelector<HTMLElement>(':scope > button')?.focus();
      toggle(ids[at]!);
    }
    return div({ key: item.name }, drawField(item, onType), button(`Remove ${item.label}`, remove, 'slight'));
  });
  return [
    items,
    ids.length < Number(schema.maxItems ?? Infinity) && button(`Add to ${label}`, add, 'slight'),
  ];
}

function drawControl({ name, path, kind, blank, text, options, schema }: Field, onType: OnType) {
  const placeholder = toText(schema.default ?? undefined) ?? (schema.format as string | undefined);
  // An empty text or list is a value too, unless the schema forbids it.
  const isWholeInputText = kind === 'text' && path.length === 0;
  const allowsNoLines = kind === 'lines' && !schema.minItems;
  const mayBeEmpty = isWholeInputText || allowsNoLines;
  const common = {
    value: text,
    required: blank === 'required' && !mayBeEmpty,
    onInput: ({ currentTarget }: { currentTarget: HTMLInputElement }) => onType(name, currentTarget.value),
  };

  if (kind === 'choice') {
    const choices = options.map((option, at) => tag('option')({ value: String(at) }, toText(option)));
    return tag('select')(
      common,
      tag('option')({ value: '' }, placeholder ? `Default: ${placeholder}` : 'Choose…'),
      choices,
    );
  }
  if (kind === 'number') {
    // A number that is half typed has no value, so the browser keeps the text.
    const { value: defaultValue, ...rest } = common;
    const step = schema.type === 'integer' ? 1 : 'any';
    return tag('input')({
      ...rest,
      defaultValue,
      placeholder,
      type: 'number',
      step,
      min: schema.minimum,
      max: schema.maximum,
    });
  }

  const lengths = { minLength: schema.minLength, maxLength: schema.maxLength };
  const size = kind === 'text' && path.length > 0 ? { rows: 1, onKeyDown: sendAtEnter } : { rows: 3 };
  return tag('textarea')({
    ...common,
    ...lengths,
    ...size,
    placeholder,
    class: kind === 'json' ? 'code' : '',
  });
}

/** Unlike an input, a text area keeps the line breaks of a pasted text. Shift+Enter adds one. */
function sendAtEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;

  event.preventDefault();
  const form = (event.currentTarget as HTMLTextAreaElement).form!;
  form.requestSubmit(form.querySelector<HTMLButtonElement>('button:not([type])'));
}
