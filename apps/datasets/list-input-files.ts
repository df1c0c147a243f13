/** Finds the files that a path, a folder or a pattern names. */
import { globSync, statSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { type DatasetInit, refuse } from './dataset.ts';
import { formatOf } from './open-dataset.ts';

export interface ListInputFilesInit extends Pick<DatasetInit, 'onNote'> {
  /** The file or folder of the results, which is never an input. */
  readonly out?: string | undefined;
}

const namedMax = 5;
/** `part-2` comes before `part-10`. */
const { compare } = new Intl.Collator('en', { numeric: true });

const statOf = (path: string) => statSync(path, { throwIfNoEntry: false });

/** Returns them in the order of their paths. @throws AmpError AMP-1502 if there is none */
export function listInputFiles(source: string, { out, onNote }: ListInputFilesInit): readonly string[] {
  const found = statOf(source);
  if (source === '-' || found?.isDirectory() === false) return [source];

  // Spark and Hadoop put files such as `_SUCCESS` beside the data.
  const paths =
    found === undefined
      ? globSync(source)
      : globSync('**/*', { cwd: source, exclude: ['**/_*'] }).map((path) => join(source, path));
  const isResult = (path: string) =>
    out !== undefined && (resolve(path) + sep).startsWith(resolve(out) + sep);
  const files = paths.filter((path) => !statOf(path)?.isDirectory() && !isResult(path)).sort(compare);
  if (files.length === 0) refuse(`There is no file ${found === undefined ? '' : 'in '}${source}.`);

  const others = files.filter((path) => formatOf(path) === undefined);
  if (found === undefined || others.length === 0 || others.length === files.length) return files;

  const more = others.length > namedMax ? `, and ${others.length - namedMax} more` : '';
  onNote(
    `These files are no tables and no JSON, so they are left out: ${others.slice(0, namedMax).join(', ')}${more}.`,
  );
  return files.filter((path) => formatOf(path) !== undefined);
}
