/** A line of a private key is masked only among the rows around it, so the server must then leave none out. */
import type { Session } from './session.ts';

export interface ChosenRows {
  /** The quoted name of the relation. */
  readonly quoted: string;
  /** An expression for each text that the query reads. */
  readonly texts: readonly string[];
  /** From FROM to LIMIT. */
  readonly chosen: string;
  /** FROM and WHERE, for all rows of the time window. */
  readonly all: string;
  readonly values: readonly unknown[];
}

/** A line of PEM has 64 characters, and one of OpenSSH 70. A hash in hexadecimal is no such line. */
const fullLine = '(^|[^A-Za-z0-9+/])(?![0-9a-f]{64})[A-Za-z0-9+/]{64}([A-Za-z0-9+/]{6})?($|[^A-Za-z0-9+/])';
/** Base64 that is no plain word or number: it has padding, a sign, or a capital inside mixed case. */
const shortLine = String.raw`[A-Za-z0-9+/]{2}=(\W|$)|(?=[A-Za-z0-9+/]{4})([A-Za-z0-9]*[+/]|[a-z][a-z0-9]*[A-Z]|[A-Z0-9][A-Z][A-Z0-9]*[a-z])`;

export async function hasKeyLine(session: Session, rows: ChosenRows): Promise<boolean> {
  const { quoted, texts, chosen, all, values } = rows;
  if (texts.length === 0) return false;

  const exists = async (sql: string) => (await session.select(`SELECT 1 ${sql} LIMIT 1`, values)).length > 0;
  const cells = `array_to_string(ARRAY[${texts.map((text) => `${text}::text COLLATE "C"`).join()}], ' ')`;
  const hasChosen = (form: string) =>
    exists(`FROM (SELECT ${cells} AS cells ${chosen}) AS chosen WHERE cells ~ '${form}'`);
  if (await hasChosen(fullLine)) return true;

  // The last line may be as short as a word. Only the end marker in a later row gives it away.
  const endsKey = `${cells} LIKE '%-----END%PRIVATE KEY%' AND ${cells} NOT LIKE '%-----BEGIN%'`;
  if (!(await canReadPages(session, quoted))) {
    return (await hasChosen(shortLine)) && exists(`${all} AND ${endsKey}`);
  }

  const pages = `SELECT DISTINCT (ctid::text::point)[0]::int8 AS page FROM (SELECT ctid ${chosen}) AS chosen`;
  const startOf = (offset: number) => `('(' || pages.page + ${offset} || ',0)')::tid`;
  return exists(`FROM (${pages}) AS pages, LATERAL (
    SELECT FROM ${quoted} AS near WHERE ctid >= ${startOf(0)} AND ctid < ${startOf(2)} AND ${endsKey} OFFSET 0) AS ends`);
}

/** From version 14, the server reads a range of a table's pages without a scan. A view has none. */
async function canReadPages({ select }: Session, quoted: string): Promise<boolean> {
  const found = await select(
    `SELECT 1 FROM pg_class WHERE oid = $1::regclass AND relkind IN ('r', 'm', 'p')
      AND has_table_privilege(oid, 'SELECT') AND current_setting('server_version_num')::int >= 140000`,
    [quoted],
  );
  return found.length > 0;
}
