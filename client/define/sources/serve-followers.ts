/**
 * `onRecord`. A follower works in turns. Each turn is a call with the follower's name as its key, and the cursor is that
 * key's state. So one replica follows at a time, and any other can continue. `python/ampmesh/define/followers.py` does the same.
 *
 * While the keepers are away, the replica that asks for turns follows from a cursor in memory. The stored cursor stays
 * where it is, so lines may repeat afterwards, but none is lost.
 */

import { AmpError } from '../../../protocol/errors.ts';
import { reasonOf, sleep, within } from '../../connection/index.ts';
import { areKeepersAway } from '../../queue/index.ts';
import { endScope } from '../../scope/index.ts';
import { isOwnTurn } from '../agent/run-once.ts';
import { openScope, runInScope, type Scope } from '../handlers/handler-scope.ts';
import { serveStates } from '../keyed/serve-states.ts';
import { deriveId } from '../keyed/texts.ts';
import { createSkillRunner } from '../serving/run-skill.ts';
import type { ServeSkillsInit } from '../serving/serve-skills.ts';
import { defineSkill } from '../skills/define-skill.ts';
import type { AgentDefinition, KeyedWork, RecordBatch, RecordFollower, Self } from '../types.ts';

interface Progress {
  cursor?: string | undefined;
  /** The ids of the lasting gaps that the handler has been given. */
  reported: readonly string[];
}

/** The progress that this replica has made. */
interface Remembered {
  /** The stored cursors that lead to `progress`. */
  readonly follows: readonly (string | undefined)[];
  readonly progress: Progress;
  readonly atMs: number;
}

type Turn = Pick<KeyedWork<Progress>, 'key' | 'state' | 'signal'> &
  Partial<Pick<KeyedWork<Progress>, 'deadlineAt' | 'traceparent'>>;

export interface ServeFollowersInit extends ServeSkillsInit {
  /** Returns a `self` for the library's own calls, which are not shown as activity. */
  readonly quietSelfIn: (scope?: Scope) => Self;
}

/** A fleet's cursor is large, so it is stored this long after a batch, and not with each. */
const storeAfterMs = 5_000;
const quietTurnMs = 30_000;
const turnMsMax = 600_000;
/** A shutdown waits for the running request. */
const waitMs = 2_000;
/** Records that arrive within this time share a batch. */
const pauseMs = 1_000;
const retryMs = 5_000;
/** A silent host keeps its place in the cursor, so the other hosts need not wait for it. */
const silenceMs = 2_000;
const checkKeepersMs = 3_000;
/** Another replica has continued from an older cursor, so its lines would only repeat. */
const rememberedMsMax = 60_000;

export function serveFollowers(definition: AgentDefinition, self: Self, init: ServeFollowersInit) {
  const { hint, onError } = init;
  const followers = new Map(Object.entries(definition.onRecord ?? {}));
  const turn = defineSkill({
    name: 'amp-records',
    description: 'Follows records',
    state: { name: nameState(definition.name), initial: { reported: [] } as Progress },
    llm: 'hide',
  });
  const started = Promise.withResolvers<void>();
  const remembered = new Map<string, Remembered>();
  /** By key: the turn that runs in this process. */
  const running = new Map<string, Promise<void>>();
  /** The keys whose turn the keepers have given to this process. */
  const wanted = new Set<string>();
  let isStopping = false;

  async function requestTurns(key: string): Promise<void> {
    const caller = init.quietSelfIn();

    while (!isStopping) {
      const nextAt = Date.now() + pauseMs;
      try {
        if (await isOwnTurn(self, key)) {
          await awaitTurn(key, caller.call(turn, '', { key, timeoutMs: turnMsMax }));
        }
      } catch (error) {
        if (!isStopping) hint(`${self.name} is not following "${key}", and tries again: ${reasonOf(error)}`);
      }
      await sleep(Math.max(0, nextAt - Date.now()), self.signal);
    }
  }

  async function awaitTurn(key: string, call: Promise<unknown>): Promise<void> {
    const ended = Promise.allSettled([call]);
    while (!isStopping && (await within(ended, checkKeepersMs)) === undefined) {
      if (!wanted.has(key) && (await areKeepersAway(self.agent))) await followWithoutKeepers(key);
    }
    await call;
  }

  async function followWithoutKeepers(key: string): Promise<void> {
    hint(`${self.name} follows "${key}" without the keepers, so lines may be delivered again later.`);
    let isAway = true;
    async function awaitKeepers(): Promise<void> {
      while (isAway && !isStopping) isAway = await areKeepersAway(self.agent);
    }
    void awaitKeepers();

    while (isAway && !isStopping && !wanted.has(key)) {
      const known = remembered.get(key);
      const isRecent = known !== undefined && Date.now() - known.atMs < rememberedMsMax;
      const work = { key, signal: self.signal, state: isRecent ? known.progress : { reported: [] } };
      const follows = isRecent ? known.follows : [undefined];
      await runAlone(work, () => follows, pauseMs);
    }
    isAway = false;
  }

  async function takeTurn(work: KeyedWork<Progress>): Promise<void> {
    wanted.add(work.key);
    // A handler that hangs in an earlier turn must not block this one.
    if (running.has(work.key)) await within(Promise.allSettled([running.get(work.key)]), quietTurnMs);
    const stored = work.state.cursor;
    const known = remembered.get(work.key);
    if (known?.follows.includes(stored) && Date.now() - known.atMs < rememberedMsMax) {
      work.state = known.progress;
    }
    // The end of this turn may or may not be stored.
    await runAlone(work, () => [stored, work.state.cursor], quietTurnMs).finally(() =>
      wanted.delete(work.key),
    );
  }

  function runAlone(work: Turn, listFollowed: () => Remembered['follows'], quietMs: number): Promise<void> {
    const ended = runTurn(work, quietMs).finally(() => {
      running.delete(work.key);
      remembered.set(work.key, { follows: listFollowed(), progress: work.state, atMs: Date.now() });
    });
    running.set(work.key, ended);
    return ended;
  }

  async function runTurn(work: Turn, quietMs: number): Promise<void> {
    const { key, signal, deadlineAt = Infinity, traceparent } = work;
    const follower = followers.get(key);
    // During an upgrade, the follower with this key may exist only in another version of the agent.
    if (follower === undefined) return;

    // The turn's scope has no journal, so that the keepers store no records.
    const own = deadlineAt === Infinity ? undefined : deadlineAt;
    const scope = openScope({ signal, deadlineAt: own, traceparent, isReaction: true });
    await started.promise;

    try {
      await runInScope(scope, () => deliverBatches(follower, work, scope, quietMs));
    } catch (error) {
      signal.throwIfAborted();
      // The turn still succeeds, which stores the cursor of the batches before this one.
      self.agent.work.begin('skill', turn.name).fail(error);
      onError(error);
      await sleep(retryMs, signal);
    } finally {
      endScope(scope, false);
    }
  }

  async function deliverBatches(follower: RecordFollower, work: Turn, scope: Scope, quietMs: number) {
    const reader = init.quietSelfIn(scope);
    let endAt = Date.now() + quietMs;

    while (!isStopping && Date.now() < endAt) {
      const nextAt = Date.now() + pauseMs;
      const isFirst = work.state.cursor === undefined;
      const { batch, progress, hasMore } = await readBatch(reader, follower, work.state);
      work.signal.throwIfAborted();

      if (batch.gaps.length > 0) hint(`${self.name} has a gap in "${work.key}": ${describeGaps(batch)}`);
      if (batch.records.length + batch.gaps.length > 0) {
        init.note(`← records for ${work.key}: ${batch.records.length}`);
        endAt = Math.min(endAt, Date.now() + storeAfterMs);
        await follower.handle(batch, init.selfIn(scope));
      }
      work.state = progress;

      // Until the first cursor is stored, a restart would begin at a later line.
      if (isFirst && progress.cursor !== undefined) return;
      if (!hasMore) await sleep(Math.max(0, nextAt - Date.now()), work.signal);
    }
  }

  const handler = turn.handle((_, __, work) => takeTurn(work).then(() => ''), {
    concurrency: followers.size + 1,
  });
  const stopTurns = serveStates([createSkillRunner(handler, self, init)], self, {
    ...init,
    note: () => undefined,
  });

  return {
    start(): void {
      started.resolve();
      for (const key of followers.keys()) requestTurns(key).catch(onError);
    },
    /** Unless the running turns are given back, they end after their batch and store their cursors. */
    stop(giveBack: boolean): Promise<unknown> {
      isStopping = true;
      started.resolve();
      return stopTurns(giveBack);
    },
  };
}

/** An agent's name may be longer than a state's, and have other characters. */
function nameState(agent: string): string {
  return `records-${agent.replaceAll(/[^\w-]/g, '').slice(0, 16)}-${deriveId(agent).slice(0, 6)}`;
}

async function readBatch({ sources }: Self, { handle: _, ...filter }: RecordFollower, before: Progress) {
  const { records, cursor, hasMore, coverage } = await sources
    .follow({ ...filter, cursor: before.cursor, waitMs, silenceMs })
    .catch((error: unknown) => {
      // For example, no machine matches the selector yet.
      const text = error instanceof AmpError ? error.what : reasonOf(error);
      const gaps: RecordBatch['gaps'] = [{ severity: 'failed', text }];
      return { records: [], cursor: before.cursor, hasMore: false, coverage: { gaps } };
    });

  const known = new Set(before.reported);
  const open = coverage.gaps.filter(({ severity }) => ['failed', 'unread', 'cut'].includes(severity));
  // The first cursor must not depend on the handler, so lasting gaps wait for the next batch.
  const due = before.cursor === undefined && cursor !== undefined ? [] : open;
  const gaps = due.filter((gap) => gap.severity === 'cut' || !known.has(identifyGap(gap)));
  return { batch: { records, gaps }, progress: { cursor, reported: due.map(identifyGap) }, hasMore };
}

/** The reason why a source fails can change during one outage. */
function identifyGap({ severity, machine = '', source = '', text }: RecordBatch['gaps'][number]): string {
  return deriveId(severity, machine, source, severity === 'failed' && source !== '' ? '' : text);
}

function describeGaps({ gaps }: RecordBatch): string {
  const { machine, source, text } = gaps[0]!;
  const where = source === undefined ? '' : `${source} on ${machine}: `;
  return `${where}${text}${gaps.length > 1 ? ` (and ${gaps.length - 1} more)` : ''}`;
}
