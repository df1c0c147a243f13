/** The operations of sources as tools, with which a lead or an assistant asks again. */

import * as z from 'zod';
import { AmpError } from '../../../protocol/errors.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { foldSources } from '../../../protocol/machines/index.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import {
  describeWindow,
  hasBound,
  identifiersMax,
  type SourceRecord,
} from '../../../protocol/sources/index.ts';
import {
  type DocumentToolContext,
  type DocumentToolResult,
  documentTools,
  optional,
  toEvidence,
  tool,
} from '../../documents/client/document-tools.ts';
import { aboutMasked } from './about-masked.ts';
import type { SourceAnswer } from './ask-source.ts';
import { citeRecords, groupRecords, narrowToRows } from './cite-records.ts';
import { describeSources } from './describe-coverage.ts';
import { askForRecords, openRecord, type RecordsRequest } from './find-records.ts';
import { foldPeers } from './fold-peers.ts';
import { noteCoverage, queryTool, readCharsMax } from './query-tool.ts';
import { rankChanges } from './rank-changes.ts';

const text = optional(z.string().max(2_000));
const timeForm = 'ISO time, or 30m for 30 minutes ago';

const aboutCounts = 'A count is of the records that have these words anywhere. query compares a field.';
const aboutPatterns = 'Identifiers and words are no patterns. For one, use query with regexp_matches.';

export const sourceTools = {
  query: queryTool,
  read_document: tool({
    description: documentTools.read_document.description,
    shape: { ...documentTools.read_document.shape, place: text.describe('a cited byte, row or commit') },
    async run({ place, ...request }, context) {
      if (place === undefined) return documentTools.read_document.run(request, context);
      const wanted = { file: request.file, place, source: request.owner };
      const { records, coverage } = await openRecord(context.agent, wanted, context);
      const sources = [...Map.groupBy(records, (record) => describeSources([record]))].map(([name, own]) => {
        const numbered = own.map((record) => ({
          ...record,
          text: record.line ? `${record.line}: ${record.text}` : record.text,
        }));
        return citeRecords({ name }, numbered, 1);
      });
      return { sources, ...noteCoverage(coverage) };
    },
  }),
  search_records: tool({
    description:
      'Find log lines, database rows and commits at all sources: by whole identifiers (request id, host, order number), or else by words. With only a time window, list its last records.',
    shape: {
      identifiers: optional(z.array(z.string().min(2).max(200)).max(identifiersMax)),
      words: text,
      since: text.describe(timeForm),
      until: text,
      owner: text,
      on: text,
    },
    async run({ identifiers = [], words = '', ...scope }, context) {
      if (identifiers.length === 0 && words === '' && !hasBound(scope) && scope.owner === undefined) {
        throw new AmpError('AMP-1502', 'Give identifiers, words, an owner or a time window.');
      }
      const request: RecordsRequest =
        identifiers.length > 0
          ? { kind: 'lookup', identifiers, ...scope }
          : { kind: 'match', text: words, ...scope };
      const { answers, ...coverage } = await askAll(request, context);

      const groups = answers
        .flatMap((answer) => groupRecords(answer.records).map((records) => ({ answer, records })))
        .sort((a, b) => (b.records[0]!.score ?? 1) - (a.records[0]!.score ?? 1));
      const charsEach = readCharsMax(context) / Math.min(8, groups.length + 1);
      const records = groups.map(({ answer, records: all }) =>
        citeRecords(answer, takeLast(all, charsEach), all[0]!.count ?? all.length),
      );
      const passages = answers.flatMap((answer) =>
        answer.passages.map((passage) => narrowToRows(toEvidence(passage), passage.link!)),
      );
      const hasCounts = words !== '' && groups.some((group) => (group.records[0]!.count ?? 0) > 1);
      let advice: string[] = [];
      if (records.length + passages.length === 0) advice = [aboutPatterns, aboutMasked];
      else if (hasCounts) advice = [aboutCounts];

      return fitResult(
        [...records, ...passages],
        { ...coverage, notes: [...coverage.notes, ...answers.flatMap(describeFurther), ...advice] },
        context,
      );
    },
  }),
  list_changes: tool({
    description:
      'Ask all sources what is different in a time window from before it: log lines, metrics, state and commits. The order is by surprise, not by cause.',
    shape: { since: z.string().describe(timeForm), until: text, owner: text, on: text },
    async run(scope, context) {
      const { answers, ...coverage } = await askAll({ kind: 'changes', ...scope }, context);
      const inTurns = rankChanges(answers)
        .flatMap((answer) =>
          answer.records.map((record, turn) => ({ source: citeRecords(answer, [record], 1), turn })),
        )
        .sort((a, b) => a.turn - b.turn)
        .map(({ source }) => source);
      return fitResult(inTurns, coverage, context);
    },
  }),
};

async function askAll(wanted: RecordsRequest, context: DocumentToolContext) {
  const { request, answers, coverage } = await askForRecords(context.agent, wanted, context);
  const { notes, limits } = noteCoverage(coverage);

  const names =
    oneLine(foldSources(answers.map((answer) => answer.placement ?? answer)).join(', '), 1_000) ||
    'no source, because none has records';
  const folded = foldPeers(answers);
  const asked = `${`Asked ${names} ${describeWindow(request)}`.trim()}.`;
  return {
    answers: folded,
    limits,
    notes: [...folded.flatMap(({ omission }) => omission ?? []), asked, ...notes],
  };
}

function describeFurther({ name, passages, passageCounts }: SourceAnswer): string[] {
  return [...passageCounts]
    .filter(([identifier, count]) => count > passages.filter(({ link }) => link === identifier).length)
    .map(([identifier, count]) => oneLine(`${name} has ${identifier} in at least ${count} passages.`, 300));
}

function takeLast(records: readonly SourceRecord[], charsMax: number): SourceRecord[] {
  return takeWithin(records.toReversed(), charsMax).reverse();
}

/** At least one item. */
function takeWithin<Item extends { readonly text: string }>(
  items: readonly Item[],
  charsMax: number,
): Item[] {
  let chars = 0;
  return items.filter((item, at) => {
    chars += item.text.length;
    return chars <= charsMax || at === 0;
  });
}

function fitResult(
  all: readonly Evidence[],
  { notes, limits }: Required<Pick<DocumentToolResult, 'notes' | 'limits'>>,
  context: DocumentToolContext,
): DocumentToolResult {
  const sources = takeWithin(all, readCharsMax(context));
  const rest = all.length - sources.length;
  const cut =
    rest === 0 ? [] : [`Not shown: ${countOf(rest, 'more result')}. Name an owner or a shorter window.`];
  const nothing = limits.length === 0 ? 'Nothing was found.' : 'Nothing was found in the part that was read.';
  return { sources, limits, notes: [...(all.length === 0 ? [nothing] : cut), ...notes] };
}
