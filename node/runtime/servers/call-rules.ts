/** A server takes calls of its sources, and replies only to agents that have called it. */
import type { CallFrame } from '../../../protocol/calls/index.ts';
import { decide } from '../../../protocol/privacy/index.ts';
import type { PeerCore } from '../core/index.ts';
import type { TokenService } from '../tokens/index.ts';

const senders: Readonly<Record<CallFrame['type'], 'caller' | 'worker'>> = {
  call: 'caller',
  call_ack: 'caller',
  call_cancel: 'caller',
  call_probe: 'caller',
  call_item: 'worker',
  call_reply: 'worker',
  call_status: 'worker',
};

/** Decides on a frame between a local agent and an agent on `node`, and notes which replies it permits. */
export function mayPassFrame(
  {
    core: { self, servers },
    tokens: { identities },
  }: { readonly core: PeerCore; readonly tokens: TokenService },
  frame: CallFrame,
  { from, node, isOutgoing }: { readonly from: string; readonly node: string; readonly isOutgoing: boolean },
): boolean {
  if (!servers.separates(node)) return true;

  const isSentByCaller = senders[frame.type] === 'caller';
  const isCallerHere = isSentByCaller ? isOutgoing : !isOutgoing;
  const caller = identities.ofMachine(isCallerHere ? self : node);
  const worker = identities.ofMachine(isCallerHere ? node : self);
  if (!decide(caller, 'use', { kind: 'agent', name: frame.to }).isAllowed) return false;
  if (frame.type === 'call' && !decide(worker, 'serve', { kind: 'skill', name: frame.skill }).isAllowed) {
    return false;
  }

  if (!isCallerHere) return true;
  if (!isOutgoing) return servers.expects(node, 'reply', frame.to);

  servers.expect(node, 'reply', from);
  if (frame.type === 'call' && frame.blob !== undefined) servers.expect(node, 'blob', frame.blob);
  return true;
}
