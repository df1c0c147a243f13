/** Replaces the instructions in the text of an agent file, and leaves every other character as it is. */
import { isDeepStrictEqual } from 'node:util';
import { isMap, isScalar, parseDocument, type Scalar, type YAMLMap } from 'yaml';
import { AmpError } from '../../protocol/errors.ts';

const parse = (text: string) => parseDocument(text, { merge: true });

/** @throws AmpError AMP-1501 if that would change another field, as with a YAML anchor */
export function withInstructions(path: string, text: string, instructions: string): string {
  const document = parse(text);
  const { contents, errors } = document;
  const versions = isMap(contents) && errors.length === 0 ? listVersions(text, contents, instructions) : [];
  const found = versions.find((version) => {
    const edited = parse(version);
    return (
      edited.errors.length === 0 && isDeepStrictEqual(edited.toJS(), { ...document.toJS(), instructions })
    );
  });
  if (found !== undefined) return found;
  throw new AmpError(
    'AMP-1501',
    `The instructions in ${path} cannot be replaced safely. Write them as plain YAML text, without an anchor or alias.`,
  );
}

/** A block of lines is easier to read, but a quoted string can hold any text in any place. */
function listVersions(text: string, map: YAMLMap, instructions: string): readonly string[] {
  const newline = text.includes('\r\n') ? '\r\n' : '\n';
  const pair = map.items.find(({ key }) => isScalar(key) && key.value === 'instructions');
  const firstKeyAt = (map.items[0]!.key as Scalar).range![0];
  const indent = ' '.repeat(firstKeyAt - text.lastIndexOf('\n', firstKeyAt) - 1);
  const quoted = JSON.stringify(instructions);
  const block = (comment = '') =>
    [`|-${comment}`, ...instructions.split('\n').map((line) => line && `${indent}  ${line}`)].join(newline);
  const splice = (from: number, to: number, inserted: string) =>
    text.slice(0, from) + inserted + text.slice(to);

  if (pair === undefined) {
    if (map.flow) return [splice(firstKeyAt, firstKeyAt, `"instructions": ${quoted}, `)];
    const opening = `${text.endsWith('\n') ? '' : newline}${indent}instructions: `;
    return [`${text}${opening}${block()}${newline}`, `${text}${opening}${quoted}${newline}`];
  }
  if (!isScalar(pair.value) || pair.value.anchor !== undefined) return [];
  const [from, valueEnd] = pair.value.range!;
  const to = from + text.slice(from, valueEnd).trimEnd().length;
  if (map.flow) return [splice(from, to, quoted)];
  // A comment follows the header of a block, or else the value.
  const header = /^[|>][-+\d]*([ \t]+#.*)?/.exec(text.slice(from));
  const trailing = header === null ? /^[ \t]+#.*/.exec(text.slice(to))?.[0] : undefined;
  const comment = header?.[1] ?? trailing ?? '';
  const end = to + (trailing?.length ?? 0);
  return [splice(from, end, block(comment)), splice(from, end, `${quoted}${comment}`)];
}
