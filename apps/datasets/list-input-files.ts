/** Finds the files that a path, a folder or a pattern names. */
import { globSync, statSync } from 'node:fs';
import { extname, join, resolve, sep } from 'node:path';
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

  return found === undefined ? files : chooseFromFolder(source, files, onNote);
}

function chooseFromFolder(folder: string, files: readonly string[], onNote: DatasetInit['onNote']) {
  const dataFiles = files.filter((path) => formatOf(path) !== undefined);
  const others = files.filter((path) => formatOf(path) === undefined);
  if (dataFiles.length === 0) return files;

  if (others.length > 0) {
    const more = others.length > namedMax ? `, and ${others.length - namedMax} more` : '';
    onNote(
      `These files are no tables and no JSON, so they are left out: ${others.slice(0, namedMax).join(', ')}${more}.`,
    );
  }

  const groups = [...Map.groupBy(dataFiles, formatOf).values()].sort((a, b) => b.length - a.length);
  if (groups.length > 1) {
    const endingOf = ([first]: readonly string[]) => extname(first!);
    const counts = groups.map((group) => `${group.length} ${endingOf(group)}`).join(', ');
    const pattern = join(folder, '**', `*${endingOf(groups[0]!)}`);
    onNote(
      `${folder} has several formats, and all are read: ${counts}. To read one, name "${pattern}" instead.`,
    );
  }
  return dataFiles;
}
