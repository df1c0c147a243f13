/** Sleeps and approvals that survive their worker. */

import { AmpError } from '../../../protocol/errors.ts';
import { type AskedApproval, queueLimits } from '../../../protocol/queue/requests.ts';
import { type Agent, sleep, waitFor } from '../../connection/index.ts';
import { askPerson, type PersonAnswer } from '../../decisions/index.ts';
import { fail } from '../options.ts';
import type { Journal, Step } from './journal.ts';
import { deriveId } from './texts.ts';

export type Question = Omit<AskedApproval, 'id'>;

/** Repeating a shorter sleep costs less than recording it. */
const recordedMsMin = 1_000;
/** A suspended handler runs again from its start, which a sleep within a usual deadline does not justify. */
const suspendedMsMin = { withoutDeadline: 60_000, withDeadline: 3_600_000 } as const;
/** An upgrade may change a wait. One that changes in each attempt would never end. */
const changesMax = 3;

const unanswered: PersonAnswer = { verdict: 'deny', reason: 'nobody answered in time' };

/** The name of the error with which a worker accepts a caller's offer to wait for a person. Its data is the question. */
export const needsApproval = 'amp/needs-approval';

export const describeDenial = ({ reason }: PersonAnswer) =>
  `a person denied it${reason ? `: ${reason}` : ''}`;

export function sleepDurably(journal: Journal, parent: Step | undefined, ms: number, signal: AbortSignal) {
  if (ms < recordedMsMin || ms === Infinity)
    return journal.track({ id: '', parent }, () => sleep(ms, signal));

  return journal.run(parent, 'sleep', ms, async (step) => {
    step.isUnrecorded = true;
    const isLong = ms >= suspendedMsMin[journal.init.mayWait ? 'withoutDeadline' : 'withDeadline'];
    const untilAt = (await recordStart(journal, step, isLong)) + ms;
    if (untilAt <= Date.now()) return;

    if (isLong && untilAt - Date.now() > recordedMsMin) journal.wait(step, { untilAt });
    await sleep(untilAt - Date.now(), signal, (wake) => journal.onSuspended(wake));
  });
}

/** @param subject identifies the approval. Unlike the question, it must not name the replica. */
export function askDurably(
  journal: Journal,
  parent: Step | undefined,
  asked: Question,
  subject: unknown = [asked.question, asked.options ?? null, asked.opinions ?? null],
  isForTool = false,
): Promise<PersonAnswer> {
  const { agent, records, task } = journal.init;

  return journal.run(parent, 'approval', subject, async (step) => {
    const id = deriveId(step.id, 'answer');
    const answer = records.get(id);
    if (answer !== undefined) return journal.read<PersonAnswer>(answer);

    const untilAt = (await recordStart(journal, step, true)) + (asked.timeoutMs ?? Infinity);
    if (untilAt <= Date.now()) return unanswered;
    if (!journal.isDurable) return askAtNode(agent, asked, task.signal);

    const timeoutMs = asked.timeoutMs && Math.min(asked.timeoutMs, queueLimits.delayMsMax);
    journal.wait(step, { untilAt, approval: { ...asked, id, timeoutMs }, isForTool });
    if (isForTool && journal.idle.mayHold) {
      const given = await waitFor<string | undefined>({ signal: task.signal }, (resolve, reject) => {
        journal.idle.awaitAnswer(id).then(resolve, reject);
        return [journal.onSuspended(reject)];
      });
      if (given !== undefined) return journal.read<PersonAnswer>(given);
    }

    await sleep(untilAt - Date.now(), task.signal, (wake) => journal.onSuspended(wake));
    return unanswered;
  });
}

/** Asks in the approval queue of the agent's node, and waits in memory. */
export async function askAtNode(agent: Agent, asked: Question, signal: AbortSignal): Promise<PersonAnswer> {
  const { question, options, opinions, timeoutMs: deadlineMs } = asked;
  const details = {
    ...(options && { options }),
    ...(opinions && { opinions }),
    ...(deadlineMs && { deadlineMs }),
  };

  return askPerson(agent, { question, signal, ...details }).catch((error: unknown) => {
    if (deadlineMs && !signal.aborted && error instanceof AmpError && error.code === 'AMP-1505')
      return unanswered;
    throw error;
  });
}

/** Returns when the first attempt reached this wait. */
async function recordStart(journal: Journal, step: Step, maySuspend: boolean): Promise<number> {
  const { records } = journal.init;
  const id = deriveId(step.id, 'start');
  const known = records.get(id);
  if (known !== undefined) return journal.read<number>(known);

  const head = `{"place":"${step.parent?.id ?? ''} ${journal.position}",`;
  if (maySuspend && [...records.values()].filter((text) => text.startsWith(head)).length >= changesMax)
    fail(
      'A sleep or an approval differs each time that the handler runs. Compute its time or text in `self.step`.',
    );

  const atMs = Date.now();
  await journal.record(id, `${head}"value":${atMs}}`);
  return atMs;
}
