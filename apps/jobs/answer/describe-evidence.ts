/** A job's evidence and coverage in words, for an answer that no LLM has written and below one that it has. */
import { oneLine } from '../../../protocol/fence.ts';
import type { Checked } from '../../../protocol/job/brief.ts';
import type { Evidence, PooledFact } from '../../../protocol/job/messages.ts';
import { isIdentifier } from '../../../protocol/sources/index.ts';
import { quotePassage } from '../../documents/client/index.ts';

export const evidenceHeading =
  'Evidence from the sources, the strongest first. No LLM has drawn a conclusion from it.';

const cite = ({ by, place }: Evidence) => (place === undefined ? by : `${by}: ${place}`);

/** Markdown paragraphs. Each fact follows the one that led to it, and the other passages come last. */
export function describeEvidence({
  passages = [],
  facts = [],
}: {
  readonly passages?: readonly Evidence[] | undefined;
  readonly facts?: readonly PooledFact[] | undefined;
}): readonly string[] {
  const others = passages.filter(({ text }) => !facts.some((fact) => fact.text === text));
  const quoted = others.map((passage) => quotePassage(passage.text, cite(passage)));
  if (facts.length === 0) return quoted;

  const listBelow = (from: number | undefined): PooledFact[] =>
    facts.flatMap((fact, at) => (fact.clue === from ? [fact, ...listBelow(at)] : []));
  const chain = listBelow(undefined).map((fact) => {
    const { link, clue = -1 } = fact;
    const word = link === undefined ? 'a note' : isIdentifier(link) ? link : `“${link}”`;
    const way = facts[clue] === undefined ? '' : `. Found through ${word} in ${facts[clue].by}`;
    return quotePassage(fact.text, oneLine(`${cite(fact)}${way}`, 600), fact.isRecord);
  });
  return [
    evidenceHeading,
    ...chain,
    ...(quoted.length > 0 ? ['Other passages that match the question:'] : []),
    ...quoted,
  ];
}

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
  ];
}
