/** The flag `--env` of `ampmesh up` and `ampmesh add`. */
import { existsSync } from 'node:fs';
import { AmpError } from '../../protocol/errors.ts';
import { environmentFile } from '../../server/service/service-client.ts';
import { readServiceVariables, saveServiceVariables } from '../../server/service/service-file.ts';
import { note } from '../terminal/screen.ts';

/** @throws AmpError AMP-1502 for a variable that is neither set nor saved */
export async function saveVariables(names: readonly string[]): Promise<void> {
  const values = { ...readServiceVariables(), ...process.env };
  const missing = names.find((name) => values[name] === undefined);
  if (missing !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `--env takes the name of a variable, and ${missing.split('=')[0]} is not set.`,
    );
  }
  if (names.length === 0) return;
  const saved = await saveServiceVariables(Object.fromEntries(names.map((name) => [name, values[name]])));
  if (saved.length > 0 && existsSync(environmentFile())) {
    note(`Saved ${saved.join(', ')} in ${environmentFile()}, which only you can read.`);
  }
}
