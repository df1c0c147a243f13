/** Asks which sources have a table, and with which types. The catalogue cannot tell, because it only samples. */
import { quoteName } from '../../../../protocol/sources/index.ts';
import {
  checkSql,
  checkTables,
  collectParts,
  hasResult,
  type Part,
  type QueryRun,
  rejectPart,
} from '../collect-parts.ts';
import type { SelectedSource } from '../select-sources.ts';
import { isMachineColumn, isServer } from '../server-parts.ts';
import type { Layout } from './plan.ts';

export interface FoundTable {
  readonly name: string;
  readonly owners: Map<SelectedSource, Layout>;
}

/**
 * `parts` has the outcomes that a result must report. `names` are the columns that matter.
 * @throws AmpError AMP-1502 if no source has one of the tables
 */
export async function findTables(run: QueryRun, tableNames: readonly string[], names?: readonly string[]) {
  const { sources } = run.selection;
  const received = await collectParts(
    run,
    tableNames.map((name) => ({ sources, sqlFor: () => `FROM ${quoteName(name)} LIMIT 0` })),
  );
  const probed = received.map(rejectOwnMachineColumns);

  const tables = tableNames.map((name, at): FoundTable => {
    const own = probed[at]!;
    checkSql(own);
    checkTables(run.selection, own, `The table ${name} does not exist.`);
    return {
      name,
      owners: new Map(own.filter(hasResult).map(({ from, reply }) => [from, reply!.result!.columns])),
    };
  });
  await Promise.all(tables.map((table) => markEmptyColumns(run, table, names)));

  // An owner reports its coverage with its rows, for the columns that are then read.
  const parts = probed
    .flat()
    .map((part): Part => (hasResult(part) ? { ...part, reply: undefined, rowCount: undefined } : part));
  return { tables, parts };
}

/** A table's own column `machine` replaces the asker's. A server cannot bring that about for the other sources. */
function rejectOwnMachineColumns(parts: readonly Part[]): readonly Part[] {
  const hasColumn = ({ reply }: Part) => reply?.result?.columns.some(isMachineColumn);
  if (parts.filter(hasResult).every(hasColumn)) return parts;

  const reason = 'it is serve-only, and its table has a column machine that other sources lack';
  return parts.map((part) => (isServer(part.from) && hasColumn(part) ? rejectPart(part, reason) : part));
}

/** Where sources disagree on a type, a column without values has no say. A source that cannot count keeps its say. */
async function markEmptyColumns(run: QueryRun, { name, owners }: FoundTable, names?: readonly string[]) {
  const namesakes = Map.groupBy([...owners.values()].flat(), (column) => column.name.toLowerCase());
  const disputed = new Set(
    [...namesakes].flatMap(([key, columns]) =>
      (names?.includes(key) ?? true) && columns.some(({ type }) => type !== columns[0]!.type) ? columns : [],
    ),
  );
  const listDisputed = (source: SelectedSource) =>
    owners.get(source)!.filter((column) => disputed.has(column));
  const sqlFor = (source: SelectedSource) =>
    `SELECT ${listDisputed(source).map((column) => `count(${quoteName(column.name)})`)} FROM ${quoteName(name)}`;
  const sources = [...owners.keys()].filter((source) => listDisputed(source).length > 0);

  for (const { from, reply } of (await collectParts(run, [{ sources, sqlFor }])).flat()) {
    for (const [at, column] of listDisputed(from).entries()) {
      column.isEmpty = reply?.result?.rows[0]?.[at] === '0';
    }
  }
}

/** The distinct layouts, and the position of each owner's among them. */
export function listLayouts({ owners }: FoundTable) {
  const alike = [...Map.groupBy(owners.keys(), (source) => JSON.stringify(owners.get(source))).values()];
  return {
    layouts: alike.map(([first]) => owners.get(first!)!),
    positions: new Map(alike.flatMap((sources, at) => sources.map((source) => [source, at]))),
  };
}
