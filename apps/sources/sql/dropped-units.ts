/** Tells the asker if `num` reads a field whose values have units. */
import { quoteText } from '../../../protocol/sources/index.ts';
import { listNames } from '../client/describe-coverage.ts';
import type { QueryContext } from './query-context.ts';

/** A program writes a field's unit always or never, so a sample shows it. */
const sampledLinesMax = 2_000;
const fieldsMax = 8;

/** `from` selects the lines of the query. */
export async function reportDroppedUnits(from: string, { db, names, gaps }: QueryContext): Promise<void> {
  if (!names.usesColumn('text')) return;

  for (const field of [...names.numericFields].slice(0, fieldsMax)) {
    const name = quoteText(field.split('.').at(-1)!);
    const reader = await db.runAndReadAll(String.raw`
      SELECT min(value) FROM (
        SELECT regexp_extract(text, '\b' || regexp_escape(${name}) || '(?:="?|": ?")(-?[\d.]+(?:,\d|\pL)[\pL\d.]{0,16})', 1) AS value
        FROM (SELECT text ${from} AND (contains(text, ${name} || '=') OR contains(text, ${name} || '":')) LIMIT ${sampledLinesMax}))
      WHERE value != '' AND TRY_CAST(value AS DOUBLE) IS NULL
      GROUP BY regexp_replace(value, '[-\d.]+', '0', 'g') ORDER BY 1`);
    const examples = reader.getRows().map(String);
    if (examples.length > 0)
      gaps.push({
        severity: 'assumed',
        text: `num reads only the first number of ${field}, as in ${listNames(examples, 4)}. seconds(text, name) and bytes(text, name) convert units.`,
      });
  }
}
