/** The operations of sources as tools, with which a lead or an assistant asks again. */
import * as z from 'zod';
import { countOf } from '../../../../protocol/count-of.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { oneLine } from '../../../../protocol/fence.ts';
import type { Evidence } from '../../../../protocol/job/messages.ts';
import {
  describeWindow,
  hasBound,
  identifiersMax,
  readWindow,
  type SourceRecord,
  type SourceRequest,
} from '../../../../protocol/sources/index.ts';
import {
  type DocumentToolContext,
  type DocumentToolResult,
  optional,
  toEvidence,
  tool,
  withFilter,
} from '../document-tools.ts';
import { askSource, type SourceAnswer } from './ask-source.ts';
import { citeRecords, groupRecords, narrowToRows } from './cite-records.ts';
import { listSources } from './list-sources.ts';
import { rankChanges } from './rank-changes.ts';

/** Records need more tokens for each character than passages do. */
const charsPerPassage = 700;
const resultCharsMax = 16_000;
const text = optional(z.string().max(2_000));
const timeForm = 'ISO time, or 30m for 30 minutes ago';

export const sourceTools = {
  search_records: tool({
    description:
      'Find log lines, database rows and commits at all sources: by whole identifiers (request id, host, order number), or else by words. With only a time window, list its last records.',
    shape: {
      identifiers: optional(z.array(z.string().min(2).max(200)).max(identifiersMax)),
      words: text,
      since: text.describe(timeForm),
      until: text,
      owner: text,
    },
    async run({ identifiers = [], words = '', owner, ...times }, context) {
      const window = readWindow(times, Date.now());
      if (identifiers.length === 0 && words === '' && !hasBound(window) && owner === undefined)
        throw new AmpError('AMP-1502', 'Give identifiers, words, an owner or a time window.');
      const request: SourceRequest =
        identifiers.length > 0
          ? { kind: 'lookup', identifiers, ...window }
          : { kind: 'match', text: words, ...window };
      const { answers, ...coverage } = await askAll(request, owner, context);

      const groups = answers
        .flatMap((answer) => groupRecords(answer.records).map((records) => ({ answer, records })))
        .sort((a, b) => (b.records[0]!.score ?? 1) - (a.records[0]!.score ?? 1));
      const charsEach = readCharsMax(context) / Math.min(8, groups.length + 1);
      const records = groups.map(({ answer, records: all }) =>
        citeRecords(answer, takeLast(all, charsEach), all[0]!.count ?? all.length),
      );
      const passages = answers.flatMap((answer) =>
        answer.passages.map((one) => narrowToRows(toEvidence(one), one.link!)),
      );
      return fitResult(
        [...records, ...passages],
        { ...coverage, notes: [...coverage.notes, ...answers.flatMap(describeFurther)] },
        context,
      );
    },
  }),
  list_changes: tool({
    description:
      'Ask all sources what is different in a time window from before it: log lines, metrics, state and commits. The order is by surprise, not by cause.',
    shape: { since: z.string().describe(timeForm), until: text, owner: text },
    async run({ owner, ...times }, context) {
      const { answers, ...coverage } = await askAll(
        { kind: 'changes', ...readWindow(times, Date.now()) },
        owner,
        context,
      );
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

async function askAll(request: SourceRequest, owner: string | undefined, context: DocumentToolContext) {
  const { agent } = context;
  const all = await listSources(agent, context);
  const code = all.sources.filter((source) => 'skill' in source && source.name === owner);
  const named = async () =>
    code.length > 0 ? { sources: code, unanswered: [] } : listSources(agent, withFilter(context, { owner }));
  const { sources, unanswered } = owner === undefined ? all : await named();

  const asked = sources.filter(({ hasRecords }) => hasRecords || request.kind === 'lookup');
  const replies = await Promise.all(asked.map((source) => askSource(agent, source, request, context)));
  const answers = replies.filter((reply) => reply !== undefined && 'records' in reply);
  const failures = replies.filter((reply) => reply !== undefined && 'reason' in reply);
  const limits = [
    ...[...unanswered, ...failures].map(({ name, reason }) => `${name} was not searched: ${reason}.`),
    ...answers.flatMap(({ name, notices }) => notices.map((notice) => `${name}: ${notice}`)),
  ].map((limit) => oneLine(limit, 400));

  const names =
    oneLine(answers.map(({ name }) => name).join(', '), 1_000) || 'no source, because none has records';
  return { answers, limits, notes: [`${`Asked ${names} ${describeWindow(request)}`.trim()}.`, ...limits] };
}

function describeFurther({ name, passages, passageCounts }: SourceAnswer): string[] {
  return [...passageCounts]
    .filter(([identifier, count]) => count > passages.filter(({ link }) => link === identifier).length)
    .map(([identifier, count]) => oneLine(`${name} has ${identifier} in at least ${count} passages.`, 300));
}

const readCharsMax = ({ passagesMax }: DocumentToolContext) =>
  Math.min(resultCharsMax, passagesMax * charsPerPassage);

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
  { notes, limits }: Required<Omit<DocumentToolResult, 'sources'>>,
  context: DocumentToolContext,
): DocumentToolResult {
  const sources = takeWithin(all, readCharsMax(context));
  const rest = all.length - sources.length;
  const cut =
    rest === 0 ? [] : [`Not shown: ${countOf(rest, 'more result')}. Name an owner or a shorter window.`];
  return { sources, limits, notes: [...(all.length === 0 ? ['Nothing was found.'] : cut), ...notes] };
}
