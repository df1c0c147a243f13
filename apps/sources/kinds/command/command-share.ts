/** The output of a read-only command or tool as a share. */

import { basename } from 'node:path';
import type { AgentStore } from '../../../../client/connection/index.ts';
import { Limiter, reasonOf } from '../../../../client/internal.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import {
  type Gap,
  lacksData,
  type OperationRequest,
  type SourceRequest,
  showTime,
} from '../../../../protocol/sources/index.ts';
import { matchesFilter, type RecordScope } from '../../../documents/client/index.ts';
import type { MaskInit } from '../../../masking/credentials.ts';
import { maskFile } from '../../../masking/mask-file.ts';
import { compareSnapshots } from '../../scan/collectors/compare-snapshots.ts';
import type { Scanner } from '../../scan/open-scanner.ts';
import type { Found } from '../../scan/scan-inputs.ts';
import type { Listing, ShareScope } from '../../serve/open-exit.ts';
import type { Input } from '../index.ts';
import { decodeLines } from '../log/open-text.ts';
import { readTimes, sampleLines } from '../log/read-log.ts';
import { chooseTimeFormat } from '../log/timestamps.ts';
import { fillTemplate, isSafeValue, takesIdentifier, takesTime } from './command-template.ts';
import { isPartialJournal, partialJournal } from './journal-access.ts';
import { keepSnapshots, snapshotCharsMax } from './keep-snapshots.ts';
import { addNamedRows, isNamedIn } from './named-rows.ts';
import type { RunWords } from './run-command.ts';
import { nameTable, type TableSettings } from './table-settings.ts';

export interface CommandInit extends MaskInit {
  /** The part's name. @default the program's */
  readonly name?: string;
  readonly table?: TableSettings | undefined;
  readonly words: readonly string[];
  readonly run: RunWords;
  /** For all runs of one request. */
  readonly timeoutMs: number;
  readonly allowsQueries?: boolean | undefined;
  /** The paths of logs that get its lines too. */
  readonly copiedTo?: readonly string[] | undefined;
}

interface Output {
  /** Masked, and empty for a table without lines. */
  readonly text: string;
  /** The unmasked output. It is set only for a table, whose rows are masked when they are read. */
  readonly stdout?: string;
  readonly warnings: readonly Gap[];
}

const runsMax = { atOnce: 2, waiting: 64, perLookup: 8 } as const;
const snapshotEveryMs = 300_000;
/** The rounds of one question share a run. */
const reuseMs = 2_000;
const scanMs = 4_000;
const hourMs = 3_600_000;
/** How far back `{since}` lies if the request has no time window. */
const defaultPastMs = 24 * hourMs;
const warningLinesMax = 5;
const timedShareMin = 0.5;

const isLog = (text: string) =>
  (chooseTimeFormat(sampleLines(text), Date.now())?.share ?? 0) >= timedShareMin;

const describeForOwner = ({ message, cause }: Error) => [message, cause].filter(Boolean).join(': ');

const withoutRecords = (severity: Gap['severity'], text: string): Found => ({
  records: [],
  read: [],
  gaps: [{ severity, text }],
});

/** `onResult` gets the reason of each failed run, and `undefined` after each other one. */
export function openCommandShare(
  { name, table, words, run, timeoutMs, unmask, copiedTo, allowsQueries = false }: CommandInit,
  store: AgentStore,
  onResult: (problem: string | undefined) => void,
) {
  const file = basename(words[0]!);
  const tableName = table && nameTable(name ?? file, table);
  const hasLines = table === undefined || table.keepLines === true;
  const snapshots = keepSnapshots(store, words, (text) => maskFile(file, text, { unmask }));
  const limiter = new Limiter(runsMax.atOnce, runsMax.waiting);
  const stopped = new AbortController();
  const isFixed = hasLines && !takesIdentifier(words) && !takesTime(words);
  let printsState = false;
  let last: { readonly key: string; readonly atMs: number; readonly output: Promise<Output> } | undefined;

  async function runLimited(filled: readonly string[], deadlineAtMs: number): Promise<Output> {
    const signal = AbortSignal.any([
      stopped.signal,
      AbortSignal.timeout(Math.max(1, deadlineAtMs - Date.now())),
    ]);
    const place = await limiter.enter(Infinity, signal);
    try {
      let stderr = '';
      /** The runner appends stderr to the output. */
      let appendedCount = 0;
      const failures: Error[] = [];
      function onStderr(text: string): void {
        stderr = text.trim();
        appendedCount = text.length;
      }
      const output = await run(filled, signal, onStderr, (error) => failures.push(error));
      // A key or a table is recognised only before the output is split into records.
      const mask = (text: string) => maskFile(file, decodeLines(Buffer.from(text)), { unmask });
      // Many lines with times are a log, as `docker logs` prints it.
      const isLongLog = () => isLog(stderr) && sampleLines(stderr).length > warningLinesMax;
      const isWarning = stderr !== '' && !isLongLog();
      const warnings = failures.map(
        ({ message }): Gap => ({
          severity: 'unread',
          text: `${message} and an error, so its output may be incomplete.`,
        }),
      );
      const isPartial = isWarning && isPartialJournal(stderr);
      if (isPartial) {
        warnings.push({ severity: 'unread', text: partialJournal });
      } else if (isWarning) {
        warnings.push({ severity: 'assumed', text: `${file} warned: ${await mask(stderr)}` });
      }
      onResult(isPartial ? partialJournal : failures.map(describeForOwner)[0]);
      const stdout = table && output.slice(0, output.length - appendedCount);
      return { text: hasLines ? await mask(output) : '', ...(stdout !== undefined && { stdout }), warnings };
    } catch (error) {
      if (!stopped.signal.aborted) onResult(describeForOwner(Object(error)));
      throw new Error((error as Error).message);
    } finally {
      place.leave();
    }
  }

  function read(
    request: SourceRequest | OperationRequest,
    deadlineAtMs: number,
    identifier?: string,
  ): Promise<Output> {
    const { until = Date.now(), since = until - defaultPastMs } = request;
    // A comparison also needs the time before the window.
    const start = request.kind === 'changes' ? since - Math.max(hourMs, until - since) : since;
    const filled = fillTemplate(words, { since: Math.max(0, start), until }, identifier);
    const key = JSON.stringify(filled);
    if (last?.key !== key || Date.now() - last.atMs > reuseMs) {
      last = { key, atMs: Date.now(), output: runLimited(filled, deadlineAtMs) };
    }
    return last.output;
  }

  function listGaps({ since }: SourceRequest | OperationRequest, { text, warnings }: Output): Gap[] {
    const gaps = [...warnings];
    if (takesTime(words) && since === undefined) {
      gaps.push({ severity: 'assumed', text: 'Without a time window, it reads 24 hours.' });
    }
    if (since === undefined) return gaps;

    // A program may print only its last lines, whatever the window.
    const own = readTimes(text, text, chooseTimeFormat(sampleLines(text), Date.now()));
    if (isLog(text) && own.since! > since) {
      gaps.push({
        severity: 'assumed',
        text: `${file} printed only lines from ${showTime(own.since!)} to ${showTime(own.until!)}.`,
      });
    }
    return gaps;
  }

  async function readTable({ stdout = '' }: Output): Promise<Required<Pick<Listing, 'inputs' | 'gaps'>>> {
    // An idle host does not load the CSV parser.
    const { parseTable } = await import('./parse-table.ts');
    try {
      const { gaps = [], ...parsed } = parseTable(stdout, table!);
      if (parsed.columns.length > 0) {
        return { inputs: [{ kind: 'output-table', file: tableName!, ...parsed }], gaps };
      }
      const text = `${file} printed no rows, so the columns of ${tableName} are unknown. Its part can declare them.`;
      return { inputs: [], gaps: [{ severity: 'assumed', text }] };
    } catch (error) {
      onResult(reasonOf(error));
      throw error;
    }
  }

  function mayUseLines(request: SourceRequest | OperationRequest, { path }: ShareScope): boolean {
    if (!hasLines || takesIdentifier(words) || !matchesFilter({ file }, { path })) return false;
    if (request.kind === 'query') return /lines|requests/i.test(request.sql);
    return request.kind === 'open' ? request.file === file : request.kind !== 'follow' || !printsState;
  }

  function mayUseTable(request: SourceRequest | OperationRequest, { path }: ShareScope): boolean {
    if (tableName === undefined || !matchesFilter({ file: tableName }, { path })) return false;
    if (request.kind === 'query') {
      return request.sql
        .toLowerCase()
        .split(/[^\p{L}\d_]+/u)
        .includes(tableName.toLowerCase());
    }
    return request.kind === 'open' ? request.file === tableName && !hasLines : request.kind === 'describe';
  }

  /** The command runs only for a request that may use its lines or its table. */
  async function listInputs(request: SourceRequest | OperationRequest, scope: ShareScope): Promise<Listing> {
    const usesLines = mayUseLines(request, scope);
    const usesTable = mayUseTable(request, scope);
    if (!usesLines && !usesTable) return { inputs: [] };

    const output = await read(request, Math.min(scope.deadlineAtMs, Date.now() + timeoutMs));
    const lines: Input[] = usesLines ? [{ kind: 'output', file, text: output.text, copiedTo }] : [];
    const gaps = request.kind === 'follow' ? output.warnings : listGaps(request, output);
    if (!usesTable) return { inputs: lines, gaps };

    const own = await readTable(output);
    const inputs = [...lines, ...own.inputs];
    // A query reports `gaps` only if it reads lines.
    if (request.kind === 'query' && !usesLines) return { inputs, tableGaps: [...gaps, ...own.gaps] };
    return { inputs, gaps: [...gaps, ...own.gaps] };
  }

  const scan = (scanner: Scanner, request: SourceRequest, input: Input) =>
    scanner.scan({ request, inputs: [input], unmask, deadlineAtMs: Date.now() + scanMs });

  async function scanState(scanner: Scanner, request: SourceRequest, input: Input): Promise<Found> {
    const found = await scan(scanner, request, input);
    const isNamed =
      request.kind === 'match' &&
      [name ?? file, tableName ?? ''].some((title) => isNamedIn(request.text ?? '', title));
    return isNamed ? addNamedRows(found, await scan(scanner, { ...request, text: '' }, input)) : found;
  }

  async function collectRows(request: SourceRequest, deadlineAtMs: number, scanner: Scanner): Promise<Found> {
    if (request.kind === 'changes') return withoutRecords('assumed', 'It has only its present rows.');

    const output = await read(request, deadlineAtMs);
    const { inputs, gaps } = await readTable(output);
    const [input] = inputs;
    const found = input ? await scanState(scanner, request, input) : { records: [], read: [], gaps: [] };
    return { ...found, gaps: [...listGaps(request, output), ...gaps.filter(lacksData), ...found.gaps] };
  }

  /**
   * The whole output of a run is one record, unless the output is a log. The record counts only if it contains the
   * identifier.
   */
  async function lookUpEach(request: SourceRequest, deadlineAtMs: number, scanner: Scanner): Promise<Found> {
    const identifiers = (request.identifiers ?? []).filter(isSafeValue);
    const skipped = identifiers.splice(runsMax.perLookup);
    const results = await Promise.allSettled(
      identifiers.map(async (identifier) => {
        const output = await read(request, deadlineAtMs, identifier);
        const text = output.text.trim();
        const input: Input = isLog(text)
          ? { kind: 'output', file, text }
          : { kind: 'entries', file, entries: [{ file, text }] };
        const found = await scan(scanner, { ...request, identifiers: [identifier] }, input);
        return { ...found, gaps: [...output.warnings, ...found.gaps] };
      }),
    );

    const replies = results.map((result) =>
      result.status === 'fulfilled'
        ? result.value
        : withoutRecords('unread', `A lookup failed: ${reasonOf(result.reason)}.`),
    );
    const gaps = replies.flatMap((reply) => reply.gaps);
    if (skipped.length > 0) {
      gaps.push({
        severity: 'unread',
        text: `It skipped ${countOf(skipped.length, 'clue')}, because it takes ${runsMax.perLookup} at a time.`,
      });
    }
    return { records: replies.flatMap(({ records }) => records), read: [{ name: file }], gaps };
  }

  async function collect(request: SourceRequest, deadlineAtMs: number, scanner: Scanner): Promise<Found> {
    if (request.skipsLogs) return { records: [], read: [], gaps: [] };
    if (!hasLines) return collectRows(request, deadlineAtMs, scanner);
    if (takesIdentifier(words)) {
      return request.kind === 'changes'
        ? withoutRecords('assumed', 'It only looks up identifiers.')
        : lookUpEach(request, deadlineAtMs, scanner);
    }

    const output = await read(request, deadlineAtMs);
    const { text } = output;
    const isState = isFixed && !isLog(text);
    if (isState && request.kind === 'changes') {
      if (text.length > snapshotCharsMax) {
        return withoutRecords('unread', 'Its output is too long to compare.');
      }
      await snapshots.add(text);
      const compared = compareSnapshots(file, snapshots.list(), request);
      return { ...compared, gaps: [...output.warnings, ...compared.gaps] };
    }

    const entries = isState
      ? text.split('\n').map((line, at) => ({ file, text: line.trim(), line: at + 1 }))
      : [];
    const input: Input = isState
      ? { kind: 'entries', file, entries: entries.filter((entry) => entry.text !== '') }
      : { kind: 'output', file, text };
    const found = await (isState ? scanState : scan)(scanner, request, input);
    return { ...found, gaps: [...listGaps(request, output), ...found.gaps] };
  }

  /** No event says that a command's output would change, so the command is run again. */
  async function takeSnapshot(): Promise<void> {
    // `runLimited` has reported a failure.
    const text = (await runLimited(words, Date.now() + timeoutMs).catch(() => undefined))?.text;
    printsState = Boolean(text) && !isLog(text!);
    if (text === undefined || isLog(text) || text.length > snapshotCharsMax) return;
    await snapshots.add(text).catch((error: unknown) => onResult(reasonOf(error)));
  }

  let snapshot = isFixed ? takeSnapshot() : undefined;
  const timer = setInterval(() => {
    if (isFixed) snapshot = takeSnapshot();
  }, snapshotEveryMs);

  return {
    unmask,
    allowsQueries,
    listInputs,
    collect: (request: SourceRequest, { deadlineAtMs = Infinity }: RecordScope, scanner: Scanner) =>
      collect(request, Math.min(deadlineAtMs, Date.now() + timeoutMs), scanner),
    async close(): Promise<void> {
      clearInterval(timer);
      stopped.abort();
      await snapshot;
    },
  };
}
