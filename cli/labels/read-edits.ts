/** What a person has corrected, checked or added in the previous `labels.csv`. A new run keeps it. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCases } from '../../apps/scores/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readCsvField } from '../../protocol/formatting/csv.ts';
import { type LabelledItem, labelColumns, labelsFile } from '../../protocol/job/labels.ts';
import type { Asked } from '../../protocol/selection/index.ts';
import { note } from '../terminal/screen.ts';
import type { Unit } from './list-units.ts';
import { readRows } from './read-rows.ts';

/** A spreadsheet may change the line breaks inside a cell. */
const keyOf = (text: string) => text.replaceAll(/\s+/g, ' ').trim();

export type Edits = Awaited<ReturnType<typeof readEdits>>;

/** @throws AmpError AMP-1502 if the edited file has a mistake */
export async function readEdits(out: string, { text: question, options }: Asked) {
  const {
    cases,
    rows: [names = [], ...rows],
  } = await readPrevious(out);
  const labels = new Map(cases.map(({ ask, answers }) => [keyOf(ask), answers[0]!]));
  const given = { confidence: 1, isTied: false, isChecked: true, votes: [], missing: [] } as const;

  function correct({
    item,
    file,
    text,
  }: Pick<LabelledItem, 'item' | 'file' | 'text'>): LabelledItem | undefined {
    const result = labels.get(keyOf(`${question} ${text}`));
    return result === undefined || options?.includes(result) === false
      ? undefined
      : { ...given, item, file, text, result };
  }

  return {
    /** The text of a file or a section is known only after its vote. */
    correct,
    findChecked: (units: readonly Unit[]): ReadonlyMap<Unit, readonly LabelledItem[]> =>
      new Map(
        units.flatMap((unit) => {
          const item = 'text' in unit && correct({ item: unit.place, file: 0, text: unit.text });
          return item ? [[unit, [item]] as const] : [];
        }),
      ),
    /** A row keeps its added cells if its text is the same, also if it has moved in its file. */
    appendColumns([header, ...fresh]: readonly string[][]): string[][] {
      const isOwn = (name: string) =>
        labelColumns.includes(name.trim().toLowerCase()) || name.startsWith('input: ');
      const added = [...names.keys()].filter((at) => !isOwn(names[at]!));
      const cell = (row: readonly string[] | undefined, at: number) => readCsvField(row?.[at] ?? '');
      const byText = Map.groupBy(rows, (row) => keyOf(cell(row, names.indexOf('text'))));
      const merged = fresh.map((row) => {
        const same = byText.get(keyOf(row[1]!)) ?? [];
        const old =
          same.find((oldRow) => cell(oldRow, names.indexOf('item')) === row[0]) ??
          (same.length === 1 ? same[0] : undefined);
        return [...row, ...added.map((at) => cell(old, at))];
      });
      return [[...header!, ...added.map((at) => cell(names, at))], ...merged];
    },
  };
}

async function readPrevious(out: string) {
  const path = join(out, labelsFile);
  if (!existsSync(path) || !existsSync(join(out, 'job.json'))) return { cases: [], rows: [] };
  try {
    return { cases: await readCases(path, note), rows: readRows(path, readFileSync(path)) };
  } catch (error) {
    if (!(error instanceof AmpError)) throw error;
    throw new AmpError(
      error.code,
      error.what,
      error.facts,
      error,
      'Correct it, or add --fresh to ignore your edits.',
    );
  }
}
