/**
 * Carries a vote without a space. Nothing of it is mail, so nobody stores copies or sends receipts.
 *
 * 1. The requester's node sends the `opening` to each voter's node, and repeats it until that node answers.
 * 2. That node asks its voters. Unless the vote ends at once, it sends a `status` until it has the outcome.
 * 3. The requester's node sends the `outcome`, and repeats it for each later `status`.
 */
import * as z from 'zod';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { type BallotCertificate, votersMax } from '../../../protocol/decisions/index.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import * as f from '../../../protocol/message-fields.ts';
import type { EnvelopeOf } from '../../../protocol/messages.ts';
import type { Attachment } from '../../../protocol/records.ts';
import type { PeerCore } from '../core/index.ts';
import { type AgentLink, type LocalAgent, type LocalAgents, sendDecisionEvent } from '../presence/index.ts';
import { ballotsCloseAtOf, type DecisionStore, type KnownDecision, reopenMs } from './decision-store.ts';
import { fitsEntry } from './vote-size.ts';
import { takesDirectVotes, type VoterConsents } from './voter-consents.ts';

export interface DirectVotesComponents {
  readonly core: PeerCore;
  readonly local: LocalAgents;
  readonly store: DecisionStore;
  readonly consents: VoterConsents;
  readonly locate: (agent: Did) => Attachment | undefined;
  readonly send: (node: NodeId, body: JsonObject) => void;
  /** Adds a question to the access log. */
  readonly noteRequest: (voter: LocalAgent, ballot: EnvelopeOf<'ballot'>) => void;
  /** Tells a node where an agent has gone. */
  readonly redirect: (node: NodeId, agent: Did) => void;
}

/** A node's state of an open vote. A restart rebuilds this state. */
interface Progress {
  /** The local voters that have got the question, each with the connection. */
  readonly asked: Map<string, AgentLink>;
  /** The local voters whose audience or daily budget has refused the question. */
  readonly refused: Set<string>;
  /** On the requester's node: the nodes that have the question, each with the voters that it could not ask. */
  readonly unasked: Map<NodeId, readonly string[]>;
  tickCount: number;
}

const tickMs = 1_000;
/** The first status arrives before the requester's node would repeat the question. */
const firstStatusMs = tickMs / 2;

const statusSchema = z.object({ unasked: z.array(f.did).max(votersMax) });

export class DirectVotes {
  readonly #parts: DirectVotesComponents;
  readonly #open = new WeakMap<KnownDecision, Progress>();

  constructor(parts: DirectVotesComponents) {
    this.#parts = parts;
  }

  /** Starts or resumes this node's part. */
  begin(known: KnownDecision): void {
    const { core, local, consents, redirect } = this.#parts;
    this.#open.set(known, { asked: new Map(), refused: new Set(), unasked: new Map(), tickCount: 0 });
    this.#askVoters(known);

    if (this.#isAskerHere(known)) {
      // Send the opening only after the commit. After a crash, the requester would otherwise open another
      // vote with this id.
      core.turn.afterCommit(() => this.#sendOpening(known));
      return this.#tickLater(known, tickMs);
    }

    this.#tickLater(known, firstStatusMs);
    const node = this.#askerNodeOf(known);
    const listed = this.#votersOf(known, core.self);
    if (node === undefined) return;
    consents.correct(node, listed);
    for (const did of listed) if (local.get(did) === undefined) redirect(node, did);
  }

  end(known: KnownDecision): void {
    this.#open.delete(known);
    const timer = known.opened.decision.id;
    this.#parts.core.timers.apply('direct-vote', { type: 'cancel-timer', timer }, () => undefined);
  }

  #tickLater(known: KnownDecision, delayMs: number): void {
    const { clock, timers } = this.#parts.core;
    const timer = known.opened.decision.id;
    timers.apply('direct-vote', { type: 'set-timer', timer, dueAtMs: clock.nowMs() + delayMs }, () =>
      this.#tick(known),
    );
  }

  /** A voter that has returned is asked now. After the deadline, the pauses double. */
  #tick(known: KnownDecision): void {
    const { core, store } = this.#parts;
    const progress = this.#open.get(known);
    if (progress === undefined) return;

    const lateMs = core.clock.nowMs() - ballotsCloseAtOf(known);
    if (lateMs > reopenMs) return store.erase(known.opened.decision.space);

    this.#askVoters(known);
    progress.tickCount += 1;
    if (!this.#isAskerHere(known)) core.turn.afterCommit(() => this.#sendStatus(known, progress));
    else if (progress.tickCount % 2 === 1) this.#sendOpening(known);
    this.#tickLater(known, Math.max(tickMs, lateMs));
  }

  // On a voter's node.

  /** A voter gets the question without the other voters, and with the deadline by this node's clock. */
  #askVoters(known: KnownDecision): void {
    const { core, local, noteRequest } = this.#parts;
    const { id, voters, asker } = known.opened.decision;
    const { asked, refused } = this.#open.get(known)!;
    const deadlineAt = ballotsCloseAtOf(known);
    if (deadlineAt <= core.clock.nowMs()) return;

    let envelope: EnvelopeOf<'ballot'> | undefined;
    for (const voter of voters) {
      const agent = known.ballots.has(voter.did as Did) ? undefined : local.get(voter.did as Did);
      if (agent?.link === undefined || asked.get(agent.did) === agent.link) continue;
      const acceptsVote = () => agent.did === asker || takesDirectVotes(agent);
      if (!core.keys.has(voter.key as Did) || !acceptsVote()) continue;

      envelope ??= JSON.parse(known.text) as EnvelopeOf<'ballot'>;
      if (agent.did !== asker && !asked.has(agent.did)) noteRequest(agent, envelope);
      asked.set(agent.did, agent.link);
      refused.delete(agent.did);

      const ballot = { ...envelope, deadlineAt, record: { decision: { voters: [voter] } } };
      sendDecisionEvent(agent, { kind: 'asked', decision: id, ballot });
    }
  }

  noteRefused(known: KnownDecision, voter: Did): void {
    this.#open.get(known)?.refused.add(voter);
  }

  #sendStatus(known: KnownDecision, progress: Progress): void {
    const { core, send } = this.#parts;
    const node = this.#askerNodeOf(known);
    const own = this.#votersOf(known, core.self);
    if (node === undefined || own.length === 0) return;

    const unasked = own.filter((did) => !hasQuestion(progress, did));
    send(node, { kind: 'status', decision: known.opened.decision.id, unasked });
  }

  // On the requester's node.

  #sendOpening(known: KnownDecision): void {
    const { locate, send } = this.#parts;
    const progress = this.#open.get(known);
    const waiting = this.#groupVoters(known)
      .filter(([node]) => progress?.unasked.has(node) === false)
      .filter(([, voters]) => !voters.some((did) => known.ballots.has(did)));
    if (waiting.length === 0) return;

    const body = writeOpeningPacket(known, locate);
    for (const [node] of waiting) send(node, body);
  }

  admitStatus(known: KnownDecision, from: NodeId, body: JsonObject): void {
    const read = matchReceived(statusSchema, body);
    if (!read.ok || !this.#isAskerHere(known) || this.#votersOf(known, from).length === 0) {
      return this.#parts.core.countIgnored('decision', 'bad-status');
    }

    if (known.outcome !== undefined) return this.sendOutcome(known, [from]);

    // A node that has restarted no longer knows whom it has asked.
    const { unasked } = this.#open.get(known)!;
    const before = unasked.get(from);
    unasked.set(
      from,
      read.value.unasked.filter((did) => before?.includes(did) ?? true),
    );
  }

  /** Sends the count, without the record and the proofs that the opening has. A BFT committee has its own. */
  sendOutcome(known: KnownDecision, nodes = this.#groupVoters(known).map(([node]) => node)): void {
    const { core, send } = this.#parts;
    if (known.opened.roster !== undefined) return;

    const { decision, attachments: _, ...count } = known.outcome!.certificate as BallotCertificate;
    if (!fitsEntry(count)) return core.countIgnored('decision', 'outcome-too-large');
    core.turn.afterCommit(() => {
      for (const node of nodes) send(node, { kind: 'outcome', decision: decision.id, count } as JsonObject);
    });
  }

  /** Whether the voter's node could not give it the question. Only the requester's node learns that. */
  isUnasked(known: KnownDecision, voter: string): boolean {
    const progress = this.#open.get(known);
    const node = this.#listedNodeOf(known, voter);
    if (progress === undefined || node === undefined || !this.#isAskerHere(known)) return false;
    if (node === this.#parts.core.self) return !hasQuestion(progress, voter);
    return progress.unasked.get(node)?.includes(voter) === true;
  }

  /** Whether the voter has left the node that holds its key for this vote. Other nodes may have an older location. */
  hasMoved(known: KnownDecision, voter: string): boolean {
    const node = this.#parts.locate(voter as Did)?.node;
    return this.#isAskerHere(known) && node !== undefined && node !== this.#listedNodeOf(known, voter);
  }

  // Places.

  #listedNodeOf({ opened }: KnownDecision, voter: string): NodeId | undefined {
    return (opened.keyHolders.get(voter) ?? this.#parts.locate(voter as Did)?.node) as NodeId | undefined;
  }

  #votersOf(known: KnownDecision, node: NodeId): readonly Did[] {
    const dids = known.opened.decision.voters.map(({ did }) => did as Did);
    return dids.filter((did) => this.#listedNodeOf(known, did) === node);
  }

  /** The other nodes that have voters. */
  #groupVoters(known: KnownDecision): [NodeId, Did[]][] {
    const dids = known.opened.decision.voters.map(({ did }) => did as Did);
    return [...Map.groupBy(dids, (did) => this.#listedNodeOf(known, did))].filter(
      (group): group is [NodeId, Did[]] => group[0] !== undefined && group[0] !== this.#parts.core.self,
    );
  }

  #askerNodeOf(known: KnownDecision): NodeId | undefined {
    return this.#listedNodeOf(known, known.opened.decision.asker);
  }

  #isAskerHere(known: KnownDecision): boolean {
    return this.#askerNodeOf(known) === this.#parts.core.self;
  }
}

function hasQuestion({ asked, refused }: Progress, voter: string): boolean {
  return asked.has(voter) && !refused.has(voter);
}

/** The signed `ballot` message for a node that is not in the vote's space, with the proof of its key. */
export function writeOpeningPacket(
  known: KnownDecision,
  locate: DirectVotesComponents['locate'],
): JsonObject {
  const { decision, opening } = known.opened;
  const proofs = opening.attachments.filter(({ agent }) => agent === decision.asker);
  const attachments = proofs.length > 0 ? proofs : [locate(decision.asker as Did) ?? []].flat();
  return { kind: 'opening', envelope: JSON.parse(known.text), attachments } as JsonObject;
}
