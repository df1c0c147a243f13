/** Lets a query count each event once: in copies of a log, in syslog's files by facility, and in a journal beside syslog. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { joinWindows, quoteText } from '../../../protocol/sources/index.ts';
import { withoutRotation } from '../../masking/rotations.ts';
import { listNames } from '../client/describe-coverage.ts';
import type { Input } from '../kinds/index.ts';
import { findRange } from '../kinds/log/find-range.ts';
import { findCopies, noteCopies } from '../scan/find-copies.ts';
import { withLines } from '../scan/open-lines.ts';
import { checkDeadline, type QueryContext } from './query-context.ts';

/** Debian's rsyslog writes the lines of these to `syslog` too. */
const facilityName =
  /^(?:(?:cron|daemon|kern|lpr|mail|ufw|user)\.log|mail\.(?:info|warn|err)|messages|debug)$/;
/** rsyslog takes the time at which it receives an entry, and journalctl may print whole seconds. */
const delayMsMax = 2_000;

/** A query that asks for a file by its name gets all of its lines. */
function isAskedFor(name: string, { names, order }: QueryContext): boolean {
  return names.usesColumn('file') && order.request.sql.includes(name);
}

export async function withoutCopies(inputs: readonly Input[], context: QueryContext): Promise<Input[]> {
  const found = await findCopies(inputs, { mayBeCopy: ({ file }) => !isAskedFor(`'${file}'`, context) });
  context.gaps.push(...noteCopies(found));
  return inputs.filter((input) => !found.copies.has(input));
}

/** Returns a function that gives a condition on the rows of `table`, which must have their text. `undefined` if no line repeats. */
export function compareFacilities(inputs: readonly Input[], context: QueryContext) {
  const listFiles = (own: readonly Input[], isWanted: (name: string) => boolean) =>
    own.filter(({ file }) => isWanted(withoutRotation(basename(file)))).map(({ file }) => quoteText(file));
  const folders = Map.groupBy(
    inputs.filter(({ kind }) => kind === 'log'),
    ({ file }) => dirname(file),
  );
  const pairs = [...folders.values()]
    .map((own) => ({
      whole: listFiles(own, (name) => name === 'syslog'),
      parts: listFiles(
        own,
        (name) =>
          facilityName.test(name) &&
          !isAskedFor(name, context) &&
          !isAskedFor(`${name.split('.')[0]}%`, context),
      ),
    }))
    .filter(({ whole, parts }) => whole.length > 0 && parts.length > 0);
  if (pairs.length === 0) return undefined;

  // A line has its time and its host, so the folders of several hosts need not be told apart.
  const whole = `file IN (${pairs.flatMap((pair) => pair.whole)})`;
  const part = `file IN (${pairs.flatMap((pair) => pair.parts)})`;
  return (table: string) => `NOT (${part} AND hash(text) IN (
    SELECT hash(text) FROM ${table} WHERE ${whole} AND hash(text) IN (SELECT hash(text) FROM ${table} WHERE ${part})))`;
}

/** A condition that leaves out a command's lines which its `copiedTo` logs have. It applies only if all sources are asked. */
export async function selectUncopied([input]: readonly Input[], context: QueryContext): Promise<string> {
  const { order, names, gaps } = context;
  const paths = input?.kind === 'output' ? (input.copiedTo ?? []).filter((path) => existsSync(path)) : [];
  const mayChooseSource =
    ['source', 'kind', 'file'].some(names.asksFor) && /journal|'command'/i.test(order.request.sql);
  if (paths.length === 0 || !order.request.asksAll || mayChooseSource) return 'true';

  const lines = await findCopied(input!, paths, context);
  if (lines.length === 0) return 'true';
  gaps.push({
    severity: 'assumed',
    text: `It leaves out ${countOf(lines.length, 'line')} that ${listNames(paths.map((path) => basename(path)))} had too. Select this source to get them.`,
  });
  return `line NOT IN (SELECT unnest(string_split('${lines}', ','))::BIGINT)`;
}

/** The message of a log line, which follows the time, the host and the program. */
const toMessage = (line: string) => line.slice(line.indexOf(': ') + 1).trim();

async function findCopied(output: Input, paths: readonly string[], context: QueryContext): Promise<number[]> {
  const entries: { readonly line: number; readonly at: number; readonly message: string }[] = [];
  await withLines(output, context.order, async ({ format, readBlocks, mask }) => {
    for (const [index, text] of (await Array.fromAsync(readBlocks(), mask)).flat().entries()) {
      const at = format?.read(text);
      if (at !== undefined) entries.push({ line: index + 1, at, message: toMessage(text) });
    }
  });
  if (entries.length === 0) return [];

  const window = joinWindows(
    [entries[0]!, entries.at(-1)!].map(({ at }) => ({ since: at - delayMsMax, until: at + delayMsMax })),
  );
  const slotOf = (at: number) => Math.floor(at / delayMsMax);
  const waiting = Map.groupBy(entries, ({ at, message }) => `${slotOf(at)} ${message}`);
  const copied: number[] = [];

  function match(at: number, message: string): void {
    const slot = slotOf(at);
    const own = [slot - 1, slot, slot + 1]
      .map((nearSlot) => waiting.get(`${nearSlot} ${message}`))
      .find((all) => all?.length);
    if (own !== undefined) copied.push(own.pop()!.line);
  }

  // The source of a log that cannot be read reports that, and its lines then count here.
  for (const log of paths
    .flatMap(listRotations)
    .filter(({ modifiedAtMs }) => modifiedAtMs >= window.since!)) {
    await Promise.allSettled([
      withLines(log, context.order, async ({ text, format, readBlocks, mask }) => {
        const { start, end } = await findRange(text, format, window);
        for await (const block of readBlocks(start)) {
          checkDeadline(context);
          if (block.position > end) return;
          for (const line of await mask(block)) match(format?.read(line) ?? 0, toMessage(line));
        }
      }),
    ]);
  }
  checkDeadline(context);
  return copied;
}

function listRotations(log: string) {
  return readdirSync(dirname(log))
    .filter((file) => withoutRotation(file) === basename(log))
    .map((file) => {
      const path = join(dirname(log), file);
      return {
        kind: 'log',
        file,
        path,
        modifiedAtMs: statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0,
      } as const;
    });
}
