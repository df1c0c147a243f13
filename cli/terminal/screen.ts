/**
 * All terminal output goes through this file. Untrusted text is escaped, so that it cannot move the cursor, hide
 * content or start a line. A string is one line; use `block`, `table` and similar for more.
 */
import wrapAnsi from 'wrap-ansi';
import { escapeHidden, printable, printableJson, printableRow } from '../../protocol/formatting/printable.ts';
import { type Cells, renderTable } from './table.ts';

/** Lines that are safe to print as they are. Only this file makes them. */
class Shown {
  readonly lines: readonly string[];
  /** The prefix of each line, including lines that a narrow terminal wraps. */
  readonly margin: string | undefined;

  constructor(lines: readonly string[], margin?: string) {
    this.lines = lines;
    this.margin = margin;
  }

  toString(): string {
    return this.lines.map((line) => `${this.margin ?? ''}${line}`).join('\n');
  }
}

export type { Shown };
export type Line = string | Shown;

/** Prefix of a wrapped line's continuation, so that it cannot be mistaken for a new line. */
const goesOn = '    ↪ ';
// biome-ignore lint/suspicious/noControlCharactersInRegex: the colours that commands set themselves.
const colours = /(\u001b\[[\d;]*m)/;

/** Prints data to stdout. */
export function print(...lines: readonly Line[]): void {
  write(process.stdout, lines);
}

/** Resolves once stdout has taken all data. Rejects if it could not, for example to a full disk. */
export function flushOutput(): Promise<void> {
  return new Promise((resolve, reject) => {
    process.stdout.write('', (error) => (error ? reject(error) : resolve()));
  });
}

/** Prints messages for the user to stderr. */
export function note(...lines: readonly Line[]): void {
  write(process.stderr, lines);
}

/** Shows a progress line that the next one overwrites. It prints nothing unless stderr is a terminal. */
export function progress(words: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${printableRow(words)}`);
}

/** The rows of {@link live} that are on the screen. */
let liveRows: readonly string[] = [];

/**
 * Shows text that the next call replaces, below all other output. Of a text taller than the terminal, it shows the end.
 * It prints nothing unless stderr is a terminal.
 */
export function live(text: string): void {
  const { isTTY, columns, rows } = process.stderr;
  if (!isTTY) return;
  const width = Math.max(10, (columns || 80) - 1);
  const height = Math.max(1, (rows || 24) - 2);
  const end = printable(text).replaceAll('\t', '  ').split('\n').slice(-height).join('\n');
  drawLive(text === '' ? [] : wrapAnsi(end, width, { hard: true, trim: false }).split('\n').slice(-height));
}

function drawLive(rows: readonly string[]): void {
  const erase = liveRows.length === 0 ? '' : `\u001b[${liveRows.length}F\u001b[J`;
  liveRows = rows;
  if (erase !== '' || rows.length > 0) process.stderr.write(erase + rows.map((row) => `${row}\n`).join(''));
}

/** Draws `task [####    ] 12/40` with {@link progress}, and clears it at the end. */
export function progressBar(task: string, done: number, total: number): void {
  const width = 20;
  const bar = '#'.repeat(Math.floor((width * Math.min(done, total)) / total)).padEnd(width);
  progress(done >= total ? '' : `${task} [${bar}] ${done}/${total}`);
}

/**
 * Wraps multi-line text for printing. Pass a margin to indent untrusted text, so that it cannot be mistaken for the
 * program's own lines.
 */
export function block(text: string, margin?: string): Shown {
  return new Shown(printable(text).split('\n'), margin);
}

export function table(head: readonly string[], rows: Cells): Shown {
  return new Shown(renderTable(head, rows, (process.stdout.isTTY && process.stdout.columns) || undefined));
}

/** Formats JSON with control characters escaped, so that it is safe on a terminal and parses to the same value. */
export function json(value: unknown, indent?: number): Shown {
  return new Shown(printableJson(value, indent).split('\n'));
}

/** Wraps a whole JSON or XML document for printing, with hidden characters escaped. */
export function file(text: string, escapes: 'json' | 'xml'): Shown {
  return new Shown(escapeHidden(text, escapes).replace(/\n$/, '').split('\n'));
}

/** Wraps a line with colour codes. Its text must already have passed through `printableLine`. */
export function coloured(line: string): Shown {
  return new Shown([line.split(colours).map(keepColour).join('')]);
}

/** Formats a shell command for the user to copy. It is never broken into lines. */
export function command(...words: readonly string[]): Shown {
  // A user who ran this through npm has no `ampmesh` on the PATH.
  const viaNpm =
    words[0] === 'ampmesh' && /^("?ampmesh|node cli\/ampmesh)/.test(process.env.npm_lifecycle_script ?? '');
  return new Shown([`  ${viaNpm ? 'npx ' : ''}${words.map(shellWord).join(' ')}`]);
}

/** Quotes any string as one word for a POSIX shell. @see Bash manual, ANSI-C quoting */
export function shellWord(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  if (printableRow(word) === word) return `'${word.replaceAll("'", `'\\''`)}'`;
  const bytes = [...Buffer.from(word)].map((byte) =>
    byte >= 0x20 && byte < 0x7f && byte !== 0x27 && byte !== 0x5c
      ? String.fromCharCode(byte)
      : `\\x${byte.toString(16).padStart(2, '0')}`,
  );
  return `$'${bytes.join('')}'`;
}

function keepColour(part: string, at: number): string {
  return at % 2 === 1 ? part : printableRow(part);
}

function write(stream: NodeJS.WriteStream, lines: readonly Line[]): void {
  const columns = stream.isTTY === true ? stream.columns : undefined;
  const rows = lines.flatMap((line) => {
    if (typeof line === 'string') return wrap(printableRow(line), columns, '', goesOn);
    const { margin } = line;
    if (margin === undefined) return line.lines;
    return line.lines.flatMap((line) => wrap(line, columns, margin, margin));
  });
  const below = liveRows;
  drawLive([]);
  stream.write(`${rows.join('\n')}\n`);
  drawLive(below);
}

function wrap(text: string, columns: number | undefined, first: string, next: string): readonly string[] {
  const isShort = (width: number) => first.length + text.length <= width && /^[ -~…]*$/.test(text);
  if (columns !== undefined && isShort(columns)) return [`${first}${text}`.trimEnd()];
  if (columns === undefined || columns <= next.length * 2) return [`${first}${text}`.trimEnd()];
  const [head = '', ...rest] = wrapAnsi(text, columns - first.length, { hard: true, trim: false }).split(
    '\n',
  );
  if (rest.length === 0) return [`${first}${head}`.trimEnd()];
  const more = wrapAnsi(text.slice(head.length), columns - next.length, { hard: true, trim: false });
  return [`${first}${head}`, ...more.split('\n').map((line) => `${next}${line.trimStart()}`)];
}

const noted = new Set<string>();

/** Like {@link note}, for a line that a command would otherwise repeat with each request. */
export function noteOnce(line: string): void {
  if (!noted.has(line)) note(line);
  noted.add(line);
}

/** Tells a person who runs a command in the foreground how to keep it running. */
export function noteService(): void {
  if (process.stderr.isTTY) {
    noteOnce('This runs until Ctrl-C. "ampmesh add" keeps it running, also after a reboot.');
  }
}

/** Writes a binary file to stdout. The caller must check that this is no terminal. */
export function printBytes(bytes: Uint8Array): void {
  process.stdout.write(bytes);
}
