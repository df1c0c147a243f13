/**
 * Research in the shared documents, for an LLM that calls tools. It starts from the requester's passages, and searches,
 * reads and queries until it has the answer. An LLM without tools gets a few passages and one call instead.
 */
import * as z from 'zod';
import { AmpError } from '../../../../protocol/errors.ts';
import type { Evidence } from '../../../../protocol/job/messages.ts';
import { textOfNote } from '../../../../protocol/job/notes.ts';
import { fenceText, oneLine } from '../../../../protocol/models/fence.ts';
import {
  type DocumentTool,
  type DocumentToolContext,
  type DocumentToolResult,
  describeToolResult,
  describeUnreadReferences,
  documentTools,
  findLaterVersions,
  labelOf,
  notFound,
  tableName,
} from '../../../documents/client/index.ts';
import { errorTextOf } from '../../../jobs/job/index.ts';
import { leadQueryTool, sourceTools } from '../../../sources/client/index.ts';
import { readWindow } from '../calling/fit-context-window.ts';
import { canQuery } from '../documents/attached-files.ts';
import { countTokens } from '../prompt.ts';
import { type Member, teamOf } from '../team/member.ts';
import { type AgentTool, defineTool } from '../tools/tool.ts';
import { createAskEach } from './ask-each.ts';
import { calculate, calculationAuthor } from './calculate.ts';
import { askOwnersFor, passageTokens } from './document-access.ts';
import { isSameSource, type Notebook } from './notebook.ts';

const calculationShape = { expression: z.string().max(4_000) };
/** The shares of the context window, or of the budget, for the first passages and for one tool result. */
const shares = { firstPassages: 0.25, toolResult: 0.3 } as const;
/** More first passages cost every later call, and rarely save a search. */
const firstTokensMax = { usual: 4_000, small: 1_000 } as const;
/** Models up to this size repeat their rules, call tools without need, and often run on a slow machine. */
const smallSizeMax = 9e9;
const weakPassagesMax = 3;
const evidenceItemsMax = 6;
/** Without this instruction, a small LLM reports the failed call as its answer. */
const afterFailure =
  'Correct the call and send it again, unless the sources above already answer the request.';

/** The job's attached files that `query_table` can read. */
export const listAttachedTables = ({ job, init }: Member) =>
  job.space.view().files.filter((file) => canQuery(file, init));

/** Whether this member researches. A member that shares only answers from its documents, and no passages, does not. */
export async function canResearch(member: Member): Promise<boolean> {
  const { research, vote, each, isFrugal } = teamOf(member);
  const { models, documents } = member.init;
  const hasMaterial = research !== undefined || listAttachedTables(member).length > 0;
  const hasOtherMethod = (vote ?? each ?? isFrugal) !== undefined;
  if (!hasMaterial || hasOtherMethod || documents?.share === 'answers') return false;
  const able = models
    .filter(({ isFallback }) => !isFallback)
    .map(async ({ tools, call }) => tools ?? call.canCallTools?.());
  return (await Promise.all(able)).every((isAble) => isAble === true);
}

/** Whether this member's LLM is known to be small. `tools: true` has it treated like a large one. */
export async function isSmallLlm({ init: { models } }: Member): Promise<boolean> {
  const sizes = models
    .filter(({ isFallback }) => !isFallback)
    .map(async ({ tools, call }) => (tools === true ? undefined : call.readSize?.()));
  return (await Promise.all(sizes)).every((size) => size !== undefined && size <= smallSizeMax);
}

/** The nearest passages, if none matches a question well and a small LLM should still try them before its tools. */
export async function listWeakPassages(member: Member): Promise<readonly Evidence[]> {
  const { passages, research, facts } = teamOf(member);
  const { goal, files } = member.job.space.view();
  const isQuestion = (passages ?? facts) === undefined && files.length === 0 && /[?？؟]/.test(goal);
  const isWanted = isQuestion && (await canResearch(member)) && (await isSmallLlm(member));
  return isWanted ? (research?.passages ?? []).slice(0, weakPassagesMax) : [];
}

/** The requester's passages that fit this member's LLM, the best first. */
export async function chooseFirstPassages(member: Member): Promise<readonly Evidence[]> {
  let left = Math.min(
    firstTokensMax[(await isSmallLlm(member)) ? 'small' : 'usual'],
    (await readFreeTokens(member)) * shares.firstPassages,
  );
  // More rows of a long table only tempt an LLM to add up a sample.
  const distinct = listCandidates(member).filter(
    (candidate, at, all) =>
      !isLongTable(candidate) ||
      at ===
        all.findIndex(
          (other) => isLongTable(other) && other.owner === candidate.owner && other.file === candidate.file,
        ),
  );
  return distinct.filter((passage, at) => {
    left -= countTokens(labelOf(passage) + passage.text + (passage.opening ?? ''));
    return left >= 0 || at === 0;
  });
}

/** Beside records, the LLM starts from the short evidence and what may amend it, and asks for more itself. */
function listCandidates(member: Member): readonly Evidence[] {
  const { research, passages = [], facts = [], checked } = teamOf(member);
  const all = [...passages, ...(research?.passages ?? [])];
  if (research?.hasRecords !== true) return all;

  const isNeeded = (evidence: Evidence) =>
    evidence.isLikelyChange || evidence.isRecalled || facts.some(({ text }) => text === evidence.text);
  // A question about documents may be answered, or changed, in other words than its own.
  const isAboutRecords =
    checked?.shortfall === undefined && facts.some((fact) => fact.isRecord && !fact.isAside);
  const room = isAboutRecords ? 0 : Math.max(0, evidenceItemsMax - facts.length);
  const nearest = all.filter((fact) => !isNeeded(fact)).slice(0, room);
  return all.filter((fact) => isNeeded(fact) || nearest.includes(fact));
}

export const isLongTable = ({ file = '', passageCount = 0 }: Evidence) =>
  tableName.test(file) && passageCount > 2;

/** Follows the request, because after many sources a small LLM no longer follows the rules before them. */
export function describeNextStep(sources: readonly Evidence[]): string {
  return [
    // A table further down is rarely what the request is about.
    ...(sources.slice(0, 1).some(isLongTable)
      ? ['You see only a few rows of [1]. query_table reads all of them.']
      : []),
    ...findLaterVersions(sources)
      .filter(({ earlier }) => earlier < 3)
      .map(({ earlier, later, isReference }) =>
        isReference
          ? `[${later + 1}] refers to [${earlier + 1}], and one may change the other.`
          : `[${later + 1}] is later than [${earlier + 1}], and may replace it.`,
      ),
    ...describeUnreadReferences(sources.slice(0, 1), sources).map(
      (text) => `\n${fenceText({ origin: 'files that may change [1]', text })}\n`,
    ),
    'Call a tool if a fact is missing. Otherwise answer in as few words as the request allows, and cite like [1].',
  ].join(' ');
}

/** The tokens that one call may use. A research makes several calls, so one gets only a part of the budget. */
async function readFreeTokens(member: Member): Promise<number> {
  return Math.min(await readWindow(member.init), (teamOf(member).research?.budgetTokens ?? Infinity) / 2);
}

const recordRule =
  'Some sources have logs, rows and commits. The numbered records are samples. To count, rank or compare those, use query, and not ask_each or query_table. Follow identifiers with search_records, and give it the times that the request names. For an incident, call list_changes. Something always changes, so name a cause only if the records connect it with the symptom.';
const largeWindowTokens = 100_000;
/** For capable LLMs. With these, the tools and rules also reach the 1,024 tokens from which providers cache a prefix. */
const furtherRules = [
  '- Send calls that do not depend on each other in the same turn, such as several searches or the reading of several files.',
  '- A search matches words and meaning, and returns only a few passages. Use the words that a document would use, in its language, and search for one thing at a time. If nothing fits, try other words, or list the files.',
  '- A search that finds nothing does not prove that nothing exists. Before you say so, read the files in which it would be.',
  '- Give read_document the file and the owner as a source’s label shows them. For a long file, name the pages, the section or the lines that you need, or continue at the offset that the last result gives.',
  '- Before you total a table, look at its columns and a few rows. Check their units, and leave out rows that are totals themselves.',
  '- A source keeps its number for the whole conversation. Do not fetch a passage again in order to cite it.',
  '- If a result says that an owner is offline or that a file could not be read, answer from the rest, and say what could not be checked.',
];

/**
 * The part of the prompt that changes from one question to the next. It comes after the rules, so that a server can
 * cache the rules.
 */
export function describeOccasion(member: Member): string {
  const { owners = [], hasRecords } = teamOf(member).research ?? {};
  const tables = listAttachedTables(member).map(({ name }) => name);
  return [
    `Today is ${new Date().toLocaleDateString('sv')}.`,
    ...(hasRecords
      ? [`The time is ${new Date().toTimeString().replace(/:\d\d (\S+).*/, ' $1')}.`, recordRule]
      : []),
    ...(owners.length === 0 ? [] : [`The documents include those of ${oneLine(owners.join(', '), 500)}.`]),
    ...(tables.length === 0
      ? []
      : [`query_table also reads the attached ${oneLine(tables.join(', '), 500)}; give no owner for that.`]),
  ].join(' ');
}

/** The rules for an answer from documents. */
export async function describeResearch(member: Member): Promise<string> {
  const isLarge = (await readWindow(member.init)) >= largeWindowTokens;
  return [
    'You answer from shared documents.',
    'The numbered sources are only a sample from one search. If they settle the request, answer at once. Otherwise use the tools until you have the answer:',
    '- Search again for names that you find, and read a file whole to summarise it.',
    '- For "which", "all" or "how many" over several files, use ask_each. For totals over a table use query_table, and for other arithmetic calculate.',
    '- A later document or a correction may amend an earlier one. Follow the one in force, and name the other. Trust the dates in their texts: a label’s date may be when the file was copied.',
    ...(isLarge ? furtherRules : []),
    'Put the answer first, in the user’s language. Cite a source like [1] in every sentence with a fact. Code compares your numbers, dates and quotations with the cited source.',
  ].join('\n');
}

/** The tools of one research. Every source that they return gets a number in `notebook`. */
export async function createResearchTools(
  member: Member,
  notebook: Notebook,
  depth = 0,
): Promise<readonly AgentTool[]> {
  const passagesMax = Math.max(
    2,
    Math.floor(((await readFreeTokens(member)) * shares.toolResult) / passageTokens),
  );
  const window = await readWindow(member.init);
  const tools: Record<string, DocumentTool> = {
    ...documentTools,
    ...(teamOf(member).research?.hasRecords && { ...sourceTools, query: leadQueryTool }),
    // Members that are asked by the lead do not occupy the whole team.
    ...(depth === 0 && { ask_each: createAskEach(member, notebook) }),
    calculate: {
      description: 'Calculate, as in "(120.50 + 80) * 1.19" or "2026-03-31 - 45 days".',
      shape: calculationShape,
      async run({ expression }) {
        const line = `${expression} = ${calculate(String(expression))}`;
        return { sources: [{ by: calculationAuthor, place: oneLine(line, 300), text: line }], notes: [] };
      },
    },
  };
  return Object.entries(tools).map(([name, { description, shape, run }]) => ({
    ...defineTool(
      { name, description, isWrite: false, isConfined: true },
      shape,
      async (input, { callContext }) => {
        const context: DocumentToolContext = {
          ...askOwnersFor(member),
          attached: callContext.attached,
          passagesMax,
          signal: callContext.signal,
        };
        notebook.quotable.push(Object.values(input).join('\n'));
        const result = await run(input, context).catch((cause: unknown) => {
          const reason = cause instanceof AmpError ? cause.what : errorTextOf(cause);
          notebook.quotable.push(reason);
          notebook.failedTools.push(name);
          throw new Error(`${reason.replace(/\.$/, '')}. ${afterFailure}`, { cause });
        });
        return record(notebook, name === 'search_documents' ? omitKnown(notebook, result, window) : result);
      },
    ),
    describeCall: (input) => describeActivity(name, input),
  }));
}

/** An LLM takes "nothing relevant" at its word, even if a passage beside it has the answer. */
export function describeWeakMatch({
  isUnmatched,
  sources,
}: Pick<DocumentToolResult, 'isUnmatched' | 'sources'>): string[] {
  if (!isUnmatched) return [];
  return [sources.length > 0 ? 'These sources match only weakly, and may be unrelated.' : notFound];
}

/** Names passages that the LLM has seen by their numbers, unless its window may have lost them since. */
function omitKnown(notebook: Notebook, result: DocumentToolResult, window: number): DocumentToolResult {
  const numberOf = (source: Evidence) =>
    notebook.sources.findIndex((candidate) => isSameSource(candidate, source)) + 1;
  const known = result.sources.map(numberOf).filter((number) => number > 0);
  const seen = countTokens(notebook.sources.map((source) => labelOf(source) + source.text).join(''));
  if (known.length === 0 || seen > window * shares.firstPassages) return result;
  const note = `Also found, and shown above: ${known.map((number) => `[${number}]`).join(', ')}.`;
  const notes = [note, ...result.notes, ...describeWeakMatch(result)];
  return {
    ...result,
    notes,
    isUnmatched: false,
    sources: result.sources.filter((source) => numberOf(source) === 0),
  };
}

function record(notebook: Notebook, result: DocumentToolResult): string {
  const notes = [...result.notes, ...describeWeakMatch(result)];
  const text = describeToolResult({ ...result, notes, isUnmatched: false }, notebook.add);
  const known = new Set(notebook.limits.map(textOfNote));
  notebook.limits.push(...(result.limits ?? []).filter((limit) => !known.has(textOfNote(limit))));
  notebook.notes.push(...notes);
  if (!result.isUnmatched) notebook.matches.push(...result.sources.map(notebook.add));
  notebook.save();
  return text;
}

/** A tool call in plain words, for the job's timeline. A chat shows "is reading …" as "Reading …". */
function describeActivity(
  name: string,
  { query, question, file, page, owner, path }: Readonly<Record<string, unknown>>,
): string {
  const where = [owner, path].filter(Boolean).join('/') || 'the shared documents';
  const activities: Record<string, string> = {
    search_documents: `is searching ${where} for “${query}”`,
    list_documents: `is listing the files in ${where}`,
    read_document: `is reading ${page ? `page ${page} of ` : ''}${file}`,
    search_records: 'is searching logs and other records',
    list_changes: 'is asking the sources what has changed',
    query: 'is querying the sources',
    query_table: `is querying ${file}`,
    ask_each: `is asking of each file in ${where}: ${question}`,
  };
  return activities[name] ?? 'is calculating';
}
