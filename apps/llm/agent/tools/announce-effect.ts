/** Keeps a member that takes over a step of a job from repeating a tool call with effects that the lost member made. */
import { makeId, waitFor } from '../../../../client/internal.ts';
import { type JobMessage, jobMessage, readJobMessage } from '../../../../protocol/job/messages.ts';
import type { GrantedCall } from '../../../jobs/job/index.ts';

/** A requester that is out of reach for longer cannot hand the step to another member either. */
const storedMs = 5_000;

/** Resolves with false if another member has announced the same call, and otherwise once the requester's node has the note. */
export async function announceEffect(
  { agent, space, view, signal }: GrantedCall,
  effect: NonNullable<JobMessage['effect']>,
): Promise<boolean> {
  if (space === undefined) return true;
  const isSame = (other: JobMessage['effect']) =>
    other?.step === effect.step && other.tool === effect.tool && other.digest === effect.digest;
  if (space.entries().some((entry) => entry.from !== agent.did && isSame(readJobMessage(entry).effect))) {
    return false;
  }
  const id = makeId();
  await waitFor<void>({ signal, timeoutMs: storedMs, onTimeout: () => undefined }, (resolve, reject) => {
    space.post({ ...jobMessage(view.goalId ?? space.id, { effect }), id }).catch(reject);
    return [
      agent.on('receipt', ({ ids, receiver }) => receiver === view.asker && ids.includes(id) && resolve()),
    ];
  });
  return true;
}
