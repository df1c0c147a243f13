/** Every request to an owner goes through here, so that its label is checked. */
import type { Agent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { checkLabel, type Labelled } from './check-label.ts';
import { type AskOwnerInit, callOwner, type OwnerReply } from './owner-protocol.ts';
import { noteRule } from './source-rules.ts';

/** Returns the owner's reply, or the reason why there is none. */
export async function askOwner(
  agent: Agent,
  owner: Did,
  request: Parameters<typeof callOwner>[2],
  init: AskOwnerInit & Labelled,
): Promise<OwnerReply | string> {
  const reply = (await checkLabel(agent, owner, init)) ?? (await callOwner(agent, owner, request, init));
  if (typeof reply === 'string' || !reply.isRestricted) return reply;

  const { name, rule, epoch = 0, passages, records, files, table } = reply;
  if (rule !== undefined) noteRule(agent, { agent: owner, name, rule, epoch }, init.delegation);
  if (passages.length || records?.records.length || files?.length || table) {
    init.onPrivate?.({ agent: owner, epoch });
  }
  return reply;
}
