/** The rounds of a whole statement: find its tables, plan it, collect its parts, and run it on the asker's node. */
import { postToSources } from '../../../../client/internal.ts';
import { isErrorNamed } from '../../../../protocol/errors.ts';
import { type Gap, queryLimits, quoteText, type Rows } from '../../../../protocol/sources/index.ts';
import { failed } from '../ask-sources.ts';
import {
  checkSql,
  checkTables,
  collectParts,
  findError,
  hasResult,
  invalid,
  isCut,
  type Part,
  type PartQuery,
  type QueryRun,
  rejectPart,
} from '../collect-parts.ts';
import { describeSources } from '../describe-coverage.ts';
import { describeCopies, leaveOutServerCopies, noteCommonAncestors } from '../find-copies.ts';
import type { Computed } from '../query-rows.ts';
import type { SelectedSource } from '../select-sources.ts';
import { leaveOutFailing } from '../server-parts.ts';
import { checkPart, fewerRowsAdvice, findRefusal, leaveOutOversized, listNotices } from './check-parts.ts';
import { type FoundTable, findTables, listLayouts } from './find-tables.ts';
import type { Assembly, AssemblyReply, Plan, PlannedPart, PlanReply, PlanRequest } from './plan.ts';

interface WholeRun extends QueryRun {
  readonly sql: string;
  readonly nowMs: number;
  /** All but `lines` and `requests`, for which every source is asked. */
  readonly tables: FoundTable[];
  /** What earlier rounds must report. A source that has not answered there is not awaited again. */
  readonly settled: Part[];
}

/** An SQL error, which the statement as typed may not have. */
type Attempt = Computed | { readonly error: string };

/** @throws AmpError AMP-1502 if the statement is wrong, or would count copies */
export async function queryWhole(given: QueryRun, sql: string, isExplained: boolean): Promise<Computed> {
  const run: WholeRun = { ...given, sql, nowMs: Date.now(), tables: [], settled: [] };
  const plan = await requestPlan(run, { isAsTyped: false });

  let computed: Computed = { results: [], parts: [], gaps: [] };
  if (plan !== undefined) computed = isExplained ? explainPlan(run, plan) : await execute(run, plan);
  return { ...computed, parts: [...run.settled, ...computed.parts] };
}

async function execute(run: WholeRun, plan: Plan): Promise<Computed> {
  const directResult = await runDirectly(run, plan, listOwners(run, plan));
  const first = directResult ?? (await runPlan(run, plan));
  if (!('error' in first)) return first;

  // An owner may fail on rows that the rest of the statement leaves out, or lack a function.
  const second = plan.isAsTyped ? first : await runPlan(run, (await requestPlan(run, { isAsTyped: true }))!);
  if ('error' in second) throw invalid(`${second.error}.`);
  return second.results.length > 0 ? second : { ...second, gaps: [failed(first.error), ...second.gaps] };
}

/** Returns `undefined` if no source that has answered has one of the tables. */
async function requestPlan(run: WholeRun, { isAsTyped }: { isAsTyped: boolean }): Promise<Plan | undefined> {
  const { tables, settled } = run;
  while (tables.every(({ owners }) => owners.size > 0)) {
    const owners = tables.flatMap((table) => [...table.owners.keys()]);
    const layouts = new Map(
      owners.map((owner) => [owner, JSON.stringify(tables.map((table) => table.owners.get(owner)))]),
    );
    const { value: reply, reasons } = await leaveOutFailing(layouts, (sources) =>
      askPlanner(run, sources, isAsTyped),
    );
    for (const [from, reason] of reasons) {
      for (const table of tables) table.owners.delete(from);
      settled.push(rejectPart({ from, bytesMax: 0 }, reason));
    }
    if (reasons.size > 0) continue;
    if ('plan' in reply) return reply.plan;

    if ('invalidTypes' in reply) rejectTypes(run, reply.invalidTypes);
    else {
      const found = await findTables(run, reply.unknownTables, reply.names);
      tables.push(...found.tables);
      settled.push(...found.parts);
    }
  }
  return undefined;
}

/** Plans with the columns of these sources. A table that none of them has keeps all its owners. */
async function askPlanner(run: WholeRun, sources: ReadonlySet<SelectedSource>, isAsTyped: boolean) {
  const tables = run.tables.map(({ name, owners }) => {
    const chosen = new Map([...owners].filter(([source]) => sources.has(source)));
    return { name, layouts: listLayouts({ name, owners: chosen.size > 0 ? chosen : owners }).layouts };
  });
  const request: PlanRequest = { sql: run.sql, nowMs: run.nowMs, tables, isAsTyped };
  const reply = await postToSources<PlanReply>(run.agent, 'plan', request, run.access.signal);
  if ('error' in reply) throw invalid(`${reply.error}.`);
  return reply;
}

function rejectTypes({ tables, settled }: WholeRun, types: readonly string[]): void {
  for (const { owners } of tables) {
    for (const [from, layout] of owners) {
      if (!layout.some(({ type }) => types.includes(type))) continue;
      owners.delete(from);
      settled.push(rejectPart({ from, bytesMax: 0 }));
    }
  }
}

function toQuery(
  run: WholeRun,
  { compared, ordered = [] }: Plan,
  { table, queries, names }: PlannedPart,
): PartQuery {
  const namedTable = run.tables.find(({ name }) => name === table);
  const positions = namedTable && listLayouts(namedTable).positions;
  const silent = new Set(run.settled.filter(({ gap, reply }) => gap && !reply).map(({ from }) => from));

  function sqlFor(source: SelectedSource): string {
    const { head, tail } = queries[positions?.get(source) ?? 0]!;
    const sql = head + names.map((name) => `${quoteText(source[name])} AS ${name}, `).join('') + tail;
    if (sql.length <= queryLimits.sqlCharsMax) return sql;
    throw invalid(
      `The query for ${table} exceeds ${queryLimits.sqlCharsMax} characters.`,
      'Name fewer columns.',
    );
  }

  const sources = run.selection.sources.filter(
    (source) => !silent.has(source) && (positions?.has(source) ?? true),
  );
  // The values of `lines` are checked at the asker, because few of them have a mask.
  return { sources, sqlFor, ...(namedTable && { compared, ordered }) };
}

/** Empty if the statement reads `lines` or `requests`, whose owners only the parts show. */
function listOwners({ tables }: WholeRun, { parts }: Plan): SelectedSource[] {
  const isKnown = parts.every(({ table }) => tables.some(({ name }) => name === table));
  return isKnown ? tables.flatMap(({ owners }) => [...owners.keys()]) : [];
}

/** A source that has all the tables can run the statement itself, and join more rows than it could send. */
function findDirectQuery({ directSql: sql }: Plan, owners: readonly SelectedSource[]): PartQuery | undefined {
  if (sql === undefined || sql.length > queryLimits.sqlCharsMax || new Set(owners).size !== 1) {
    return undefined;
  }
  return { sources: owners.slice(0, 1), sqlFor: () => sql };
}

async function runDirectly(
  run: WholeRun,
  plan: Plan,
  owners: readonly SelectedSource[],
): Promise<Computed | undefined> {
  const query = findDirectQuery(plan, owners);
  if (query === undefined) return undefined;
  const parts = leaveOutServerCopies((await collectParts(run, [query])).flat());
  const reply = parts[0]?.reply;
  if (reply === undefined) return { results: [], parts, gaps: [] };

  // The direct query may have failed. Its parts may still succeed, because each is narrowed on its own.
  const { result } = reply;
  if (result?.columns.length !== plan.columns.length) return undefined;
  refuseCopies(parts);
  const columns = result.columns.map(({ type }, at) => ({ name: plan.columns[at]!.name, type }));
  return {
    results: [{ ...result, columns }],
    parts,
    gaps: [...noteCut(result), ...noteCommonAncestors([parts])],
  };
}

async function runPlan(run: WholeRun, plan: Plan): Promise<Attempt> {
  const received = await collectParts(
    run,
    plan.parts.map((part) => toQuery(run, plan, part)),
  );
  const collected = leaveOutOversized(
    plan,
    received.map((own, at) => leaveOutServerCopies(own).map((part) => checkPart(plan.parts[at]!, part))),
  );
  const parts = collected.flat();
  const error = findError(parts);
  if (error !== undefined && !plan.isAsTyped) {
    run.settled.push(...parts.filter(({ reply }) => reply === undefined));
    return { error };
  }

  for (const [at, own] of collected.entries()) {
    checkSql(own);
    checkTables(
      run.selection,
      [...run.settled, ...own],
      `The table ${plan.parts[at]!.table} does not exist.`,
    );
    refuseCopies(own);
  }
  if (collected.some((own) => !own.some(hasResult))) return { results: [], parts, gaps: [] };

  const refusal = findRefusal(plan, collected);
  if (refusal === undefined) return assemble(run, plan, collected);

  const senders = parts.filter(hasResult).map(({ from }) => from);
  const direct = parts.some(isCut) ? await runDirectly(run, plan, senders) : undefined;
  if (!direct?.results.length) return { results: [], parts, gaps: [refusal] };
  return { ...direct, parts: [...parts.filter((part) => !hasResult(part)), ...direct.parts] };
}

function refuseCopies(parts: readonly Part[]): void {
  const [copies] = describeCopies(parts);
  if (copies !== undefined) throw invalid(copies, 'Without "whole", each source answers for itself.');
}

async function assemble(run: WholeRun, plan: Plan, collected: readonly Part[][]): Promise<Attempt> {
  const { sql, columns, views } = plan;
  const { sources } = run.selection;
  const positions = new Map(sources.map((source, at) => [source, at]));
  const assembly: Assembly = {
    sql,
    columns: [...columns],
    views: [...views],
    senders: sources.map(({ machine, source }) => ({ machine, source })),
    parts: plan.parts.map(({ name, cells }, at) => ({
      name,
      types: cells.map(({ type }) => type),
      sent: collected[at]!.filter(hasResult).map(({ from, reply }) => ({
        sender: positions.get(from)!,
        rows: reply!.result!.rows,
      })),
    })),
  };

  const reply = await postToSources<AssemblyReply>(run.agent, 'assemble', assembly, run.access.signal).catch(
    (error) => {
      if (!isErrorNamed(error, 'bad-usage')) throw error;
      throw invalid(
        `The statement failed at the asker: ${error.what} ${fewerRowsAdvice}`,
        'See docs/sources.md#query-all-machines.',
      );
    },
  );
  if ('error' in reply) return reply;

  const isInvalid = ({ from }: Part) => reply.invalidSenders.includes(positions.get(from)!);
  return {
    results: [reply.result],
    parts: collected.flat().map((part) => (isInvalid(part) ? rejectPart(part) : part)),
    gaps: [...noteCut(reply.result), ...listNotices(plan, collected), ...noteCommonAncestors(collected)],
  };
}

const noteCut = (result: Rows): Gap[] =>
  result.isCut ? [{ severity: 'cut', text: `The result has more than ${result.rows.length} rows.` }] : [];

/** A row for each query that sources would get, and one for the asker's statement. */
function explainPlan(run: WholeRun, plan: Plan): Computed {
  const direct = findDirectQuery(plan, listOwners(run, plan));
  const queries = direct ? [direct] : plan.parts.map((part) => toQuery(run, plan, part));
  const rows = queries.flatMap(({ sources, sqlFor }, at) =>
    [...Map.groupBy(sources, sqlFor)].map(([sql, alike]) => [
      direct ? 'result' : plan.parts[at]!.name,
      describeSources(alike),
      sql,
    ]),
  );
  for (const { name, sql } of direct ? [] : [...plan.views, { name: 'result', sql: plan.sql }]) {
    rows.push([name, 'the asker', sql]);
  }

  const columns = ['name', 'place', 'sql'].map((name) => ({ name, type: 'VARCHAR' }));
  const gaps: Gap[] = [];
  if (plan.rewriteProblem !== undefined && !direct) {
    gaps.push({
      severity: 'assumed',
      text: `The sources cannot filter or aggregate for it. ${plan.rewriteProblem}.`,
    });
  }
  return { results: [{ columns, rows }], parts: [], gaps };
}
