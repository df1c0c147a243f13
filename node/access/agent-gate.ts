/** Stands between the node and an agent whose part has a rule. A refused request never reaches the agent's process. */
import { isDeepStrictEqual } from 'node:util';
import type { Did } from '../../protocol/brand.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { environmentOf } from '../../protocol/identity/environment.ts';
import type { Store } from '../../protocol/ports.ts';
import {
  credentialSchema,
  type Decision,
  decide,
  Gate,
  type Identity,
  type PartRule,
  type Resource,
} from '../../protocol/privacy/index.ts';
import { isSourceSkill } from '../../protocol/sources/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { AgentLink, LocalAgent } from '../runtime/presence/index.ts';
import type { RequestLog } from './request-log.ts';
import { findSeparateVote, type Incoming, isRequest, nameWork, writeRefusal } from './requests.ts';
import type { Senders } from './senders.ts';
import { findJobRequester } from './source-caller.ts';

export interface AgentGateComponents {
  readonly peer: MeshPeer;
  readonly store: Store;
  readonly senders: Senders;
  readonly log: RequestLog;
  readonly onFatal: (error: unknown) => void;
}

const bucket = 'daily-usage-1';
const chargedMax = 4_096;

/** Wraps the `send` of an agent's connection. */
export function gateAgent(
  { peer, store, senders, log, onFatal }: AgentGateComponents,
  agent: LocalAgent,
  rule: PartRule,
  send: AgentLink['send'],
): AgentLink['send'] {
  const part: Resource = { kind: 'agent', name: agent.name, did: agent.did, ...rule };
  // The instances of one agent file share a budget.
  const key = agent.name.replace(/-\d+$/, '');
  const gate = new Gate({
    load: () => JSON.parse(String(store.get(bucket, key) ?? 'null')) ?? undefined,
    save: (usage) => store.commit([{ bucket, key, value: JSON.stringify(usage) }]),
  });
  /**
   * Work that is paid for, each with the latest vote that was paid for. A repeated message costs nothing, and neither does
   * a further one in the same space, except that each vote after the first is charged.
   */
  const charged = new Map<string, string | undefined>();
  /** The messages of each sender or space keep their order, and a slow node delays nobody else's. */
  const lines = new Map<string, Promise<void>>();

  /** A team works for the owner of its space. */
  function findRequester({ type, from, space }: Incoming): {
    readonly requester: Did;
    readonly team?: string;
  } {
    const { machine } = peer.spaces;
    // This node learns a space's members only after one of its agents has joined.
    if (type === 'invite' && space !== undefined && machine.members(space) === undefined) {
      return { requester: from, team: space };
    }
    if (space === undefined || !machine.isMember(space, from)) return { requester: from };
    return { requester: (machine.members(space)?.owners[0] ?? from) as Did, team: space };
  }

  function findBatchOwner({ type, from, skill, credential }: Incoming): Identity | undefined {
    if (type !== 'call' || credential === undefined) return undefined;

    const { identities } = peer.tokens;
    const node = peer.nodeOf(from);
    const environment = environmentOf(agent.name);
    const tag = `skill:${skill}${environment && `~${environment}`}`;
    const signer = identities.verifyMandate(credentialSchema.safeParse(credential).data, [tag], node);
    return signer === undefined ? undefined : identities.resolve(from, signer, node);
  }

  /** Returns `undefined` for a request from the same part, whose agents have the same token and rule. */
  async function judge(message: Incoming): Promise<Decision | undefined> {
    const { link } = agent;
    const { requester, team } = findRequester(message);
    const access = peer.local.get(requester)?.link?.access;
    if (isDeepStrictEqual(access?.part, rule) && access?.openKey?.().did === link?.access?.openKey?.().did) {
      return undefined;
    }

    const isSource = message.type === 'call' && isSourceSkill(message.skill ?? '');

    const source = isSource
      ? { ...part, admitsTeam: true, owner: peer.tokens.identities.ofAccess(link?.access) }
      : undefined;
    const resource = source ?? part;
    const knownRequester = source ? findJobRequester(peer, agent, source, message) : findBatchOwner(message);
    const who = knownRequester ?? (await senders.identify(requester));
    const work = `${requester} ${team ?? message.id}`;
    const vote = findSeparateVote(message);
    const isPaid = charged.has(work) && (vote === undefined || (charged.get(work) ?? vote) === vote);
    if (isPaid && vote !== undefined) charged.set(work, vote);
    if (isPaid || link === undefined || agent.link !== link) return decide(who, 'use', resource);

    const count = nameWork(message) === undefined ? 0 : 1;
    const decision = gate.pass(who, resource, peer.nowMs(), count);
    if (decision.isAllowed && count > 0) charged.set(work, vote);
    evictOldest(charged, chargedMax);
    return decision;
  }

  async function pass(message: Incoming, text: string, mailId: string | undefined): Promise<void> {
    const decision = isRequest(message) ? await judge(message) : undefined;
    if (decision?.isAllowed !== false) return send(withoutDelegation(message, text), mailId);
    // The message is delivered again when the agent returns.
    if (agent.link === undefined) return;

    const refusal = writeRefusal(message, decision.reason);
    if (refusal !== undefined) peer.agents.receive(agent, JSON.stringify(refusal));
    if (mailId !== undefined) peer.agents.acknowledge(agent, [mailId], 'processed');
    else if (message.type === 'ballot') peer.decisions.noteRefused(message.decision!, agent.did);
    else return;
    log.noteMessage(agent, message.from, message, true);
  }

  return (text, mailId) => {
    const frame = JSON.parse(text);
    // The question of a vote without a space comes as an event.
    const isQuestion =
      frame.type === 'event' && frame.subscription?.startsWith('decision:') && frame.event.kind === 'asked';
    const message: Incoming =
      isQuestion && frame.event.ballot.from !== agent.did ? frame.event.ballot : frame;
    const line = message.space ?? message.from;
    if (!isRequest(message) && !lines.has(line)) return send(text, mailId);

    const passed: Promise<void> = Promise.resolve(lines.get(line))
      .then(() => pass(message, text, mailId))
      .catch(onFatal)
      .finally(() => lines.get(line) === passed && lines.delete(line));
    lines.set(line, passed);
  };
}

/** The delegation is for the node, and is no part of a source's request. */
function withoutDelegation(message: Incoming, text: string): string {
  if (!isSourceSkill(message.skill ?? '')) return text;
  const { delegation, ...value } = fieldsOf(message.value);
  return delegation === undefined ? text : JSON.stringify({ ...message, value });
}
