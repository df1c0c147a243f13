/** Reads a data set for a caller who knows the names of its columns, and wants texts. */
import { outputText } from '../workflows/index.ts';
import { openDataset } from './open-dataset.ts';
import { checkValue, openFields } from './open-fields.ts';

/** `read` returns `undefined` for a column that the file lacks. @throws AmpError AMP-1502 */
export async function* readRecords(path: string, onNote: (note: string) => void) {
  const dataset = await openDataset(path, { onNote });
  const fields = openFields(dataset);
  const isTable = dataset.columns !== undefined;

  for await (const row of dataset.rows) {
    const place = `${dataset.unit} ${row.number} of ${dataset.name}`;

    function read(name: string): string | undefined {
      if (isTable && !fields.use(name)) return undefined;
      const value = checkValue(fields.read(row, name), place, name);
      return isTable || value !== undefined ? outputText(value) : undefined;
    }
    yield { place, read };
  }
}
