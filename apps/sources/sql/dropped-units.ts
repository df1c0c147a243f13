/** Tells the asker if `num` reads a field whose values have units or separators. */
import { quoteText } from '../../../protocol/sources/index.ts';
import { listNames } from '../client/describe-coverage.ts';
import type { QueryContext } from './query-context.ts';

/** A program writes a field's unit always or never, so a sample shows it. */
const sampledLinesMax = 2_000;
/** Such as `1,010.00`, `1.010.000`, `2,5` and `$5`. */
const formatted = String.raw`[-+]?(?:[\d.]+[,'’\x{a0}\x{202f}]|\d+\.\d+\.|\p{Sc} ?-?)\d[\d.,]{0,24}`;
const spaced = String.raw`[-+]?\d{1,3} \d{3}[\d., ]{0,24}`;
const misreadValue = `(?:(?:=["']?|" ?: *")(${formatted})|(?:=|" ?: *)"(${spaced}))`;

/** `from` selects the lines of the query. */
export async function reportDroppedUnits(from: string, { db, names, gaps }: QueryContext): Promise<void> {
  if (!names.usesColumn('text')) return;

  for (const field of names.numericFields) {
    const name = quoteText(field.split('.').at(-1)!);
    // Only large values have separators, so a sample would miss these values.
    const pattern = String.raw`'\b' || regexp_escape(${name}) || ${quoteText(misreadValue)}`;
    const misread = await db.runAndReadAll(`
      SELECT regexp_extract(text, ${pattern}, 1) || regexp_extract(text, ${pattern}, 2)
      ${from} AND regexp_matches(text, ${pattern}) LIMIT 1`);
    for (const [value] of misread.getRows()) {
      gaps.push({
        severity: 'unread',
        text: `${field} has values such as ${value}, which num cannot read correctly. Use regexp_extract to get the value, and replace to remove its separators.`,
      });
    }

    const reader = await db.runAndReadAll(String.raw`
      SELECT min(value) FROM (
        SELECT regexp_extract(text, '\b' || regexp_escape(${name}) || '(?:="?|": ?")(-?[\d.]+\pL[\pL\d.]{0,16})', 1) AS value
        FROM (SELECT text ${from} AND (contains(text, ${name} || '=') OR contains(text, ${name} || '":')) LIMIT ${sampledLinesMax}))
      WHERE value != '' AND TRY_CAST(value AS DOUBLE) IS NULL
      GROUP BY regexp_replace(value, '[-\d.]+', '0', 'g') ORDER BY 1`);
    const examples = reader.getRows().map(String);
    if (examples.length > 0) {
      gaps.push({
        severity: 'assumed',
        text: `${field} has values with units, such as ${listNames(examples, 4)}, and num ignores the units. To convert them, use seconds(text, name) or bytes(text, name).`,
      });
    }
  }
}
