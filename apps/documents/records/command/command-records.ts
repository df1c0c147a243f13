/** Answers the source contract from the output of a read-only command or tool. */

import { basename } from 'node:path';
import type { AgentStore } from '../../../../client/connection/index.ts';
import { Limiter, reasonOf } from '../../../../client/internal.ts';
import { countOf } from '../../../../protocol/count-of.ts';
import type { SourceReply, SourceRequest } from '../../../../protocol/sources/index.ts';
import type { MaskInit } from '../../../host/release/credentials.ts';
import { maskFile } from '../../../host/release/mask-file.ts';
import type { RecordScope } from '../../client/index.ts';
import { compareSnapshots } from '../collectors/compare-snapshots.ts';
import { openScanner } from '../open-scanner.ts';
import { decodeLines } from '../readers/open-text.ts';
import { sampleLines } from '../readers/read-log.ts';
import { chooseTimeFormat } from '../readers/timestamps.ts';
import { releaseRecords } from '../release-records.ts';
import type { Input } from '../scan.ts';
import { fillTemplate, isSafeValue, takesIdentifier, takesTime } from './command-template.ts';
import { keepSnapshots, snapshotCharsMax } from './keep-snapshots.ts';
import type { RunWords } from './run-command.ts';

export interface CommandInit extends MaskInit {
  readonly words: readonly string[];
  readonly run: RunWords;
  /** For all runs of one request. */
  readonly timeoutMs: number;
}

const runsMax = { atOnce: 2, waiting: 64, perLookup: 8 } as const;
const snapshotEveryMs = 300_000;
/** The rounds of one question share a run. */
const reuseMs = 2_000;
const scanMs = 4_000;
const hourMs = 3_600_000;
/** What `{since}` means without a window. */
const defaultPastMs = 24 * hourMs;
const timedShareMin = 0.5;

const isLog = (text: string) =>
  (chooseTimeFormat(sampleLines(text), Date.now())?.share ?? 0) >= timedShareMin;

/** `onResult` gets the reason of each failed run, and `undefined` after each other one. */
export function openCommandRecords(
  { words, run, timeoutMs, unmask }: CommandInit,
  store: AgentStore,
  onResult: (problem: string | undefined) => void,
) {
  const file = basename(words[0]!);
  const scanner = openScanner();
  const snapshots = keepSnapshots(store, words, (text) => maskFile(file, text, { unmask }));
  const limiter = new Limiter(runsMax.atOnce, runsMax.waiting);
  const stopped = new AbortController();
  const isFixed = !takesIdentifier(words) && !takesTime(words);
  let last: { readonly key: string; readonly atMs: number; readonly output: Promise<string> } | undefined;

  async function runLimited(filled: readonly string[], deadlineAtMs: number): Promise<string> {
    const signal = AbortSignal.any([
      stopped.signal,
      AbortSignal.timeout(Math.max(1, deadlineAtMs - Date.now())),
    ]);
    const place = await limiter.enter(Infinity, signal);
    try {
      const output = await run(filled, signal);
      onResult(undefined);
      // A key or a table is recognised only before the output is split into records.
      return await maskFile(file, decodeLines(Buffer.from(output)), { unmask });
    } catch (error) {
      if (!stopped.signal.aborted)
        onResult([Object(error).message, Object(error).cause].filter(Boolean).join(': '));
      throw new Error(Object(error).message);
    } finally {
      place.leave();
    }
  }

  function read(request: SourceRequest, deadlineAtMs: number, identifier?: string): Promise<string> {
    const { until = Date.now(), since = until - defaultPastMs } = request;
    // A comparison also needs the time before the window.
    const start = request.kind === 'changes' ? since - Math.max(hourMs, until - since) : since;
    const filled = fillTemplate(words, { since: Math.max(0, start), until }, identifier);
    const key = JSON.stringify(filled);
    if (last?.key !== key || Date.now() - last.atMs > reuseMs)
      last = { key, atMs: Date.now(), output: runLimited(filled, deadlineAtMs) };
    return last.output;
  }

  const scan = (request: SourceRequest, input: Input) =>
    scanner.scan({ request, inputs: [input], unmask, deadlineAtMs: Date.now() + scanMs });

  /** Unless it is a log, the whole output of a run is one record. It counts only if it contains the identifier. */
  async function lookUpEach(request: SourceRequest, deadlineAtMs: number): Promise<SourceReply> {
    const identifiers = (request.identifiers ?? []).filter(isSafeValue);
    const skipped = identifiers.splice(runsMax.perLookup);
    const results = await Promise.allSettled(
      identifiers.map(async (identifier) => {
        const text = (await read(request, deadlineAtMs, identifier)).trim();
        const input: Input = isLog(text)
          ? { kind: 'output', file, text }
          : { kind: 'entries', file, entries: [{ file, text }] };
        return scan({ ...request, identifiers: [identifier] }, input);
      }),
    );

    const replies = results.map((result) =>
      result.status === 'fulfilled'
        ? result.value
        : { records: [], notices: [`A lookup failed: ${reasonOf(result.reason)}.`] },
    );
    const notices = new Set(replies.flatMap((reply) => reply.notices ?? []));
    if (skipped.length > 0)
      notices.add(
        `It skipped ${countOf(skipped.length, 'clue')}, because it takes ${runsMax.perLookup} at a time.`,
      );
    return { records: replies.flatMap(({ records }) => records), notices: [...notices] };
  }

  async function collect(request: SourceRequest, deadlineAtMs: number): Promise<SourceReply> {
    if (takesIdentifier(words))
      return request.kind === 'changes'
        ? { records: [], notices: ['It only looks up identifiers.'] }
        : lookUpEach(request, deadlineAtMs);

    const text = await read(request, deadlineAtMs);
    const isState = isFixed && !isLog(text);
    if (isState && request.kind === 'changes') {
      if (text.length > snapshotCharsMax)
        return { records: [], notices: ['Its output is too long to compare.'] };
      await snapshots.add(text);
      return compareSnapshots(file, snapshots.list(), request);
    }

    const entries = isState
      ? text.split('\n').map((line, at) => ({ file, text: line.trim(), line: at + 1 }))
      : [];
    const input: Input = isState
      ? { kind: 'entries', file, entries: entries.filter((one) => one.text !== '') }
      : { kind: 'output', file, text };
    const { records, notices = [] } = await scan(request, input);
    const isDefaultWindow = takesTime(words) && request.since === undefined;
    return {
      records,
      notices: isDefaultWindow ? ['Without a time window, it reads 24 hours.', ...notices] : notices,
    };
  }

  /** No event says that a command's output would change, so the command is run again. */
  async function takeSnapshot(): Promise<void> {
    // `runLimited` has reported a failure.
    const text = await runLimited(words, Date.now() + timeoutMs).catch(() => undefined);
    if (text === undefined || isLog(text) || text.length > snapshotCharsMax) return;
    await snapshots.add(text).catch((error: unknown) => onResult(reasonOf(error)));
  }

  let snapshot = isFixed ? takeSnapshot() : undefined;
  const timer = setInterval(() => {
    if (isFixed) snapshot = takeSnapshot();
  }, snapshotEveryMs);

  return {
    async answer(
      request: SourceRequest,
      { deadlineAtMs = Infinity }: RecordScope = {},
    ): Promise<SourceReply> {
      return releaseRecords(request, await collect(request, Math.min(deadlineAtMs, Date.now() + timeoutMs)), {
        unmask,
      });
    },
    async close(): Promise<void> {
      clearInterval(timer);
      stopped.abort();
      scanner.close();
      await snapshot;
    },
  };
}
