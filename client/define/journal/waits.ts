/** Sleeps and approvals that survive their worker. */

import { approversMark } from '../../../protocol/decisions/index.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { type AskedApproval, queueLimits } from '../../../protocol/queue/requests.ts';
import { type Agent, readSteadyTime, sleep, waitFor } from '../../connection/index.ts';
import { askPerson, type PersonAnswer } from '../../decisions/index.ts';
import { fail } from '../agent/options.ts';
import type { Scope } from '../handlers/handler-scope.ts';
import { waitIn } from '../handlers/wait-in.ts';
import { deriveId } from '../keyed/texts.ts';
import type { Journal } from './journal.ts';
import type { Step } from './journal-types.ts';

export type Question = Omit<AskedApproval, 'id'> & { readonly approvers?: readonly string[] | undefined };

/** The start of a shorter sleep is not recorded, and its duration may differ between attempts. */
const recordedMsMin = 1_000;
/** A suspended handler runs again from its start, which a sleep within a usual deadline does not justify. */
const suspendedMsMin = { withoutDeadline: 60_000, withDeadline: 3_600_000 } as const;
/** An upgrade may change a wait. Changes are limited, because a wait that changes in each attempt would never end. */
const changesMax = 3;
/** The record of a wait's start is shorter than this. */
const startLengthMax = 4_096;

const unanswered: PersonAnswer = { verdict: 'deny', reason: 'nobody answered in time' };
const unverified: PersonAnswer = {
  verdict: 'deny',
  reason: 'it was not checked against the skill’s approvers',
};

/** The name of the error with which a worker accepts a caller's offer to wait for a person. Its data is the question. */
export const needsApproval = 'amp/needs-approval';

export const describeDenial = ({ reason }: PersonAnswer) =>
  `a person denied it${reason ? `: ${reason}` : ''}`;

export function sleepDurably(journal: Journal, parent: Step | undefined, ms: number, signal: AbortSignal) {
  const isTimed = ms >= recordedMsMin && ms < Infinity;
  const request = {
    parent,
    name: 'sleep',
    input: isTimed ? ms : undefined,
    note: { kind: 'sleep', name: `${ms} ms` },
  };

  return journal.run(request, async (step) => {
    await (isTimed ? sleepFromStart(step) : sleep(ms, signal));
    // Only the winner of a race must be stored before the handler acts.
    step.isDeferred = journal.idle.running.size === 1;
  });

  async function sleepFromStart(step: Step): Promise<void> {
    const isLong = ms >= suspendedMsMin[journal.init.mayWait ? 'withoutDeadline' : 'withDeadline'];
    const untilAt = (await recordStart(journal, step, isLong)) + ms;
    if (untilAt <= readSteadyTime(journal.init.agent)) return journal.orderIn(parent).awaitOverdue(untilAt);

    if (isLong && untilAt - readSteadyTime(journal.init.agent) > recordedMsMin) {
      journal.wait(step, { untilAt });
    }
    await sleep(untilAt - readSteadyTime(journal.init.agent), signal, (wake) => journal.onSuspended(wake));
  }
}

export interface AskInit {
  /** Identifies the approval. Unlike the question, it must not name the replica. */
  readonly subject?: unknown;
  readonly isForTool?: boolean;
  /** That of the handler which asks. */
  readonly scope?: Scope | undefined;
}

export function askDurably(
  journal: Journal,
  parent: Step | undefined,
  asked: Question,
  init: AskInit,
): Promise<PersonAnswer> {
  const {
    subject = [asked.question, asked.options ?? null, asked.opinions ?? null],
    isForTool,
    scope,
  } = init;
  const { signal } = journal;
  const request = {
    parent,
    name: 'approval',
    input: subject,
    note: { kind: 'approval', name: asked.question },
  };
  return journal.run(request, async (step) =>
    requireApprover(asked, await waitIn(scope, 'person', () => ask(step))),
  );

  async function ask(step: Step): Promise<PersonAnswer> {
    const id = deriveId(step.id, 'answer');
    const text = journal.init.recorded.texts.get(id);
    const answer = text === undefined ? undefined : await journal.read<PersonAnswer & { at?: number }>(text);
    const untilAt = answer
      ? (answer.at ?? 0)
      : (await recordStart(journal, step, true)) + (asked.timeoutMs ?? Infinity);
    if (answer !== undefined || untilAt <= readSteadyTime(journal.init.agent)) {
      await journal.orderIn(parent).awaitOverdue(untilAt);
      return answer ?? unanswered;
    }
    if (!journal.writer.isDurable) return askAtNode(journal.init.agent, asked, signal);

    const timeoutMs = asked.timeoutMs && Math.min(asked.timeoutMs, queueLimits.delayMsMax);
    journal.wait(step, { untilAt, approval: { ...toStored(asked), id, timeoutMs }, isForTool });
    if (isForTool && journal.idle.mayHold) {
      const given = await waitFor<string | undefined>({ signal }, (resolve, reject) => {
        journal.idle.awaitAnswer(id).then(resolve, reject);
        return [journal.onSuspended(reject)];
      });
      if (given !== undefined) return journal.read<PersonAnswer>(given);
    }

    await sleep(untilAt - readSteadyTime(journal.init.agent), signal, (wake) => journal.onSuspended(wake));
    return unanswered;
  }
}

/** Asks in the approval queue of the agent's node, and waits in memory. */
export async function askAtNode(agent: Agent, asked: Question, signal: AbortSignal): Promise<PersonAnswer> {
  const { question, options, opinions, timeoutMs: deadlineMs } = toStored(asked);
  const details = {
    ...(options && { options }),
    ...(opinions && { opinions }),
    ...(deadlineMs && { deadlineMs }),
  };

  const answer = await askPerson(agent, { question, signal, ...details }).catch((error: unknown) => {
    if (deadlineMs && !signal.aborted && isErrorNamed(error, 'timed-out')) {
      return unanswered;
    }
    throw error;
  });
  return requireApprover(asked, answer);
}

function toStored({ approvers, ...asked }: Question): Omit<AskedApproval, 'id'> {
  return approvers ? { ...asked, opinions: { ...asked.opinions, [approversMark]: [...approvers] } } : asked;
}

function requireApprover({ approvers }: Question, answer: PersonAnswer): PersonAnswer {
  return approvers && answer.verdict === 'approve' && answer.approver?.isListed !== true
    ? unverified
    : answer;
}

/** Returns when the first attempt reached this wait. */
async function recordStart(journal: Journal, step: Step, maySuspend: boolean): Promise<number> {
  const records = journal.init.recorded.texts;
  const id = deriveId(step.id, 'start');
  const known = records.get(id);
  if (known !== undefined) return journal.read<number>(known);

  const head = `"place":"${step.parent?.id ?? ''} ${journal.position}",`;
  if (
    maySuspend &&
    [...records.values()].filter((text) => text.slice(0, startLengthMax).includes(head)).length >= changesMax
  ) {
    fail(
      'A sleep or an approval differs each time that the handler runs. Compute its time or text in `self.step`.',
    );
  }

  const atMs = readSteadyTime(journal.init.agent);
  journal.addStart(step, `{${head}"value":${atMs}}`);
  await journal.writer.flush();
  return atMs;
}
