/** The time picker and the choice of machines, for the Explore page and the chat. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import { foldNames, parseSelector } from '../../../protocol/machines/index.ts';
import type { SourceScope } from '../../../protocol/sources/index.ts';
import { counted } from '../parts/format.ts';
import { Menu } from '../parts/menu.ts';
import { button, checkable, div, failure, labelled, loading, small } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import { useSources } from './source-calls.ts';

type Scope = Omit<SourceScope, 'owner'>;

interface PickerProps {
  readonly scope: Scope;
  onChange(change: Scope): void;
}

const presets = new Map([
  ['15m', 'Last 15 minutes'],
  ['1h', 'Last hour'],
  ['6h', 'Last 6 hours'],
  ['24h', 'Last 24 hours'],
  ['7d', 'Last 7 days'],
  [undefined, 'Any time'],
]);
const labelsShownMax = 12;

/** The value of a `datetime-local` field, for a time in UTC. */
const toField = (time = '') => /^(\d{4}-\d\d-\d\dT[\d:]+)(?:\.\d+)?Z$/.exec(time)?.[1] ?? '';

export function describeTimes({ since, until }: Scope): string {
  if (until === undefined && presets.has(since)) return presets.get(since)!;
  const [first, last] = [since, until].map((time) => toField(time).replace('T', ' ') || time);
  const zone = toField(since) || toField(until) ? ' UTC' : '';
  if (first === undefined || last === undefined) {
    return `${first ? 'Since' : 'Until'} ${first ?? last}${zone}`;
  }
  return `${first} to ${last.replace(first.slice(0, 11), '')}${zone}`;
}

export function ScopePickers({ scope, onChange }: PickerProps) {
  const within = (Panel: typeof TimePanel) => (close: () => void) =>
    h(Panel, {
      scope,
      onChange(change) {
        close();
        onChange(change);
      },
    });

  return [
    h(Menu, {
      picture: 'clock',
      words: describeTimes(scope),
      label: 'Time window',
      isChosen: (scope.since ?? scope.until) !== undefined,
      draw: within(TimePanel),
    }),
    h(Menu, {
      picture: 'machine',
      words: scope.on ?? 'All machines',
      label: 'Machines to ask',
      isChosen: scope.on !== undefined,
      draw: within(MachinePanel),
    }),
  ];
}

/** The pickers stand inside other forms, which Enter must not send. */
const onEnter = (apply: () => void) => (event: KeyboardEvent) => {
  if (event.key !== 'Enter' || !(event.target instanceof HTMLInputElement)) return;
  event.preventDefault();
  apply();
};
const readInput = ({ target }: Event) => (target as HTMLInputElement).value;

function TimePanel({ scope, onChange }: PickerProps) {
  const [since, setSince] = useState(toField(scope.since));
  const [until, setUntil] = useState(toField(scope.until));
  const isReversed = until !== '' && since >= until;
  function apply(): void {
    if (!isReversed) {
      onChange({ since: since ? `${since}Z` : undefined, until: until ? `${until}Z` : undefined });
    }
  }

  const field = (label: string, value: string, set: (value: string) => void) =>
    labelled(label, {
      type: 'datetime-local',
      step: 1,
      value,
      onInput: (event: Event) => set(readInput(event)),
    });
  return div(
    { onKeyDown: onEnter(apply) },
    div(
      'presets',
      [...presets].map(([value, words]) =>
        button(words, () => onChange({ since: value, until: undefined }), 'slight'),
      ),
    ),
    field('From (UTC)', since, setSince),
    field('To (UTC)', until, setUntil),
    isReversed && failure('The end must be after the start.'),
    button('Apply', apply, 'primary'),
  );
}

function MachinePanel({ scope, onChange }: PickerProps) {
  const { value: machines, error } = useSources('machines', {});
  const [text, setText] = useState(scope.on ?? '');
  const [shown, more] = useFirst(machines ?? [], 30);
  const chosen = machines?.filter(parseSelector(text).matches).map(({ name }) => name) ?? [];
  const labels = [...new Set(machines?.flatMap((machine) => machine.labels))].sort().slice(0, labelsShownMax);

  const apply = () => onChange({ on: text.trim() || undefined });
  const toggle = (name: string) =>
    setText(
      foldNames(
        chosen.includes(name) ? chosen.filter((other) => other !== name) : [...chosen, name],
        Infinity,
      ),
    );
  return div(
    { onKeyDown: onEnter(apply) },
    labelled('Names, patterns or labels', {
      value: text,
      placeholder: 'web*, role=db',
      onInput: (event: Event) => setText(readInput(event)),
    }),
    div(
      'row',
      labels.map((label) => button(label, () => onChange({ on: label }), 'slight')),
    ),
    machines === undefined && loading(error),
    div(
      'choices',
      shown.map(({ name }) =>
        checkable(name, { type: 'checkbox', checked: chosen.includes(name), onChange: () => toggle(name) }),
      ),
      more,
    ),
    div(
      'row',
      button('Apply', apply, 'primary'),
      button('Use all', () => onChange({ on: undefined }), 'slight'),
      text !== '' && small(counted(chosen.length, 'machine')),
    ),
  );
}
