/** Reads a node's YAML settings file. Values are kept as written text, so YAML never turns them into numbers. */
import { readFileSync } from 'node:fs';
import { isMap, isScalar, isSeq } from 'yaml';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { describeYamlProblem, parseYamlFile } from '../../protocol/text/yaml-file.ts';

export interface FileValue {
  readonly value: unknown;
  /** File, line and column. */
  readonly place: string;
}

/** @throws AmpError AMP-1501 with file, line and column. */
export function readSettingsFile(file: string, names: readonly string[]): ReadonlyMap<string, FileValue> {
  const { document, text, positionOf } = parseYamlFile(readSavedText(file), {
    fail(problem) {
      throw new AmpError('AMP-1501', describeYamlProblem(file, problem), { file });
    },
  });
  const values = new Map<string, FileValue>();
  if (document.contents === null) return values;
  if (!isMap(document.contents)) {
    throw new AmpError('AMP-1501', `${file}:1:1: The file must be a list of "name: value" lines.`, { file });
  }
  for (const { key, value } of document.contents.items) {
    const name = isScalar(key) ? String(key.value) : '';
    const { line, col } = positionOf(key.range[0]);
    const place = `${file}:${line}:${col}`;
    const fail = (what: string): never => {
      throw new AmpError('AMP-1501', `${place}: ${what}`, { file, name });
    };
    const read = (node: typeof value): unknown => {
      if (isSeq<typeof value>(node)) return node.items.map(read);
      if (node !== null && !isScalar(node)) return node.toJS(document);
      if (node === null || node.value === null) {
        return fail(`${name} has no value: give one, or remove the line.`);
      }
      const written = text
        .slice(node.range[0], node.range[1])
        .replace(/^[>|].*/, '')
        .trim();
      // YAML joins such lines with a space: two gates would become one that guards neither.
      if (node.type !== 'BLOCK_LITERAL' && /[^,\s]\s*\n/.test(written)) {
        return fail(`${name} spans several lines. Write it on one line, or begin each list item with "- ".`);
      }
      // The first release took the number, and a mesh of another name is another mesh.
      if (name === 'mesh' && typeof node.value === 'number' && String(node.value) !== node.source) {
        return fail(
          `mesh ${node.source} is read by YAML as the number ${node.value}. Write "${node.source}" in quotes. If nodes have already run with this file, write "${node.value}" instead.`,
        );
      }
      if (name === 'mesh' && written !== written.normalize()) {
        return fail(
          'mesh has decomposed accents, so it differs from the same name as typed on other machines. Type it again, or write the accents as "\\u0308" escapes if nodes have already run with this line.',
        );
      }
      if (name === 'name' && typeof node.value === 'string') return node.value.normalize();
      return typeof node.value === 'number' ? node.source : node.value;
    };
    if (!names.includes(name)) fail(`"${name}" is not a setting.${suggest(name, names)}`);
    values.set(name, { value: read(value), place });
  }
  return values;
}

/** Reads a small text file in any common encoding. @throws AmpError AMP-1501 */
export function readSavedText(file: string): string {
  try {
    return decodeSavedText(readFileSync(file === '-' ? 0 : file)).replaceAll('\r\n', '\n');
  } catch (error) {
    throw new AmpError(
      'AMP-1501',
      `The file ${file} cannot be read: ${(error as Error).message}.`,
      { file },
      error,
    );
  }
}
