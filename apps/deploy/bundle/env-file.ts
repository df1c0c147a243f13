/** Reads an env file as `node --env-file` does, and names each value that a shell or another library reads differently. */

import { parseEnv } from 'node:util';
import { AmpError } from '../../../protocol/errors.ts';
import { readSavedText } from '../../host/settings-file.ts';

export interface EnvFile {
  readonly values: Readonly<Record<string, string>>;
  /** Warnings never quote a value. */
  readonly warnings: readonly string[];
}

/** An assignment, whose quoted part may span lines, or else any other line. */
const statement =
  /^[ \t]*(?:export +)?(?<name>[\w.-]+)[ \t]*=(?<quoted>[ \t]*(?:"[^"]*"|'[^']*'|`[^`]*`))?(?<rest>.*)|^.+/gm;

export function readEnvFile(file: string | undefined): EnvFile {
  const text = file === undefined ? '' : readSavedText(file).replaceAll('\r', '');
  const values = parseEnv(text) as Record<string, string>;
  const warnings: string[] = [];
  const seen = new Set<string>();

  for (const { 0: line, groups, index } of text.matchAll(statement)) {
    const { name, quoted = '', rest = '' } = groups!;
    if (/^\s*(#|$)/.test(line)) continue;
    if (name === undefined) {
      warnings.push(`Line ${text.slice(0, index).split('\n').length} of ${file} is not NAME=value.`);
      continue;
    }

    const doubt = Object.hasOwn(values, name) ? findDoubt(quoted.trim(), rest) : 'could not be read.';
    if (doubt !== undefined) warnings.push(`${name} in ${file} ${doubt}`);
    if (seen.has(name)) warnings.push(`${name} in ${file} is set again. The last value applies.`);
    seen.add(name);
  }
  return { values, warnings };
}

/**
 * Sets a variable in the text of an env file, or with `undefined` removes it. All other lines stay as they are.
 * @throws AmpError AMP-1502 if no kind of quotes can hold the value
 */
export function setEnvVariable(text: string, name: string, value: string | undefined): string {
  const own = [...text.matchAll(statement)].filter(({ groups }) => groups!.name === name);
  let rest = text;
  for (const { 0: line, index } of own.toReversed()) {
    rest = rest.slice(0, index) + rest.slice(index + line.length + 1);
  }
  if (value === undefined) return rest;

  const line = ["'", '`', '"']
    .map((quote) => `${name}=${quote}${value}${quote}\n`)
    .find((candidate) => parseEnv(candidate)[name] === value);
  if (line === undefined) throw new AmpError('AMP-1502', `The value of ${name} cannot be saved.`);

  if (own.length > 0) return rest.slice(0, own[0]!.index) + line + rest.slice(own[0]!.index);
  return rest === '' || rest.endsWith('\n') ? rest + line : `${rest}\n${line}`;
}

function findDoubt(quoted: string, rest: string): string | undefined {
  const advice = 'To pass it whole, put it in single quotes, or use --env.';
  const bare = rest.replace(/\s#.*/, '').trim();

  if (quoted !== '' && bare !== '') return `is cut at its second quotation mark. ${advice}`;
  if (/^["'`]/.test(bare)) return 'has no closing quotation mark.';
  if (bare.includes('#') || (quoted === '' && /^\s+#\S/.test(rest))) return `is cut at "#". ${advice}`;
  if (quoted.startsWith("'")) return undefined;

  if (/\$[{(A-Za-z_]/.test(quoted + bare)) {
    return 'has a "$", which is not expanded. Write the final value, in single quotes.';
  }
  if (/\\[\\rt]/.test(quoted)) {
    return 'has an escape, but only \\n is replaced. Write the final value, in single quotes.';
  }
  return undefined;
}
