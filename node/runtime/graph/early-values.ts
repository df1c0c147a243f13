/** A write gets the agreed time, unless its agent's key has ended by then, and is not yet renewed. */
import { clockLeadMaxMs } from '../../../crdt/replica/index.ts';
import type { Refusal } from '../../../protocol/errors.ts';
import type { PeerCore } from '../core/index.ts';
import { findClockProblem, type LocalAgent } from '../presence/index.ts';
import type { EditMessage } from './memory-edits.ts';
import type { MemorySpace } from './memory-space.ts';
import { signerOf } from './write-as-agent.ts';

/** Whether the write counts only if it is later than the others of its subject or name. */
export function replacesValue(message: EditMessage): boolean {
  if (message.type === 'claim') return message.claim.endsClaims !== undefined;
  return message.type === 'amend' && (message.kind === 'register' || message.kind === 'last-writer-set');
}

/** Refuses a value that would get an earlier time than what is already written, and so could lose to it. */
export function refuseEarlyValue(
  core: PeerCore,
  agent: LocalAgent,
  space: MemorySpace,
  message: EditMessage,
): Refusal | undefined {
  if (core.clocks.errorMs >= 0 || !replacesValue(message)) return undefined;
  if (space.replica.lastAt() < core.clock.nowMs() + clockLeadMaxMs) return undefined;

  const { key } = signerOf(agent, space);
  if (key === undefined || space.membership.maySign(agent.did, key, core.clocks.graphTimeMs()) === 'yes') {
    return undefined;
  }

  const text = `Not written, because an older value could win. ${findClockProblem(core).problem}`;
  return { code: 'AMP-1012', message: text, path: '' };
}
