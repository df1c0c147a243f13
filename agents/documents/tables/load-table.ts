/** Loads a CSV file or a sheet into DuckDB as the table `t`. Amounts become exact decimals, however they are written. */
import { isUtf8 } from 'node:buffer';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { decodeText } from '../../../protocol/text/index.ts';
import type { TableQuery } from './query-file.ts';

const tableName = /\.(csv|tsv|xls[xmb]?|ods)$/i;
const fileBytesMax = 256 * 2 ** 20;

const quote = (text: string, mark = "'") => `${mark}${text.replaceAll(mark, mark + mark)}${mark}`;

/** A currency sign or a percent sign may stand before or after an amount. */
const signs = '[\\p{Sc}%\\s\\x{a0}\\x{202f}]';
const amount = (group: string, point: string) =>
  `-?${signs}*-?(0|[1-9]\\d*|[1-9]\\d{0,2}(${group}\\d{3})+)(${point}\\d{1,12})?${signs}*`;
/** How amounts are written: with a decimal point, or with a decimal comma. */
const notations = {
  '.': amount("[,'\\s\\x{a0}\\x{202f}]", '\\.'),
  ',': amount('[.\\s\\x{a0}\\x{202f}]', ','),
} as const;

/** Returns a description of the table for the author of a query. @throws Error with the reason */
export async function loadTable(db: DuckDBConnection, query: TableQuery): Promise<string> {
  if (!tableName.test(query.path)) throw new Error('it is not a CSV file or a spreadsheet');
  if (statSync(query.path).size > fileBytesMax)
    throw new Error(`it is larger than ${fileBytesMax / 2 ** 20} MiB`);
  const { path, options, sheets, points } = await prepareCsv(query);
  await db.run(
    `CREATE TABLE raw AS FROM read_csv(${quote(path)}, all_varchar = true, header = true${options})`,
  );
  const [[skipped] = []] = (
    await db.runAndReadAll(
      `SELECT SkipRows FROM sniff_csv(${quote(path)}, all_varchar = true, header = true${options})`,
    )
  ).getRows();
  const titles = Number(skipped) > 0 ? `; the first ${skipped} lines of the file are not in t` : '';
  const names = (await db.runAndReadAll('FROM raw LIMIT 0')).columnNames();
  const columns = [];
  for (const name of names)
    columns.push(`${await convertColumn(db, quote(name, '"'), points)} AS ${quote(name, '"')}`);
  await db.run(`CREATE VIEW t AS SELECT ${columns.join(', ')} FROM raw`);
  const types = (await db.runAndReadAll('FROM t LIMIT 0')).columnTypes();
  const [[rowCount] = []] = (await db.runAndReadAll('SELECT count(*) FROM raw')).getRows();
  const described = names.map((name, at) => `${quote(name, '"')} ${types[at]}`).join(', ');
  return `t has ${rowCount} rows and the columns ${described}${sheets}${titles}`;
}

/** Returns the SQL that gives a column its type. A column with any other value stays text, so that no value is lost. */
async function convertColumn(
  db: DuckDBConnection,
  column: string,
  points: readonly ('.' | ',')[],
): Promise<string> {
  const value = `nullif(trim(${column}), '')`;
  const holdsForAll = async (pattern: string) => {
    const sql = `FROM raw WHERE NOT regexp_full_match(${value}, ${quote(pattern)}) LIMIT 1`;
    return (await db.runAndReadAll(sql)).currentRowCount === 0;
  };
  for (const point of points) {
    if (!(await holdsForAll(notations[point]))) continue;
    const isPlain = point === '.' && (await holdsForAll('[-\\d.]*'));
    const digits = isPlain
      ? value
      : `replace(regexp_replace(${value}, '[^-0-9${point}]', '', 'g'), ',', '.')`;
    const sizes = `SELECT max(length(${digits})), max(length(split_part(${digits}, '.', 2))) FROM raw`;
    const [[length, scale] = []] = (await db.runAndReadAll(sizes)).getRows();
    const width = Number(length) + Number(scale);
    if (length === null || width > 38) break;
    return `CAST(${digits} AS ${width <= 18 && Number(scale) === 0 ? 'BIGINT' : `DECIMAL(${width <= 18 ? 18 : 38}, ${scale})`})`;
  }
  const isDate = await holdsForAll('\\d{4}-\\d\\d-\\d\\d');
  const invalid = `FROM raw WHERE ${value} IS NOT NULL AND try_cast(${value} AS DATE) IS NULL LIMIT 1`;
  return isDate && (await db.runAndReadAll(invalid)).currentRowCount === 0 ? `CAST(${value} AS DATE)` : value;
}

/** DuckDB reads a UTF-8 copy in the scratch folder, and so never gets a path that it could take for a pattern. */
async function prepareCsv({ path, scratch, sheet }: TableQuery) {
  const copy = join(scratch, 'table.csv');
  const bytes = readFileSync(path);
  if (!/^\.[ct]sv$/i.test(extname(path))) {
    const { rows, sheets } = await readSheet(path, bytes, sheet);
    writeFileSync(copy, rows.map((cells) => cells.map((cell) => quote(cell, '"')).join(',')).join('\n'));
    return {
      path: copy,
      options: ", delim = ',', quote = '\"', skip = 0",
      sheets,
      points: ['.', ','] as const,
    };
  }
  const text = isUtf8(bytes) && !bytes.includes(0) ? bytes : Buffer.from(decodeText(bytes)?.text ?? '');
  if (text.length === 0) throw new Error('it has no text');
  writeFileSync(copy, text);
  // Where semicolons separate the cells, "1,250" is more likely one and a quarter.
  const firstLines = text.toString('utf8', 0, 2_000);
  const isEuropean = firstLines.split(';').length > firstLines.split('\n').length - 1;
  return {
    path: copy,
    options: '',
    sheets: '',
    points: isEuropean ? ([',', '.'] as const) : (['.', ','] as const),
  };
}

/** The sheet's table as the index has it: without title rows and hidden cells. */
async function readSheet(path: string, bytes: Buffer, wanted: string | undefined) {
  const { readContent } = await import('../extract/read-file.ts');
  const reading = { skipped: new Set<string>(), missed: new Set<string>(), pictures: new Set<string>() };
  const runTool = async () => ({ failure: 'a query runs no tools' });
  const { blocks } = await readContent(extname(path).slice(1).toLowerCase(), bytes, { ...reading, runTool });
  const tables: { name: string; rows: string[][]; header: string[][] }[] = [];
  let sheet = '';
  const split = ({ text }: { text: string }) =>
    text.split(' | ').map((cell) => cell.replaceAll('\\|', '|').trim());
  for (const block of blocks) {
    if (!('rows' in block)) sheet = block.level === 1 ? block.text : sheet;
    else {
      const count = tables.filter(({ name }) => name === sheet || name.startsWith(`${sheet} #`)).length;
      tables.push({
        name: count === 0 ? sheet : `${sheet} #${count + 1}`,
        header: block.header.map(split),
        rows: block.rows.map(split),
      });
    }
  }
  const cut = [...reading.missed].find((what) => what.startsWith('the rows') || what.startsWith('formulas'));
  if (cut !== undefined) throw new Error(`a query would miss ${cut}`);
  const names = tables.map(({ name }) => `"${name}"`).join(', ');
  const table =
    wanted === undefined ? tables[0] : tables.find(({ name }) => name.toLowerCase() === wanted.toLowerCase());
  if (table === undefined)
    throw new Error(`it has no such table. Its sheets with tables: ${names || 'none'}`);
  const width = [...table.header, ...table.rows].reduce((most, { length }) => Math.max(most, length), 0);
  const fill = (cellAt: (at: number) => string) => Array.from({ length: width }, (_, at) => cellAt(at));
  const header = fill(
    (at) =>
      table.header
        .map((row) => row[at] ?? '')
        .join(' ')
        .trim() || `column${at + 1}`,
  );
  const hidden = reading.skipped.size > 0 ? '; hidden cells are left out' : '';
  return {
    rows: [header, ...table.rows.map((row) => fill((at) => row[at] ?? ''))],
    sheets: `${tables.length > 1 ? `; t is the sheet "${table.name}". All sheets: ${names}` : ''}${hidden}`,
  };
}
