/** Fetches the columns and the window that a query needs, as one snapshot. */
import { hasBound, quoteName } from '../../../../protocol/sources/index.ts';
import { findSettingColumns } from '../../../host/release/masker/secret-cells.ts';
import { chooseTimeColumns } from '../../scan/rows.ts';
import type { OpenTable, TableHints } from '../../source.ts';
import { createBindings, isTime, type Relation, type RelationColumn, readTime } from './read-catalogue.ts';
import { openSession, type Server } from './session.ts';

export const fetchedMax = { rows: 1_000_000, chars: 256 * 2 ** 20 } as const;
const batchRows = 2_000;
const types: Readonly<Record<string, string>> = {
  int2: 'BIGINT',
  int4: 'BIGINT',
  int8: 'BIGINT',
  float4: 'DOUBLE',
  float8: 'DOUBLE',
  numeric: 'DOUBLE',
  bool: 'BOOLEAN',
  date: 'DATE',
  timestamp: 'TIMESTAMP',
  timestamptz: 'TIMESTAMP',
};

function toType({ type, declared }: RelationColumn): string {
  const [, digits, scale] = /^numeric\((\d+),(\d+)\)$/.exec(declared) ?? [];
  return Number(digits) <= 38 ? `DECIMAL(38,${scale})` : (types[type] ?? 'VARCHAR');
}

export function openRelation(server: Server, { quoted, columns }: Relation, hints: TableHints): OpenTable {
  const [time] = chooseTimeColumns(columns.filter(isTime));
  // A setting's value is masked by its name, which another column has.
  const settings = findSettingColumns(columns.map(({ name }) => name));
  const labels = [...settings.labels, ...settings.values.map((at) => at - 1)];
  const isUsed = ({ name }: RelationColumn) => hints.usesColumn?.(name) ?? true;
  const cells = columns.map((one, at) =>
    isUsed(one) || one === time || labels.includes(at) ? quoteName(one.name) : 'NULL',
  );
  const { values, selectWindow } = createBindings();
  const from = `FROM ${quoted} WHERE ${time && hasBound(hints) ? selectWindow(time, hints) : 'true'}`;
  const refuse = (size: string) =>
    new Error(`it has more than ${size}. Give a shorter time window, or share a view that groups them`);

  return {
    columns: columns.map((column) => ({ name: column.name, type: toType(column) })),
    time: time && { position: columns.indexOf(time), read: readTime },
    async *read(report) {
      for (const { name } of columns.filter(
        (one) => isUsed(one) && one.type === 'numeric' && toType(one) === 'DOUBLE',
      ))
        report({ severity: 'assumed', text: `${name} has no fixed scale, and is rounded to 15 digits.` });

      const { select, close } = await openSession(server, hints.deadlineAtMs);
      try {
        const beyond = await select(`SELECT 1 ${from} OFFSET ${fetchedMax.rows} LIMIT 1`, values);
        if (beyond.length > 0) throw refuse(`${fetchedMax.rows} rows`);

        await select(`DECLARE wanted NO SCROLL CURSOR FOR SELECT ${cells.join()} ${from}`, values);
        for (let chars = 0; ; ) {
          const rows = await select(`FETCH ${batchRows} FROM wanted`);
          if (rows.length === 0) return;
          for (const row of rows) for (const cell of row) chars += cell?.length ?? 0;
          if (chars > fetchedMax.chars) throw refuse(`${fetchedMax.chars / 2 ** 20} MiB of rows`);
          yield rows;
        }
      } finally {
        await close();
      }
    },
  };
}
