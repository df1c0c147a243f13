/** The selector `on`: names, patterns, ranges, labels and clusters. `,` unites, `&` intersects and `!` excludes. */
import { AmpError } from '../errors.ts';
import { oneLine } from '../models/fence.ts';
import { foldNames } from './fold-names.ts';
import type { Machine } from './machine.ts';

type Named = Pick<Machine, 'name' | 'labels'> & { readonly node?: string };

export const selectorCharsMax = 1_000;
const shownMax = 32;
const commaOutsideRange = /,(?![^[]*\])/;
const rangeForm = /^([^[]*)\[([\d,-]+)\]([^[]*)$/;

/** Never throws. A word that is malformed matches nothing. */
export function parseSelector(selector: string) {
  const terms = selector.split(commaOutsideRange).map((term) => term.split('&').map((word) => word.trim()));
  const isExclusion = (term: readonly string[]) => term.every((word) => word.startsWith('!'));
  const exclusions = terms.filter(isExclusion);
  const choices = terms.filter((term) => !isExclusion(term));

  function matches(machine: Named): boolean {
    const fits = (term: readonly string[]) =>
      term.every((word) =>
        word.startsWith('!') ? !hasWord(machine, word.slice(1)) : hasWord(machine, word),
      );
    return (choices.length === 0 || choices.some(fits)) && exclusions.every(fits);
  }
  return { matches, words: terms.flat().map((word) => word.replace(/^!/, '')) };
}

/** @throws AmpError AMP-1502 if the selector or one of its words matches nothing, because that is usually a typing error */
export function selectMachines<One extends Named>(
  all: readonly One[],
  selector: string,
  kind = 'machine that shares with you',
): One[] {
  const { matches, words } = parseSelector(selector);
  const unknown = words.find((word) => !all.some((machine) => hasWord(machine, word)));
  const chosen = all.filter(matches);
  if (unknown === undefined && chosen.length > 0) return chosen;

  const names = foldNames(
    all.map(({ name }) => name),
    shownMax,
  );
  const labels = [...new Set(all.flatMap((machine) => machine.labels))].sort().slice(0, shownMax);
  throw new AmpError(
    'AMP-1502',
    `No ${kind} matches "${oneLine(unknown ?? selector, 200)}". There are: ${names || 'none'}.`,
    {},
    undefined,
    labels.length === 0
      ? 'Give names, or a pattern such as "web*".'
      : `Their labels are: ${labels.join(', ')}.`,
  );
}

function hasWord({ name, labels, node }: Named, word: string): boolean {
  const pattern = word.toLowerCase();
  const isMatch = (text: string) =>
    matchesWildcards(text.toLowerCase(), pattern) || matchesRange(text.toLowerCase(), pattern);
  if (word.includes('=')) return labels.some(isMatch);
  // An earlier answer has printed this name while the machine had a namesake.
  if (node !== undefined && word === `${name}/${node.slice(-8)}`) return true;

  // A pattern is about names. Otherwise `web*` would select the databases of the cluster `webshop`.
  const isLabel = (label: string) => [pattern, `cluster=${pattern}`].includes(label.toLowerCase());
  return isMatch(name) || isMatch(name.split('/', 1)[0]!) || labels.some(isLabel);
}

/** Matches in linear time, which a regular expression with many wildcards would not. */
function matchesWildcards(text: string, pattern: string): boolean {
  const [first = '', ...middle] = pattern.split('*');
  const last = middle.pop();
  if (last === undefined) return text === first;
  if (!text.startsWith(first)) return false;

  let position = first.length;
  for (const part of middle) {
    const found = text.indexOf(part, position);
    if (found < 0) return false;
    position = found + part.length;
  }
  return text.slice(position).endsWith(last);
}

function matchesRange(text: string, pattern: string): boolean {
  const [, prefix = '', spans, suffix = ''] = rangeForm.exec(pattern) ?? [];
  if (spans === undefined || !text.startsWith(prefix) || !text.endsWith(suffix)) return false;

  const digits = text.slice(prefix.length, text.length - suffix.length);
  const number = Number.parseInt(digits, 10);
  return spans.split(',').some((span) => {
    const [first = '', last = first] = span.split('-');
    return (
      number >= Number(first) &&
      number <= Number(last) &&
      String(number).padStart(first.length, '0') === digits
    );
  });
}
