/** A job's evidence and coverage in words, for an answer that no LLM has written and below one that it has. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Checked } from '../../../protocol/job/brief.ts';
import type { Evidence, PooledFact } from '../../../protocol/job/messages.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { isIdentifier } from '../../../protocol/sources/index.ts';
import { quotePassage } from '../../documents/client/index.ts';
import { describeMachines } from '../../sources/client/index.ts';
import { cutToMatch } from './cut-to-match.ts';

export const evidenceHeadings = {
  covering: 'Evidence from the sources, the strongest first. No LLM has drawn a conclusion from it.',
  nearest: 'The nearest matches, which may be unrelated. No LLM has drawn a conclusion from them.',
};

const shownMax = { items: 6, chars: 4_500, nearest: 3, names: 8, gaps: 3 } as const;

const cite = ({ by, place }: Evidence) => (place === undefined ? by : `${by}: ${place}`);

interface Found {
  readonly passages?: readonly Evidence[] | undefined;
  readonly facts?: readonly PooledFact[] | undefined;
  readonly checked?: Checked | undefined;
}

/** Markdown paragraphs. Each fact follows the one that led to it, and the other passages come last. */
export function describeEvidence(found: Found, question = ''): readonly string[] {
  const { passages = [], facts = [], checked } = found;
  const cut = (fact: PooledFact) =>
    checked?.hasRecords && checked.window === undefined ? cutToMatch(fact, question) : fact.text;
  const others = passages.filter(({ text }) => !facts.some((fact) => fact.text === text));
  const shown = others.filter((evidence, at) => at < countOthers(found) || evidence.isLikelyChange);
  const quoted = shown.map((passage) => quotePassage(cut(passage), cite(passage)));
  if (others.length > shown.length) {
    quoted.push(
      `Not shown: ${countOf(others.length - shown.length, 'weaker passage')}. See \`ampmesh search\`.`,
    );
  }
  const admission = question === '' ? [] : describeShortfall(checked);
  if (facts.length === 0) return [...admission, ...quoted];

  function quote(fact: PooledFact): string {
    const { link, clue = -1 } = fact;
    let word = 'a note';
    if (link !== undefined) word = isIdentifier(link) ? link : `“${link}”`;
    const way = facts[clue] === undefined ? '' : `. Found through ${word} in ${facts[clue].by}`;
    return quotePassage(cut(fact), oneLine(`${cite(fact)}${way}`, 600), fact.isRecord);
  }
  // In a window, each item has all findings of one file, and the cause is often not in the first ones.
  const charsMax = checked?.hasRecords && checked.window === undefined ? shownMax.chars : Infinity;
  const chain = quoteBest(facts, quote, charsMax);
  const restCount = facts.length - chain.length;

  return [
    ...admission,
    evidenceHeadings[admission.length === 0 ? 'covering' : 'nearest'],
    ...chain,
    ...(restCount > 0
      ? [`Not shown: ${countOf(restCount, 'further item')}. \`ampmesh why\` and the job’s page show all.`]
      : []),
    ...(shown.length > 0 ? ['Other passages that match the question:'] : []),
    ...quoted,
  ];
}

/** Quotes the facts that fit a screen, one chain after the other. Asides get only the places that remain. */
function quoteBest(
  facts: readonly PooledFact[],
  quote: (fact: PooledFact) => string,
  charsMax: number,
): string[] {
  const listBelow = (from: number | undefined): PooledFact[] =>
    facts.flatMap((fact, at) => (fact.clue === from ? [fact, ...listBelow(at)] : []));
  const ordered = listBelow(undefined);
  // The best match keeps its place, even if it is weak and a weaker one leads further.
  const { main = [], aside = [] } = Object.groupBy(ordered, ({ isAside }, at) =>
    isAside && at > 0 ? 'aside' : 'main',
  );

  // A chain of guesses is the likelier, the more words its links have.
  const countWords = ({ clue, link = '' }: PooledFact): number =>
    clue === undefined ? 0 : link.split(' ').length + countWords(facts[clue]!);
  const reachOf = (fact: PooledFact) =>
    Math.max(...[fact, ...listBelow(facts.indexOf(fact))].map(countWords));
  aside.sort((a, b) => reachOf(b) - reachOf(a));

  const quoted = new Map<PooledFact, string>();
  let chars = 0;
  for (const fact of [...main, ...aside].slice(0, shownMax.items)) {
    const text = quote(fact);
    chars += text.length;
    if (chars > charsMax && quoted.size > 0) break;
    quoted.set(fact, text);
  }
  return ordered.flatMap((fact) => quoted.get(fact) ?? []);
}

/** Beside records, the facts already have the passages that cover the question. */
function countOthers({ facts = [], checked }: Found): number {
  if (!checked?.hasRecords) return facts.length === 0 ? Infinity : shownMax.items - facts.length;
  return checked.shortfall?.isUnknown === false ? shownMax.nearest - facts.length : 0;
}

export function describeShortfall(checked: Checked | undefined): readonly string[] {
  if (checked?.shortfall === undefined) return [];
  const { words, isUnknown } = checked.shortfall;
  const lack = `${isUnknown ? 'Nothing that was read' : 'No match'} mentions ${words.join(', ')}.`;
  return [`No source covers the whole question.${words.length === 0 ? '' : ` ${lack}`}`];
}

/** A single machine needs no count. */
const countMachines = ({ machines }: Checked) =>
  machines && machines.total > 1 ? [describeMachines({ machines })] : [];

/** Plain sentences. */
export function describeChecked(checked: Checked | undefined): readonly string[] {
  if (checked === undefined) return [];
  const { answered, unanswered, notices, dropped, window } = checked;
  return [
    ...(answered.length > 0
      ? [`Checked${window === undefined ? '' : ` ${window}`}: ${answered.join(', ')}.`]
      : []),
    ...unanswered,
    ...notices,
    ...(dropped.length > 0 ? [`Not followed further: ${dropped.join('; ')}.`] : []),
    ...countMachines(checked),
  ];
}

/** The few lines below an answer: what lacks data, who answered, and where the rest is. */
export function summariseChecked(checked: Checked | undefined): readonly string[] {
  if (checked === undefined) return [];
  const { answered, unanswered, notices, gaps = notices, dropped, window } = checked;
  const shown = gaps.slice(0, shownMax.gaps);
  const names = answered.slice(0, shownMax.names).join(', ');
  const further = answered.length > shownMax.names ? ' and others' : '';

  const routineCount = notices.filter((line) => !gaps.includes(line)).length;
  const rest = [
    gaps.length > shown.length && `${countOf(gaps.length - shown.length, 'more gap')} in the data`,
    routineCount > 0 && countOf(routineCount, 'notice'),
    dropped.length > 0 && 'the clues that were not followed',
  ].filter(Boolean);

  return [
    ...unanswered,
    ...shown,
    ...(names === '' ? [] : [`Checked${window === undefined ? '' : ` ${window}`}: ${names}${further}.`]),
    ...(rest.length === 0 ? [] : [`"ampmesh why" and the job’s page show ${rest.join(', and ')}.`]),
    ...countMachines(checked),
  ];
}

/** Advice on the next step, if no LLM has read the records. */
export function adviseOnRecords(
  checked: Checked | undefined,
  facts: readonly Evidence[] = [],
): readonly string[] {
  if (checked?.hasRecords !== true) return [];
  const since =
    checked.window === undefined
      ? ' To choose a time and see what changed in the logs, add `--since 1h`.'
      : '';
  const hasDefinition = facts.some(({ place }) => place?.endsWith(', definition'));
  const uses = hasDefinition ? ' For every use of a name, run `ampmesh search --grep NAME`.' : '';
  return [`Nothing was computed. To count, sum or rank records, use \`ampmesh query\`.${since}${uses}`];
}
