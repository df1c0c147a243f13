/** Earlier versions of an agent file, which are copies beside it: `writer.yaml.1`, `writer.yaml.2`. Also `ampmesh agent restore`. */
import { constants, copyFileSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import { readAgentFile, readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import { AmpError } from '../../protocol/errors.ts';
import { replaceFile } from '../edit-file.ts';
import { confirm } from '../terminal/confirm.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, note, print } from '../terminal/screen.ts';

export const restartAdvice = 'A running agent uses it after a restart.';

function findLatestNumber(path: string): number {
  const prefix = `${basename(path)}.`;
  const endings = readdirSync(dirname(path)).flatMap((name) =>
    name.startsWith(prefix) ? name.slice(prefix.length) : [],
  );
  return Math.max(0, ...endings.filter((ending) => /^[1-9]\d{0,5}$/.test(ending)).map(Number));
}

/** Returns the path of the copy that has the file's previous content. */
export function replaceAgentFile(path: string, content: Buffer): string {
  const copy = `${path}.${findLatestNumber(path) + 1}`;
  copyFileSync(path, copy, constants.COPYFILE_EXCL);
  replaceFile(path, content);
  return copy;
}

/** A unified diff. */
export function describeChange(path: string, before: string, after: string): string {
  const old = before.replaceAll('\r\n', '\n');
  const next = after.replaceAll('\r\n', '\n');
  const options = { context: 3, headerOptions: FILE_HEADERS_ONLY };
  return createTwoFilesPatch(path, path, old, next, undefined, undefined, options).trimEnd();
}

export async function restoreAgent(
  path: string,
  named: string | undefined,
  flags: { readonly yes?: boolean },
): Promise<void> {
  const current = readSaved(path, 'The agent’s file');
  if (named === undefined && findLatestNumber(path) === 0) {
    throw new AmpError('AMP-1502', `There is no earlier version of ${path}, such as ${path}.1.`);
  }
  const source = named ?? `${path}.${findLatestNumber(path)}`;
  const text = readSaved(source, 'The version');
  readAgentFile(source, text);
  if (text === current) return print(`${path} is already the same as ${source}.`);
  print(block(describeChange(path, current, text)));
  const isConfirmed =
    flags.yes === true || (process.stdin.isTTY && (await confirm(`Replace ${path} with ${source}?`)));
  if (!isConfirmed) {
    process.exitCode = exitCodes.failure;
    return note('Nothing was changed. --yes replaces the file without asking.');
  }
  const copy = replaceAgentFile(path, readFileSync(source));
  print(`${path} is now the same as ${source}. ${restartAdvice} The replaced version is ${copy}.`);
}
