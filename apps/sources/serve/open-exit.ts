/**
 * The one way out of a source: every request of every kind is evaluated, masked and limited here. The caller has applied
 * the audience and the budget, and writes the access log.
 */

import { randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDiskFull } from '../../../node/internal.ts';
import {
  type Gap,
  type OperationReply,
  type OperationRequest,
  queryLimits,
  type SourceReply,
  type SourceRequest,
} from '../../../protocol/sources/index.ts';
import { matchesFilter, type RecordScope } from '../../documents/client/index.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';
import type { MaskInit } from '../../masking/credentials.ts';
import { toMaskInit } from '../../masking/masker/fields.ts';
import type { Input } from '../kinds/index.ts';
import { openCursor } from '../scan/follow-cursor.ts';
import { openScanner, type Scanner } from '../scan/open-scanner.ts';
import type { Order } from '../scan/order.ts';
import type { Found } from '../scan/scan-inputs.ts';
import { hasRoom } from '../sql/scratch-space.ts';
import { keepGroups } from '../sql/segment-cache.ts';
import { runSql } from '../sql/sql-process.ts';
import { rememberIdlePolls } from './idle-polls.ts';
import { releaseRecords } from './release-records.ts';

export interface Listing {
  readonly inputs: readonly Input[];
  /** The logs that could not be listed, and what the listing assumed. */
  readonly gaps?: readonly Gap[];
  readonly unreadTables?: Order<unknown>['unreadTables'];
  /** Whether a log has been rotated since. */
  hasChanged?(): boolean;
  /** Further columns to mask in this request, as `table.column`. */
  readonly mask?: readonly string[];
  /** The columns that wait for their owner's consent. */
  readonly waitingColumns?: readonly string[];
  /** The tables that a query names, and that are not among the inputs. */
  readonly tableGaps?: readonly Gap[];
  /** False if the columns of an input have changed since, so that a mask may have missed. */
  isStillAllowed?(): Promise<boolean>;
}

export type ShareScope = RecordScope & { readonly deadlineAtMs: number };

/** Inputs under one name and audience: a folder, a command, or an agent's code. */
export interface Share extends MaskInit {
  readonly allowsQueries: boolean;
  listInputs(request: SourceRequest | OperationRequest, scope: ShareScope): Listing | Promise<Listing>;
  /** Changes whenever a follower could get new lines or gaps. */
  readVersion?(): string;
  /** The share's own lookup, match or comparison. With `undefined`, its inputs are scanned. */
  collect?(request: SourceRequest, scope: RecordScope, scanner: Scanner): Promise<Found | undefined>;
}

export interface ExitInit {
  /** If this is absent, queries cache nothing. */
  readonly cacheFolder?: string;
  readonly cursorKey: Uint8Array;
  /** A scanner that the caller closes. */
  readonly scanner?: Scanner;
}

export type Exit = ReturnType<typeof openExit>;

export const scanMs = 10_000;
const attemptsMax = 3;
/** A loader that notices its deadline gives a better reason than a killed process. */
const killGraceMs = 2_000;

/** The cache and the key of an agent that is a source. */
export function readExitInit({ folder, store }: Pick<AgentSeat, 'folder' | 'store'>): ExitInit {
  if (store.load('source-cursor', 'key') === undefined) {
    store.save('source-cursor', 'key', randomBytes(32).toString('hex'));
  }
  return {
    cacheFolder: join(folder, 'query-cache'),
    cursorKey: Buffer.from(store.load('source-cursor', 'key')!, 'hex'),
  };
}

export function openExit(share: Share, { cacheFolder, cursorKey, scanner = openScanner() }: ExitInit) {
  const { unmask, allowsQueries } = share;
  const stopped = new AbortController();
  const running = new Set<Promise<unknown>>();
  const idlePolls = rememberIdlePolls();
  let kept: readonly string[] | undefined;

  function clearCache(): void {
    if (cacheFolder !== undefined) rmSync(cacheFolder, { recursive: true, force: true });
  }
  // The rules may have changed since the cache was written.
  clearCache();

  const isDiskLow = () =>
    cacheFolder !== undefined && existsSync(dirname(cacheFolder)) && !hasRoom(dirname(cacheFolder));

  function listDiskGaps(isQuery: boolean): Gap[] {
    if (!isDiskLow()) return [];
    if (isDiskFull(dirname(cacheFolder!))) {
      return [{ severity: 'assumed', text: 'its disk is full, so it stores nothing.' }];
    }
    return isQuery ? [{ severity: 'assumed', text: 'its disk is nearly full, so it keeps no cache.' }] : [];
  }

  /** A running query would lose its files, or write them again. */
  function forgetWhenIdle(): void {
    if (kept === undefined || cacheFolder === undefined || running.size > 0) return;
    keepGroups(cacheFolder, kept);
    kept = undefined;
  }

  async function list<Request extends SourceRequest | OperationRequest>(request: Request, scope: ShareScope) {
    const { path, deadlineAtMs } = scope;
    const {
      inputs: all,
      gaps,
      mask,
      waitingColumns,
      unreadTables,
      ...checks
    } = await share.listInputs(request, scope);
    const inputs = all.filter((input) => matchesFilter(input, { path }));
    const order: Order<Request> = {
      request,
      inputs,
      gaps,
      ...toMaskInit({ unmask, mask }),
      waitingColumns,
      unreadTables,
      allowsQueries,
      deadlineAtMs,
    };
    return { order, ...checks };
  }

  async function records(request: SourceRequest, given: RecordScope = {}): Promise<SourceReply> {
    const scope = { deadlineAtMs: Date.now() + scanMs, ...given };
    const release = (found: Found) =>
      releaseRecords(request, { ...found, gaps: [...found.gaps, ...listDiskGaps(false)] }, share);
    const own = await share.collect?.(request, given, scanner);
    if (own !== undefined) return release(own);

    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      const { order, isStillAllowed } = await list(request, scope);
      const found = await scanner.scan(order);
      if ((await isStillAllowed?.()) !== false) return release(found);
    }
    throw new Error('its columns kept changing while they were read');
  }

  function run({ request, ...order }: Order<OperationRequest>, signal: AbortSignal): Promise<OperationReply> {
    if (request.kind !== 'query') return scanner.operate({ ...order, request, cursorKey });
    const timeoutMs = Math.max(0, order.deadlineAtMs - Date.now()) + killGraceMs;
    const isLow = isDiskLow();
    // The host needs that space more than the next query does.
    if (isLow && running.size <= 1) clearCache();
    return runSql(
      'query',
      { ...order, request, cacheFolder: isLow ? undefined : cacheFolder },
      { timeoutMs, signal },
    );
  }

  /** A rotation during the read could count a line twice, or not at all. */
  async function runUntilStable(given: OperationRequest, signal: AbortSignal): Promise<OperationReply> {
    const scope = { path: given.path, deadlineAtMs: Date.now() + (given.timeoutMs ?? queryLimits.timeoutMs) };
    const version = given.kind === 'follow' ? share.readVersion?.() : undefined;
    const idle = given.kind === 'follow' && version !== undefined && idlePolls.find(given, version);
    if (idle) return idle;

    // A command must print again from the last line that was read.
    const lastAt =
      given.kind === 'follow' && version === undefined
        ? openCursor(given.cursor, cursorKey)?.[0]?.at
        : undefined;
    const request = lastAt ? { ...given, since: lastAt } : given;

    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      const { order, hasChanged, isStillAllowed, tableGaps = [] } = await list(request, scope);
      const reply = await run(order, signal);
      if ((await isStillAllowed?.()) === false) continue;
      reply.coverage.gaps.unshift(...tableGaps);
      if (hasChanged?.()) continue;
      if (given.kind !== 'follow') reply.coverage.gaps.push(...listDiskGaps(given.kind === 'query'));

      const hasOwnGaps = reply.coverage.gaps.length > (order.gaps?.length ?? 0);
      if (given.kind === 'follow' && version !== undefined && !hasOwnGaps) {
        idlePolls.add(given, version, reply as OperationReply<'follow'>);
      }
      return reply;
    }
    throw new Error('its logs kept rotating while they were read');
  }

  return {
    scanner,
    records,
    async operate(request: OperationRequest, signal?: AbortSignal): Promise<OperationReply> {
      const reply = runUntilStable(request, AbortSignal.any([stopped.signal, ...(signal ? [signal] : [])]));
      if (request.kind === 'query') running.add(reply);
      try {
        return await reply;
      } finally {
        running.delete(reply);
        forgetWhenIdle();
      }
    },
    /** Deletes the cached rows of all other files. */
    keepCached(files: readonly string[]): void {
      const earlier = kept && new Set(kept);
      kept = files.filter((file) => earlier?.has(file) ?? true);
      forgetWhenIdle();
    },
    async close(): Promise<void> {
      stopped.abort();
      scanner.close();
      await Promise.allSettled(running);
      clearCache();
    },
  };
}
