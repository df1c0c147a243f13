/** Turns the ends of calls into outcomes, without a signature and a commit for each call. */
import type { Did } from '../../../protocol/brand.ts';
import { createMessageId } from '../../../protocol/message-id.ts';
import type { PeerCore } from '../core/index.ts';

export interface RatedCall {
  readonly caller: Did;
  readonly worker: Did;
  readonly skill: string;
  /** `ok`, or the kind of the error. */
  readonly end: string;
}

/** A success is recorded after this time, and stands for all of that time. */
const tallyMs = 60_000;
/** A failure is recorded at once, unless the pair had one within this time. */
const failureMs = 1_000;
const pairsMax = 4_096;

interface Tally {
  successCount: number;
  failedAtMs: number;
}

export function createCallTally(
  core: PeerCore,
  rate: (call: RatedCall, task: string, score: number) => void,
) {
  const tallies = new Map<string, Tally>();
  const record = (call: RatedCall, score: number) =>
    rate(call, createMessageId(core.clock.nowMs(), core.rng), score);

  function open(key: string, call: RatedCall): Tally {
    const tally = { successCount: 0, failedAtMs: -Infinity };
    tallies.set(key, tally);
    core.timers.apply(
      'call-tally',
      { type: 'set-timer', timer: key, dueAtMs: core.clock.nowMs() + tallyMs },
      () => {
        tallies.delete(key);
        if (tally.successCount > 0) record(call, 1);
      },
    );
    return tally;
  }

  return (call: RatedCall): void => {
    const hasFailed = call.end === 'failed' || call.end === 'deadline';
    // The mesh's own calls, such as searches, are no capability of the worker.
    if ((call.end !== 'ok' && !hasFailed) || !/^[\w-]{1,64}$/.test(call.skill)) return;
    const key = `${call.caller} ${call.worker} ${call.skill}`;
    if (!tallies.has(key) && tallies.size >= pairsMax) {
      return core.countIgnored('outcome', 'too-many-callers');
    }
    const tally = tallies.get(key) ?? open(key, call);
    if (!hasFailed) tally.successCount += 1;
    else if (core.clock.nowMs() - tally.failedAtMs >= failureMs) {
      tally.failedAtMs = core.clock.nowMs();
      record(call, 0);
    }
  };
}
