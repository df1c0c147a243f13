/** Masks the rows of a table of any kind, and stores them with their types. */

import { appendFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Column,
  describeMaskedComparison,
  hasBound,
  joinWindows,
  quoteName,
  type TimeWindow,
} from '../../../protocol/sources/index.ts';
import { credentialMask } from '../../masking/credentials.ts';
import { maskRows } from '../../masking/mask-rows.ts';
import { toWaitingGaps } from '../consent/describe-waiting.ts';
import type { NamedTable } from '../scan/list-tables.ts';
import { describeUntimed } from '../scan/rows.ts';
import type { OpenTable, TableGap, TableIdentity } from '../source.ts';
import { selectCsv, toCsv } from './database.ts';
import { describeTextOrder, holdsNumbers } from './numeric-texts.ts';
import {
  checkDeadline,
  type QueryContext,
  selectNames,
  selectParquet,
  selectWindow,
} from './query-context.ts';
import { createKey, LimitError } from './segment-cache.ts';
import { isCompared } from './syntax/compared-names.ts';
import { selectRows } from './syntax/select-rows.ts';

interface TableFacts extends TimeWindow {
  /** A dictionary of Parquet would store it as zero. */
  readonly hasNegativeZero: boolean;
  readonly identities: readonly TableIdentity[];
  /** The text columns that hold only numbers. The cache of an earlier release lacks it. */
  readonly numericTexts?: readonly string[];
  readonly copies: number | undefined;
  readonly columns: readonly Column[];
  readonly timeColumn: string | undefined;
  readonly untimedCount: number;
  readonly maskedColumns: readonly string[];
  /** The columns in which a whole value is masked. The cache of an earlier release lacks this field. */
  readonly hiddenColumns?: readonly string[];
  readonly gaps: readonly TableGap[];
}

/** The temporary copy of one table. */
const copyCharsMax = 2 ** 30;
/** A column has the first type that all its values fit. A cast alone would round a fraction, and drop a time of day. */
const widerTypes: Readonly<Record<string, readonly string[]>> = { BIGINT: ['DOUBLE'], DATE: ['TIMESTAMP'] };
const exactForms: Readonly<Record<string, string>> = { BIGINT: '-?[0-9]+', DATE: '[0-9-]+' };

/** Returns a query for the table's rows in the request's window. */
export async function loadRows({ name, table, input }: NamedTable, context: QueryContext): Promise<string> {
  const { order, names, gaps } = context;
  const { since, until } = order.request;
  let cache = table.version === undefined ? context.temporary : context.cache;
  const skipped =
    names.usesColumn(table.costlyColumn ?? '') && !names.isOnlyColumns ? undefined : table.costlyColumn;
  // The key lacks the version, so that new rows replace the old ones.
  const key = createKey(input.file, table.name, table.part?.position, order.unmask?.join(), skipped);
  let facts = cache.readFacts<TableFacts & { version?: string | undefined }>(key);

  if (facts === undefined || facts.version !== table.version || !cache.has(key)) {
    const narrowRows = (columns: readonly Column[], comparable: readonly Column[]) =>
      selectRows(context.db, names.root, { name, columns, comparable });
    const hints =
      table.version === undefined
        ? { since, until, usesColumn: names.usesColumn, constants: names.constants, selectRows: narrowRows }
        : { usesColumn: (column: string) => column !== skipped };
    const narrow = hasBound(order.request) ? await table.openWindow?.({ since, until }) : undefined;
    // An older query may be reading the rows that these would replace.
    if (narrow !== undefined || order.sharesCache) cache = context.temporary;
    const open =
      narrow ?? (await table.open({ ...hints, unmask: order.unmask, deadlineAtMs: order.deadlineAtMs }));
    const copy = join(order.scratch, 'rows');
    const copied = await writeCopy(copy, table.name, open, context);
    const { select, misfits } = await selectTyped(copy, copied.columns, context);
    facts = { ...copied, gaps: [...copied.gaps, ...misfits.map(describeMisfit)], version: table.version };
    await cache.write(key, select, !copied.hasNegativeZero);
    cache.writeFacts(key, facts);
    rmSync(copy);
  }

  const { waiting = [], masked = [] } = Object.groupBy(
    facts.maskedColumns.filter(names.usesColumn),
    (column) => (order.waitingColumns?.includes(`${table.name}.${column}`) ? 'waiting' : 'masked'),
  );
  gaps.push(...toWaitingGaps(waiting.map((column) => `${name}.${column}`)));
  for (const { severity, text, columns } of facts.gaps) {
    if (columns?.some(names.usesColumn) ?? true) gaps.push({ severity, text: `${name}: ${text}` });
  }
  for (const { text, columns } of facts.gaps) {
    if (columns?.some(names.usesColumn)) context.hints.push(`${name}: ${text}`);
  }
  if (masked.length > 0) {
    gaps.push({
      severity: 'masked',
      text: `${name}: credentials in ${masked.join(', ')} are masked, so SQL cannot tell them apart.`,
    });
  }
  // A credential within a text leaves the rest of that text searchable.
  const hidden = table.isStandard ? [] : (facts.hiddenColumns ?? masked);
  const filtered = hidden.filter(names.filtersColumn);
  const compared = masked.filter(
    (column) =>
      filtered.includes(column) ||
      names.comparesColumn(column) ||
      isCompared(order.request.compared ?? [], column),
  );
  gaps.push(...describeMaskedComparison(compared.map((column) => `${name}.${column}`)));

  const ordered = table.isStandard ? [] : (order.request.ordered ?? names.ordered);
  for (const column of facts.numericTexts ?? []) {
    if (names.usesColumn(column) && isCompared(ordered, column)) gaps.push(describeTextOrder(name, column));
  }

  for (const identity of table.identities ?? facts.identities) {
    context.identities.set(`${input.file} ${name} ${identity.id}`, { table: name, ...identity });
  }
  if (hasBound(order.request) && !table.isStandard) {
    const effect = facts.timeColumn
      ? `was applied to ${facts.timeColumn}`
      : 'does not apply, because it has no times';
    gaps.push({ severity: 'assumed', text: `${name}: the window ${effect}.` });
    if (facts.timeColumn && facts.untimedCount > 0) {
      gaps.push({
        severity: 'assumed',
        text: `${name}: ${describeUntimed(facts.untimedCount, facts.timeColumn)}`,
      });
    }
  }
  const read = { name: `${input.file}, table ${name}`, since: facts.since, until: facts.until };
  const earlier = context.read.find((table) => table.name === read.name);
  if (earlier === undefined) context.read.push(read);
  else Object.assign(earlier, joinWindows([earlier, read]));
  context.files.push(cache.pathOf(key));

  const columns = facts.columns.map((column, at) => `v${at} AS ${quoteName(column.name)}`);
  return `SELECT ${table.isStandard ? `${selectNames(context)},` : ''} ${columns.join()}
    FROM ${selectParquet([cache.pathOf(key)])}${facts.copies === undefined ? '' : `, range(${facts.copies})`}
    WHERE ${facts.timeColumn ? selectWindow(context, 'at_ms') : 'true'}`;
}

async function writeCopy(
  copy: string,
  table: string,
  open: OpenTable,
  context: QueryContext,
): Promise<TableFacts> {
  const { time } = open;
  const columns = open.columns.map(({ name }) => name);
  const masked = new Set<string>();
  const hidden = new Set<string>();
  const areNumbers: (boolean | undefined)[] = [];
  const gaps: TableGap[] = [];
  let times: TimeWindow = {};
  let chars = 0;
  let untimedCount = 0;
  let hasNegativeZero = false;
  writeFileSync(copy, '');

  for await (const batch of open.read((gap) => gaps.push(gap))) {
    checkDeadline(context);
    context.temporary.checkDisk();
    const { rows } = await maskRows({ table, columns, unmask: context.order.unmask }, batch);
    for (const [at, name] of columns.entries()) {
      if (rows.some((row) => row[at]?.includes(credentialMask))) masked.add(name);
      if (rows.some((row) => row[at] === credentialMask)) hidden.add(name);
      if (open.columns[at]!.type === 'VARCHAR' && areNumbers[at] !== false) {
        areNumbers[at] = holdsNumbers(rows, at) ?? areNumbers[at];
      }
    }

    const ats = rows.map((row) => time?.read(row[time.position] ?? ''));
    untimedCount += ats.filter((at) => at === undefined).length;
    times = joinWindows([times, ...ats.map((at) => ({ since: at, until: at }))]);
    const text = toCsv(rows.map((row, at) => [...row, ats[at]?.toString() ?? null]));
    hasNegativeZero ||= /"-0(?:\.0+)?"/.test(text);
    chars += text.length;
    if (chars > copyCharsMax) throw new LimitError(`${table} is larger than ${copyCharsMax / 2 ** 30} GiB`);
    appendFileSync(copy, text);
  }

  const timeColumn = time && columns[time.position];
  const { identities = [], copies } = open;
  if (copies !== undefined) times = {};
  return {
    hasNegativeZero,
    identities,
    numericTexts: columns.filter((_, at) => areNumbers[at] && open.columns[at]!.type === 'VARCHAR'),
    copies,
    columns: open.columns,
    timeColumn,
    untimedCount,
    maskedColumns: [...masked],
    hiddenColumns: [...hidden],
    gaps,
    ...times,
  };
}

const describeMisfit = ({ name, type }: Column): TableGap => ({
  severity: 'assumed',
  text: `${name} is text, because some of its values are no ${type}. TRY_CAST(${quoteName(name)} AS ${widerTypes[type]?.[0] ?? type}) makes those null.`,
  columns: [name],
});

/** `misfits` are the columns that fall back to text. */
async function selectTyped(copy: string, columns: readonly Column[], { db }: QueryContext) {
  const texts = columns.map((_, at) => ({ name: `v${at}`, type: 'VARCHAR' }));
  const from = `FROM (${selectCsv(copy, [...texts, { name: 'at_ms', type: 'BIGINT' }])})`;
  // A cast to TIMESTAMP would ignore a zone.
  const cast = (at: number, type: string) =>
    type === 'TIMESTAMP' ? `TRY_CAST(v${at} AS TIMESTAMPTZ)::TIMESTAMP` : `TRY_CAST(v${at} AS ${type})`;

  const candidates = columns.flatMap(({ type }, at) =>
    type === 'VARCHAR' ? [] : [type, ...(widerTypes[type] ?? [])].map((wider) => ({ at, type: wider })),
  );
  const checks = candidates.map(({ at, type }) => {
    const form = exactForms[type] ? `FILTER (regexp_full_match(v${at}, '${exactForms[type]}'))` : '';
    return `count(v${at}) = count(${cast(at, type)}) ${form}`;
  });
  const checkedRows =
    checks.length === 0 ? [] : (await db.runAndReadAll(`SELECT ${checks.join()} ${from}`)).getRows();
  const [fits = []] = checkedRows;

  const typeOf = (at: number) =>
    candidates.find((candidate, index) => candidate.at === at && fits[index])?.type ?? 'VARCHAR';
  return {
    misfits: columns.filter(({ type }, at) => type !== 'VARCHAR' && typeOf(at) === 'VARCHAR'),
    select: `SELECT ${columns.map((_, at) => `${cast(at, typeOf(at))} AS v${at}`).join()}, at_ms ${from}`,
  };
}
