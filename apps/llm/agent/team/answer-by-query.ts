/**
 * Lets an LLM compute without tools: it writes one SQL statement as plain text. A small LLM does that far better than it
 * fills in a tool's arguments. The answer is the rows and the statement, because nothing can check that it fits the question.
 */

import { AmpError } from '../../../../protocol/errors.ts';
import type { Gap } from '../../../../protocol/job/messages.ts';
import { lostAfterMs } from '../../../../protocol/machines/liveness.ts';
import { fenceRule, oneLine } from '../../../../protocol/models/fence.ts';
import type { QueryResult } from '../../../../protocol/sources/index.ts';
import { citeResult, connectSources, describeSchema, noteCoverage } from '../../../sources/client/index.ts';
import { digestJson } from '../journal.ts';
import type { Block } from '../prompt.ts';
import { askOwnersFor } from '../research/document-access.ts';
import { readFirstCatalogue } from '../research/first-catalogue.ts';
import { type Member, teamOf, think } from './member.ts';
import { describeBackground, userWords } from './prompts.ts';

const attemptsMax = 2;
const shownCharsMax = 4_000;
const system = `You translate questions into SQL for DuckDB. ${fenceRule}`;
const rules = `If the question asks for a count, a sum, an average, a ranking or rows of these tables, reply with one SELECT statement and nothing else. Use as few tables and conditions as you can.
If it asks for a cause, an explanation, advice or what a document says, reply with NONE.

Examples for other tables:
Question: Which shop sold the most bikes?
SELECT shop, count(*) AS bikes FROM sales WHERE item = 'bike' GROUP BY shop ORDER BY bikes DESC LIMIT 1
Question: Why did the import break?
NONE
Question: What does the handbook say about holidays?
NONE`;

/** Returns `undefined` if the question needs no statement, or none has given rows. */
export async function answerByQuery(member: Member, gaps: readonly Gap[], signal: AbortSignal) {
  const schema = mayQuery(member) ? await readFirstCatalogue(member, describeSchema) : undefined;
  if (schema === undefined) return undefined;

  const { agent, ...access } = askOwnersFor(member);
  const sources = connectSources(agent, { ...access, signal, silenceMs: lostAfterMs });
  const blocks: Block[] = [
    { label: 'tables', text: schema },
    `${rules}\n\nToday is ${new Date().toLocaleDateString('sv')}.`,
    ...(await describeBackground(member)),
    `Question: ${userWords(member)}`,
  ];

  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const thought = { step: `statement ${digestJson(blocks)}`, system, blocks: [...blocks] };
    const sql = readStatement(await think(member, signal, (context) => member.loop.write(thought, context)));
    if (sql === undefined) return undefined;

    try {
      const result = await sources.query({ sql, whole: true, ...teamOf(member).research?.window });
      return result.rows.length === 0 ? undefined : toDraft(sql, result, gaps);
    } catch (error) {
      if (!(error instanceof AmpError) || signal.aborted) throw error;
      const text = `${sql}\n${oneLine(error.what, 600)}`;
      blocks.push({ label: 'your statement and its error', text }, 'Reply with a corrected statement.');
    }
  }
  return undefined;
}

/** Attached files and an agent's own tools may have the answer, and a statement cannot read them. */
function mayQuery(member: Member): boolean {
  const { isFrugal, plan } = teamOf(member);

  const { tools = [], documents } = member.init;
  const hasOtherMeans = tools.length + member.job.space.view().files.length > 0;
  return !hasOtherMeans && !isFrugal && !plan?.hasFiles && documents?.share !== 'answers';
}

/** An LLM may put its statement into a code block, or explain it afterwards. */
function readStatement(reply: string): string | undefined {
  const code = /```\w*\n(.*?)```/s.exec(reply)?.[1] ?? reply;
  // Captures the first statement, which begins with `SELECT` or `WITH name AS`, without its semicolon.
  return /^\s*((?:SELECT\s|WITH\s+\w+\s+AS\b).*?)(?:;\s*\n|;?\s*$)/is.exec(code)?.[1];
}

function toDraft(sql: string, result: QueryResult, gaps: readonly Gap[]) {
  const source = citeResult(result, shownCharsMax);
  const { notes, limits } = noteCoverage(result.coverage);
  const text = [
    toCodeBlock(source.text),
    'An LLM wrote this statement, which gave those rows. Check that it asks what you meant:',
    toCodeBlock(sql),
  ].join('\n\n');
  const hasNotices = result.coverage.gaps.length > limits.length;
  return { text, sources: [source], background: [text], gaps, limits: hasNotices ? notes : limits };
}

function toCodeBlock(text: string): string {
  const longest = (text.match(/`+/g) ?? []).reduce((most, { length }) => Math.max(most, length), 2);
  const fence = '`'.repeat(longest + 1);
  return `${fence}text\n${text}\n${fence}`;
}
