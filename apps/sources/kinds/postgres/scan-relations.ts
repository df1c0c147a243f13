/** Lets the server find the rows for a lookup, a match or a comparison. A large table is read only through its indexes. */
import { hasBound, quoteName } from '../../../../protocol/sources/index.ts';
import { maskRows } from '../../../masking/mask-rows.ts';
import {
  chooseTimeColumns,
  describeRow,
  listKeySpellings,
  readRowTime,
  toCellNeedles,
  toForeignKeys,
} from '../../scan/rows.ts';
import type { Scan } from '../../scan/scan.ts';
import { selectCell } from './column-types.ts';
import {
  createBindings,
  describeNarrowing,
  isTime,
  type Relation,
  type RelationColumn,
  readTime,
} from './read-catalogue.ts';
import { openSession, type Server, type Session } from './session.ts';

/** About a second of the server's time. */
const scannedBytesMax = 64 * 2 ** 20;
const rowsMax = 20_000;
const batchRows = 500;
const cellCharsMax = 65_536;
const pastMsMin = 3_600_000;
/** A value of another form would make the server refuse the statement. */
const keyForms = [
  { types: ['int2', 'int4', 'int8'], cast: 'int8[]', form: /^-?\d{1,18}$/ },
  { types: ['uuid'], cast: 'uuid[]', form: /^[\da-f]{8}(?:-?[\da-f]{4}){3}-?[\da-f]{12}$/i },
  { types: ['text', 'varchar'], cast: 'text[]', form: /^[^\0]*$/ },
  { types: ['bpchar'], cast: 'bpchar[]', form: /^[^\0]*$/ },
];

type Bindings = ReturnType<typeof createBindings>;

export async function scanRelations(
  file: string,
  server: Server,
  relations: readonly Relation[],
  scan: Scan,
): Promise<void> {
  const shared = new Set(relations.map(({ name }) => name.replace('.', '_')));
  const session = await openSession(server, scan.deadlineAtMs);
  try {
    // A view has no size, and may be slow.
    for (const relation of relations.toSorted((a, b) => Number(a.bytes === 0) - Number(b.bytes === 0))) {
      scan.checkTime();
      scan.collector.begin?.(file, false);
      await scanRelation(file, session, relation, shared, scan).catch((error: Error) =>
        scan.notify(`${file}: ${relation.name} was not read completely: ${error.message}.`, 'unread'),
      );
      await session.rollBack();
    }
  } finally {
    await session.close();
  }
}

async function scanRelation(
  file: string,
  { select }: Session,
  relation: Relation,
  shared: ReadonlySet<string>,
  scan: Scan,
): Promise<void> {
  const table = relation.name.replace('.', '_');
  const bindings = createBindings();
  const times = chooseTimeColumns(relation.columns.filter(isTime));
  const condition = selectRows({ ...relation, name: table }, times, bindings, scan);
  if (condition === undefined) return;
  for (const text of describeNarrowing(relation)) scan.notify(`${table}: ${text}`);
  const foreignKeys = toForeignKeys(relation.foreignKeys, (name) => shared.has(name));

  const columns = relation.columns.map(({ name }) => name);
  const timeColumns = times.map((column) => ({
    position: relation.columns.indexOf(column),
    format: { read: readTime },
  }));
  const key = relation.columns.findIndex(({ isKey }) => isKey);
  const cells = relation.columns.map((column) => `left(${selectCell(column)}::text, ${cellCharsMax})`);
  const time = times.length === 0 ? '1' : `greatest(${times.map(({ name }) => quoteName(name)).join()})`;
  // The newest rows are kept, and a comparison needs them in the order of time.
  const newest = `SELECT ${columns.map(quoteName).join()} FROM ${relation.quoted} WHERE ${condition} ${times.length === 0 ? '' : `ORDER BY ${time} DESC NULLS LAST`} LIMIT ${rowsMax}`;
  await select(
    `DECLARE wanted NO SCROLL CURSOR FOR SELECT ${cells.join()} FROM (${newest}) AS newest ORDER BY ${time}`,
    bindings.values,
  );

  for (let count = 0; count < rowsMax; count += batchRows) {
    const batch = await select(`FETCH ${batchRows} FROM wanted`);
    const texts = batch.map((row) => row.map((cell) => cell ?? ''));
    for (const row of (await maskRows({ table, columns, unmask: scan.unmask }, texts)).rows) {
      const place = `table ${table}${key < 0 ? '' : `, key ${row[key]}`}`;
      scan.collector.add({
        ...describeRow(columns, row, timeColumns[0]),
        at: readRowTime(row, timeColumns, scan.window),
        file,
        table,
        place,
        foreignKeys,
      });
    }
    if (batch.length < batchRows) return;
  }
  scan.notify(`${table}: only ${rowsMax} rows were read. A query reads more.`, 'cut');
}

/** Returns `undefined` if the relation is not to be read. */
function selectRows(
  { name, columns, bytes }: Relation,
  times: readonly RelationColumn[],
  bindings: Bindings,
  scan: Scan,
): string | undefined {
  const { place, needles, isLookup, pastBytes } = scan.collector;
  const isLarge = bytes > scannedBytesMax;
  if (place !== undefined) {
    const [, table, key] = /^table ([^,]+)(?:, key ([^,]+))?/.exec(place) ?? [];
    if (table !== name || (isLarge && key === undefined)) return undefined;
    return key === undefined
      ? 'true'
      : selectKeys(
          columns.filter(({ isKey }) => isKey),
          [key],
          bindings,
        );
  }

  if (isLookup && isLarge) {
    const keys = columns.filter(
      ({ isIndexed, type }) => isIndexed && keyForms.some(({ types }) => types.includes(type)),
    );
    scan.notify(
      `${name} is large, so only whole values of its indexed columns were looked up: ${keys.map((key) => key.name).join(', ') || 'none'}.`,
      'cut',
    );
    return selectKeys(keys, needles!.flatMap(listKeySpellings), bindings);
  }

  if (pastBytes > 0 && times.length === 0) return undefined;
  const bounded =
    isLookup || !hasBound(scan.window) ? [] : times.filter(({ isIndexed }) => isIndexed || !isLarge);
  if (isLarge && bounded.length < Math.max(1, times.length)) {
    scan.notify(
      `${name} is large, so its rows are found only in a time window, by time columns with an index.`,
      'cut',
    );
    if (bounded.length === 0) return undefined;
  }
  return `(${selectTimes(bounded, bindings, scan)}) AND (${selectTexts(columns, toCellNeedles(name, needles), bindings)})`;
}

function selectKeys(columns: readonly RelationColumn[], keys: readonly string[], { bind }: Bindings): string {
  const tests = columns.flatMap(({ name, type }) => {
    const known = keyForms.find(({ types }) => types.includes(type));
    if (known === undefined) return `${selectCell({ name, type })}::text = ANY(${bind(keys, 'text[]')})`;
    const own = keys.filter((key) => known.form.test(key));
    return own.length === 0 ? [] : `${quoteName(name)} = ANY(${bind(own, known.cast)})`;
  });
  return tests.join(' OR ') || 'false';
}

function selectTimes(
  times: readonly RelationColumn[],
  { selectWindow }: Bindings,
  { window, collector }: Scan,
): string {
  const { since = -Infinity, until = Date.now() } = window;
  // A comparison also needs the time before the window.
  const start = collector.pastBytes > 0 ? since - Math.max(pastMsMin, until - since) : since;
  return (
    times.map((time) => selectWindow(time, { since: start, until: window.until })).join(' OR ') || 'true'
  );
}

function selectTexts(
  columns: readonly RelationColumn[],
  needles: readonly string[] | undefined,
  { bind }: Bindings,
): string {
  if (needles === undefined) return 'true';
  const text = `array_to_string(ARRAY[${columns.map((column) => `${selectCell(column)}::text`).join()}], ' ')`;
  // The server's locale may not know the case of other letters.
  const patterns = needles.map(
    (needle) =>
      `%${needle
        .toLowerCase()
        .replaceAll(/[\\%_]/g, '\\$&')
        .replaceAll(/(?![a-z])\p{Ll}|\0/gu, '%')}%`,
  );
  return `lower(${text}) LIKE ANY(${bind(patterns, 'text[]')})`;
}
