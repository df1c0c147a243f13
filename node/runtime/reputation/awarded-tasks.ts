/**
 * Tracks tasks that local agents awarded and observes how each ends: with a result, a failure, a timeout or a schema
 * violation. The state is not persisted, so after a restart only the requester's explicit rating counts.
 */

import type { Did } from '../../../protocol/brand.ts';
import { BoundedMap, oldestKey } from '../../../protocol/collections/bounded.ts';
import type { Envelope, EnvelopeOf } from '../../../protocol/messages.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { Breakers } from '../../../protocol/work/index.ts';
import type { PeerCore } from '../core/index.ts';
import { isAwardTo } from './open-tasks.ts';

/** How long a requester has to rate a result before it counts as a success. */
const judgeMs = 30_000;
/** An unanswered task without a deadline is dropped after this long. */
const openMsMax = 24 * 3_600_000;
const sweepMs = 5_000;
const tasksMax = 4_096;
/** Length of the task excerpt that is matched against the worker's capabilities. */
const excerptLength = 600;

export interface AwardedTask {
  readonly rater: Did;
  readonly agent: Did;
  readonly task: string;
  readonly text: string;
  /** The confidence that the worker reported. */
  readonly confidence: number | undefined;
}

export interface TaskVerdict {
  /** 0 to 1. */
  readonly score: number;
  readonly isSchemaBreach?: true;
}

export interface AwardedTasksComponents {
  readonly core: PeerCore;
  /** Whether the result violates the output schema that the worker advertised. */
  readonly isBroken: (task: AwardedTask, result: EnvelopeOf<'result'>) => boolean;
  readonly onAnswered: (task: AwardedTask, result: EnvelopeOf<'result'>) => void;
  readonly onEnded: (task: AwardedTask, verdict: TaskVerdict) => void;
}

export interface AwardedTasks {
  readonly breakers: Breakers;
  /** Observes a message that a local agent sent. */
  sent(envelope: Envelope): void;
  /** Observes a message that a local agent received. */
  received(envelope: Envelope, receiver: Did): void;
  /** Stops tracking a task and returns it, because its requester rates it explicitly. */
  take(rater: Did, agent: string, task: string): AwardedTask | undefined;
  /** Counts all results that have not been rated yet as successes, at shutdown. */
  stop(): void;
}

interface OpenTask extends AwardedTask {
  readonly fencing: number;
  readonly deadlineAt: number | undefined;
  readonly openedAtMs: number;
  confidence: number | undefined;
  answeredAtMs: number | undefined;
}

export function createAwardedTasks(components: AwardedTasksComponents): AwardedTasks {
  const { core, isBroken, onAnswered, onEnded } = components;
  const tasks = new Map<string, OpenTask>();
  /** Confidence values of bids that are not awarded yet, by requester, task and bidder. */
  const bids = new BoundedMap<string, number>(tasksMax);
  const breakers = new Breakers();
  let isSweeping = false;

  function sent(envelope: Envelope): void {
    if (typeof envelope.to !== 'string') return;
    const key = keyOf(envelope.from, envelope.to, 'task' in envelope ? envelope.task : '');
    if (envelope.type === 'award' && isAwardTo(envelope, envelope.to) && !isInTeam(envelope)) {
      open(key, envelope, envelope.to as Did);
    }
    if (envelope.type === 'cancel') tasks.delete(key);
  }

  function open(key: string, award: EnvelopeOf<'award'>, agent: Did): void {
    if ((tasks.get(key)?.fencing ?? -1) >= award.fencing) return;
    if (tasks.size >= tasksMax) {
      tasks.delete(oldestKey(tasks));
      core.countIgnored('outcome', 'too-many-tasks');
    }
    const { content = '' } = award;
    tasks.set(key, {
      rater: award.from as Did,
      agent,
      task: award.task,
      fencing: award.fencing,
      text: cutText(typeof content === 'string' ? content : JSON.stringify(content), excerptLength),
      deadlineAt: award.deadlineAt,
      openedAtMs: core.clock.nowMs(),
      confidence: bids.get(key),
      answeredAtMs: undefined,
    });
    bids.delete(key);
    if (!isSweeping) sweep();
  }

  function received(envelope: Envelope, receiver: Did): void {
    if (!('task' in envelope)) return;
    const key = keyOf(receiver, envelope.from, envelope.task);
    if (envelope.type === 'bid') {
      bids.set(key, envelope.confidence);
    }
    const task = tasks.get(key);
    if (task === undefined || !('fencing' in envelope) || envelope.fencing < task.fencing) return;
    if (envelope.type === 'result') answered(key, task, envelope);
    if (envelope.type === 'failure') end(key, task, { score: 0 });
    if (envelope.type === 'decline') tasks.delete(key);
  }

  function answered(key: string, task: OpenTask, result: EnvelopeOf<'result'>): void {
    if (task.answeredAtMs !== undefined) return;
    task.confidence ??= result.confidence;
    if (isBroken(task, result)) return end(key, task, { score: 0, isSchemaBreach: true });
    task.answeredAtMs = core.clock.nowMs();
    breakers.note(task.rater, task.agent, false, task.answeredAtMs);
    onAnswered(task, result);
  }

  function sweep(): void {
    const atMs = core.clock.nowMs();
    for (const [key, task] of tasks) {
      if (task.answeredAtMs !== undefined) {
        if (task.answeredAtMs + judgeMs <= atMs) end(key, task, { score: 1 });
      } else if (task.deadlineAt !== undefined) {
        if (task.deadlineAt <= atMs) end(key, task, { score: 0 });
      } else if (task.openedAtMs + openMsMax <= atMs) tasks.delete(key);
    }
    isSweeping = tasks.size > 0;
    const next = { type: 'set-timer', timer: 'sweep', dueAtMs: atMs + sweepMs } as const;
    if (isSweeping) core.timers.apply('outcome', next, sweep);
  }

  function end(key: string, task: OpenTask, verdict: TaskVerdict): void {
    tasks.delete(key);
    if (verdict.score === 0) breakers.note(task.rater, task.agent, true, core.clock.nowMs());
    onEnded(task, verdict);
  }

  return {
    breakers,
    sent,
    received,
    take(rater, agent, task) {
      const key = keyOf(rater, agent, task);
      const open = tasks.get(key);
      tasks.delete(key);
      return open;
    },
    stop() {
      for (const [key, task] of tasks) if (task.answeredAtMs !== undefined) end(key, task, { score: 1 });
    },
  };
}

/** True for an award within a coalition, where the coordinator awards tasks but the requester rates them. */
function isInTeam({ terms }: EnvelopeOf<'award'>): boolean {
  return terms !== undefined && terms.bids.length === 0;
}

function keyOf(rater: string, agent: string, task: string): string {
  return `${rater} ${agent} ${task}`;
}
