/** Fetches the columns and the rows that a query needs, as one snapshot. */
import { hash } from 'node:crypto';
import { hasBound, quoteName } from '../../../../protocol/sources/index.ts';
import { createCellJudge, findSettingColumns } from '../../../masking/masker/secret-cells.ts';
import { chooseTimeColumns, describeUntimed } from '../../scan/rows.ts';
import type { OpenTable, TableHints } from '../../source.ts';
import { describeConversions, describeUuidSpellings, isUtc, selectCell, toType } from './column-types.ts';
import { hasKeyLine } from './find-key-lines.ts';
import {
  createBindings,
  describeNarrowing,
  isTime,
  type Relation,
  type RelationColumn,
  readTime,
} from './read-catalogue.ts';
import { openSession, type Server, type Session } from './session.ts';
import { listComparable, writeCondition, writeFirstRows } from './write-selection.ts';

export const fetchedMax = { rows: 1_000_000, chars: 256 * 2 ** 20 } as const;
const batchRows = 2_000;

export async function openRelation(
  server: Server,
  relation: Relation,
  hints: TableHints,
): Promise<OpenTable> {
  const { quoted, columns } = relation;
  const time = chooseTimeColumns(columns.filter(isTime))[0] ?? columns.find(({ type }) => type === 'date');
  // The server has chosen the days that touch the window.
  const readDay = (cell: string) =>
    Math.min(hints.until ?? Infinity, Math.max(hints.since ?? -Infinity, Date.parse(cell))) || undefined;
  // A setting's value is masked by its name, which another column has.
  const settings = findSettingColumns(columns.map(({ name }) => name));
  const labels = [...settings.labels, ...settings.values.map((at) => at - 1)];
  const isUsed = ({ name }: RelationColumn) => hints.usesColumn?.(name) ?? true;
  const cells = columns.map((column, at) =>
    isUsed(column) || column === time || labels.includes(at) ? selectCell(column) : 'NULL',
  );

  const names = {
    table: relation.name.replace('.', '_'),
    columns: columns.map(({ name }) => name),
    unmask: hints.unmask,
  };
  const toColumn = (column: RelationColumn) => ({ name: column.name, type: toType(column) });
  const typed = columns.map(toColumn);
  const selection = (await hints.selectRows?.(typed, listComparable(columns, names).map(toColumn))) ?? {
    anyOf: [[]],
  };
  // A column whose numbers are masked is text, also if no row is selected.
  if (!hints.isForCatalogue) {
    for (const { position } of createCellJudge(names)(columns.map(() => '4711'))) {
      typed[position]!.type = 'VARCHAR';
    }
  }

  const { values, bind, selectWindow } = createBindings();
  const window = time && hasBound(hints) ? selectWindow(time, hints) : 'true';
  const condition = writeCondition(selection, columns, bind);
  const from = `FROM ${quoted} WHERE ${window} AND (${condition})`;
  const firstRows = writeFirstRows(selection, columns);
  const isFew = firstRows !== undefined && selection.first!.count <= fetchedMax.rows;
  const refuse = (size: string) =>
    new Error(
      `it has more than ${size}. Compare a column with a constant, give a shorter time window, or share a view that groups them`,
    );

  return {
    columns: typed,
    time: time && { position: columns.indexOf(time), read: time.type === 'date' ? readDay : readTime },
    async *read(this: OpenTable, report) {
      for (const gap of describeConversions(columns.filter(isUsed), relation)) report(gap);
      for (const gap of describeUuidSpellings(columns.filter(isUsed), hints.constants ?? [])) report(gap);
      for (const text of describeNarrowing(relation)) report({ severity: 'assumed', text });
      if (time?.type === 'timestamp' && hasBound(hints) && !isUtc(relation.zone)) {
        report({
          severity: 'assumed',
          text: `${time.name} has no zone, and counts as UTC. Its server has ${relation.zone}.`,
        });
      }

      const session = await openSession(server, hints.deadlineAtMs);
      const { select, close } = session;
      try {
        const id = hash('sha256', `${await identifyDatabase(session, server)} ${quoted}`);
        this.identities = [{ id, head: await identifyPrimary(session) }];
        if (time?.isNullable && hasBound(hints)) {
          const [untimed] = await select(
            `SELECT count(*) FROM ${quoted} WHERE ${quoteName(time.name)} IS NULL`,
          );
          if (Number(untimed) > 0) {
            report({ severity: 'assumed', text: describeUntimed(Number(untimed), time.name) });
          }
        }
        if (selection.needsOnlyCount) {
          const rows = await select(
            `SELECT (SELECT count(*) ${from}), ${cells.join()} ${from} LIMIT 1`,
            values,
          );
          this.copies = Number(rows[0]?.[0] ?? 0);
          yield rows.map((row) => row.slice(1));
          return;
        }

        const isNarrowed = firstRows !== undefined || selection.anyOf.every((all) => all.length > 0);
        const texts = columns
          .filter((column) => isUsed(column) && toType(column) === 'VARCHAR')
          .map(selectCell);
        const chosen = `${from} ${firstRows ?? `LIMIT ${fetchedMax.rows}`}`;
        // Each bound value must occur in the statement.
        const all = `FROM ${quoted} WHERE ${window} AND (true OR ${condition})`;
        const needsAll = isNarrowed && (await hasKeyLine(session, { quoted, texts, chosen, all, values }));
        const fetched = needsAll ? all : from;
        const ending = needsAll ? '' : (firstRows ?? '');

        const beyond =
          isFew && !needsAll
            ? []
            : await select(`SELECT 1 ${fetched} OFFSET ${fetchedMax.rows} LIMIT 1`, values);
        if (beyond.length > 0) throw refuse(`${fetchedMax.rows} rows`);

        await select(
          `DECLARE wanted NO SCROLL CURSOR FOR SELECT ${cells.join()} ${fetched} ${ending}`,
          values,
        );
        for (let chars = 0; ;) {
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

/** The same under every address, and for a physical replica. A server that hides it is known by its address. */
async function identifyDatabase({ select, rollBack }: Session, { url }: Server): Promise<string> {
  try {
    return String(await select('SELECT system_identifier, current_database() FROM pg_control_system()'));
  } catch {
    await rollBack();
    const { host, pathname } = new URL(url);
    return host + pathname;
  }
}

/** Servers from one image have one identifier, but each has its own start. A standby may follow any of them. */
async function identifyPrimary({ select, rollBack }: Session): Promise<string | undefined> {
  try {
    const [start] = await select(
      'SELECT extract(epoch FROM pg_postmaster_start_time()) WHERE NOT pg_is_in_recovery()',
    );
    return start && hash('sha256', String(start));
  } catch {
    // A server that hides its start may be a standby too.
    await rollBack();
    return undefined;
  }
}
