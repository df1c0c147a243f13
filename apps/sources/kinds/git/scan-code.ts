/** Answers a lookup from the checked-out code: `FILE:LINE` with that line and its commit, and a name with its definitions. */
import { join } from 'node:path';
import { showTime } from '../../../../protocol/sources/index.ts';
import { fileBytesMax } from '../../../documents/client/attachment-reader.ts';
import { isPlainText } from '../../../documents/host/extract/is-plain-text.ts';
import { isTranscript } from '../../../documents/host/extract/read-transcript.ts';
import { maskFile } from '../../../masking/mask-file.ts';
import type { Scan } from '../../scan/scan.ts';
import { readWhole } from '../read-file.ts';
import { placeOf } from './commit-entries.ts';
import type { GitInput } from './git-input.ts';
import { readBlobs } from './read-blobs.ts';
import { runGit } from './run-git.ts';

const codeFile = /\.(?:[cm]?[jt]sx?|py|go|rs|rb|php|java|kt|scala|swift|cs|[ch](?:pp)?|cc|exs?|lua|pl|sh)$/;
const codeName = /^[A-Za-z_]\w{2,}(?:\.\w+)*$/;
/** Among many clues, a plain word is seldom meant as a name in code. */
const compoundName = /[a-z][A-Z]|[_.]/;
const keywords =
  'def|defp|class|function\\*?|func(?: \\([^)]*\\))?|fn|fun|sub|struct|enum|interface|trait|type|define';
const definitionLines = 6;
/** A frame that fits more files says too little. */
const framesMax = 3;

export async function scanCode(input: GitInput, scan: Scan): Promise<void> {
  if (input.files.length === 0) return;
  const identifiers = scan.collector.needles ?? [];
  for (const identifier of identifiers) await addFrame(input, identifier, scan);
  await addDefinitions(
    input,
    identifiers.filter(
      (identifier) =>
        codeName.test(identifier) && (identifiers.length === 1 || compoundName.test(identifier)),
    ),
    scan,
  );
}

function readCode({ folder }: GitInput, file: string): string {
  const bytes = readWhole(join(folder, file), fileBytesMax);
  const text = isPlainText(file, bytes.subarray(0, 1_024)) ? bytes.toString() : '';
  return isTranscript(text) ? '' : text;
}

async function addFrame(input: GitInput, identifier: string, scan: Scan): Promise<void> {
  const [, path, number] = /^(.+):(\d{1,7})$/.exec(identifier.replaceAll('\\', '/')) ?? [];
  if (path === undefined) return;
  const line = Number(number);
  // A deployed copy has more folders before the path, and Java names no folder.
  const [longest] = input.files
    .filter((file) => `/${path}`.endsWith(`/${file}`))
    .sort((a, b) => b.length - a.length);
  const files = longest ? [longest] : input.files.filter((file) => file.endsWith(`/${path}`));
  if (files.length > framesMax) {
    return scan.notify(`${identifier} fits ${files.length} files. Give its folder too.`);
  }

  for (const file of files) {
    const text = readCode(input, file);
    const shown = (await maskFile(file, text, scan)).split(/\r?\n/)[line - 1];
    if (!shown) continue;
    const origin = await blame(input, file, text.split(/\r?\n/), line, scan);
    scan.collector.add({
      text: `${identifier}: ${shown.trim()}\n${origin}`,
      file: input.prefix + file,
      line,
      defines: identifier,
    });
  }
}

/** Blames the committed version, because git would run the repository's filters on the working copy. */
async function blame(
  input: GitInput,
  file: string,
  lines: readonly string[],
  line: number,
  { deadlineAtMs }: Scan,
) {
  const repository = { folder: input.folder, deadlineAtMs };
  const [text = ''] = await Array.fromAsync(readBlobs(repository, [`${input.head}:./${file}`]));
  const committed = text.split(/\r?\n/);
  const isUnmoved = lines.slice(0, line).every((line, at) => line === committed[at]);
  const numbers = isUnmoved
    ? [line]
    : committed.flatMap((committedLine, at) => (committedLine === lines[line - 1] ? at + 1 : []));
  if (numbers.length !== 1) return 'its commit is unknown, because the file has uncommitted changes';

  const words = ['blame', '--porcelain', '--no-textconv', `-L${numbers[0]},+1`, input.head, '--', file];
  const [hash] = (await runGit(repository, words)).split(' ', 1);
  const commit = input.commits.find((commit) => commit.hash === hash);
  if (commit === undefined) return 'its commit is not shared';
  if (commit.isBoundary) return 'its commit is unknown, because the clone is shallow';
  return `last changed in ${placeOf(commit)}, ${showTime(commit.at)}: ${commit.message.split('\n', 1)[0]}`;
}

async function addDefinitions(input: GitInput, names: readonly string[], scan: Scan): Promise<void> {
  const shared = new Set(input.files.filter((file) => codeFile.test(file)));
  if (names.length === 0 || shared.size === 0) return;
  const words = ['grep', '-lzIFw', '--no-color', '--no-full-name', ...names.flatMap((name) => ['-e', name])];
  const found = await runGit({ folder: input.folder, deadlineAtMs: scan.deadlineAtMs }, words);
  const patterns = names.map((name) => ({ name, pattern: toDefinitionPattern(name) }));

  for (const file of found.split('\0').filter((path) => shared.has(path))) {
    scan.checkTime();
    const code = readCode(input, file);
    const own = patterns.filter(({ name, pattern }) => code.includes(name) && pattern.test(code));
    const lines = own.length === 0 ? [] : (await maskFile(file, code, scan)).split(/\r?\n/);
    for (const [at, codeLine] of lines.entries()) {
      for (const { name } of own.filter(({ pattern }) => pattern.test(codeLine))) {
        const text = lines.slice(at, at + definitionLines).join('\n');
        scan.collector.add({
          text,
          file: input.prefix + file,
          line: at + 1,
          place: 'definition',
          defines: name,
        });
      }
    }
  }
}

function toDefinitionPattern(given: string): RegExp {
  const name = given.replaceAll('.', '\\.');
  const forms = [
    String.raw`[ \t]*#?(?:[a-z()]+ ){0,3}(?:${keywords}) ${name}\b`,
    String.raw`[ \t]*(?:\w+[ .]){0,3}${name} ?[=:] ?(?:async )?(?:function\b|\([^()\n]*\)[^=\n]{0,80}=>)`,
    String.raw`(?:export )?(?:const |let |var )?${name}(?:: [^=\n]{1,80})? = (?!require\()`,
    String.raw`[ \t]*(?!(?:if|for|while|switch|return|new|else|match)\b)(?:[\w<>[\],*&]+ \*?){0,5}${name}\([^()\n]*\)[\w :<>[\],]{0,80}\{$`,
  ];
  return new RegExp(`^(?:${forms.join('|')})`, 'm');
}
