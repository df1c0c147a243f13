/** A result's coverage in sentences, for people and LLMs. It imports no schema, so that a command loads it quickly. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { foldNames } from '../../../protocol/machines/fold-names.ts';
import { withoutMachine } from '../../../protocol/machines/fold-sources.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { MeshCoverage, SourceName } from '../../../protocol/sources/index.ts';
import { lacksData } from '../../../protocol/sources/severities.ts';

const gapLinesMax = 8;

/** The first distinct names, and the number of the others. */
export function listNames(names: readonly string[], countMax = 8): string {
  const distinct = [...new Set(names)].map((name) => oneLine(name, 200));
  const rest = distinct.splice(countMax);
  return rest.length === 0 ? distinct.join(', ') : `${distinct.join(', ')} and ${rest.length} more`;
}

/** For example `ops/log on web1, web2; ops/shop on db1`. */
export function describeSources(sources: readonly Partial<SourceName>[]): string {
  const named = sources.filter(({ source }) => source !== undefined);
  const alike = Map.groupBy(named, ({ source, machine }) => withoutMachine(source!, machine!));
  const lines = [...alike].map(([shared, own]) => {
    const name = own.every(({ source }) => source === own[0]!.source) ? own[0]!.source! : shared;
    return `${oneLine(name, 100)} on ${foldNames(own.map(({ machine }) => machine!))}`;
  });
  const rest = lines.splice(gapLinesMax);
  return [...lines, ...(rest.length === 0 ? [] : [countOf(rest.length, 'more source')])].join('; ');
}

/** One line for each gap, the gravest first. Sources with the same gap share a line. */
export function describeGapLines(gaps: MeshCoverage['gaps']): string[] {
  const lines = [...Map.groupBy(gaps, ({ text }) => text)].map(([text, own]) =>
    [describeSources(own), oneLine(text, 1_000)].filter(Boolean).join(': '),
  );
  const rest = lines.splice(gapLinesMax);
  return rest.length === 0 ? lines : [...lines, `Not shown: ${countOf(rest.length, 'more notice')}.`];
}

export const describeMachines = ({ machines: { answered, total } }: Pick<MeshCoverage, 'machines'>) =>
  `${answered} of ${countOf(total, 'machine')} answered.`;

/** The line that stands beside the numbers of an incomplete result. */
export function describeLack({ isComplete, gaps }: MeshCoverage): string[] {
  if (isComplete) return [];
  const sources = describeSources(gaps.filter(lacksData));
  return [sources === '' ? 'INCOMPLETE' : `INCOMPLETE: lacks data of ${sources}`];
}
