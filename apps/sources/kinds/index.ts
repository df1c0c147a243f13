/** One row for each kind of source. `source.ts` has their interface, and `test/apps/sources/contract.system.test.ts` their tests. */

import type { SourceKind } from '../source.ts';
import { entriesKind, outputKind, outputTableKind } from './command/index.ts';
import { gitKind } from './git/index.ts';
import { logKind } from './log/index.ts';
import { postgresKind } from './postgres/index.ts';
import { rowsKind } from './rows/index.ts';
import { sqliteKind } from './sqlite/index.ts';
import { tableKind } from './table/index.ts';
import { textKind } from './text/index.ts';

const kinds = {
  log: logKind,
  text: textKind,
  table: tableKind,
  database: sqliteKind,
  postgres: postgresKind,
  git: gitKind,
  output: outputKind,
  'output-table': outputTableKind,
  entries: entriesKind,
  rows: rowsKind,
};

type InputOf<Kind> = Kind extends SourceKind<infer Own> ? Own : never;
export type Input = InputOf<(typeof kinds)[keyof typeof kinds]>;

export const kindOf = (input: Input) => kinds[input.kind] as SourceKind<Input>;
