/**
 * Finds out whether a vote can do without a space. A voter consents to that in its `join`, and its own node answers for
 * it. That answer holds until the voter attaches again, so only the first vote with it costs a further round trip.
 */
import * as z from 'zod';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { faultMax, rosterMin } from '../../../protocol/consensus/index.ts';
import { votersMax } from '../../../protocol/decisions/index.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import * as f from '../../../protocol/message-fields.ts';
import type { Attachment } from '../../../protocol/records.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent, LocalAgents, NodeLiveness } from '../presence/index.ts';
import type { DecideMessage } from './decision-opening.ts';

export interface VoterConsentsComponents {
  readonly core: PeerCore;
  readonly local: LocalAgents;
  readonly liveness: NodeLiveness;
  readonly locate: (agent: Did) => Attachment | undefined;
  readonly hasGate: (type: string) => boolean;
  readonly send: (node: NodeId, body: JsonObject) => void;
}

export type IsOnline = (attachment: Attachment) => boolean;

/** A node that does not answer delays the first vote with each of its agents by this much. */
const answerMs = 500;

/** What a requester sends for a vote in a space. A gate can hold only messages. */
const requesterTypes = ['invite', 'ballot', 'decided'];

const enquirySchema = z.object({ voters: z.array(f.did).max(votersMax) });
/** A voter that consents has the `epoch` of its attachment. */
const answerSchema = z.object({
  voters: z.array(z.object({ did: f.did, epoch: z.string().optional() })).max(votersMax),
});

export class VoterConsents {
  readonly #parts: VoterConsentsComponents;
  readonly #answers = new WeakMap<Attachment, boolean>();
  /** The votes that wait for answers. Each function ends its wait, if it can. */
  readonly #waiting = new Set<() => void>();
  #waitCount = 0;

  constructor(parts: VoterConsentsComponents) {
    this.#parts = parts;
  }

  /** Calls `done` once, with whether the vote can do without a space. */
  check(
    asker: LocalAgent,
    asked: DecideMessage,
    isOnline: IsOnline,
    done: (isDirect: boolean) => void,
  ): void {
    const voters = this.#locateVoters(asker, asked);
    if (voters === undefined) return done(false);

    const remote = voters.filter(({ node }) => node !== this.#parts.core.self);
    const mustBeFresh = asked.rule === 'byzantine' && !survivesLoss(voters);
    for (const voter of remote) {
      if (this.#answers.get(voter) === true && (mustBeFresh || !isOnline(voter))) this.#answers.delete(voter);
    }

    // A refusal is asked about again, for the next vote.
    const unsure = remote.filter((voter) => this.#answers.get(voter) !== true);
    for (const [node, own] of Map.groupBy(unsure, ({ node }) => node as NodeId)) {
      this.#parts.liveness.expect(node);
      this.#parts.send(node, { kind: 'ask-consent', voters: own.map(({ agent }) => agent) });
    }

    const verdict = this.#judge(remote);
    if (verdict === undefined) this.#wait(remote, asked.deadlineAt, done);
    else done(verdict);
  }

  /** Returns `undefined` if this node knows already that the vote needs a space. */
  #locateVoters({ did, link }: LocalAgent, asked: DecideMessage): readonly Attachment[] | undefined {
    const { core, liveness, locate, hasGate } = this.#parts;
    const isGuest = link?.access?.limits !== undefined;
    if (isGuest || requesterTypes.some(hasGate)) return undefined;
    if (asked.voters === undefined || asked.escalate || asked.invited?.length) return undefined;

    const mayAsk = ({ agent, node }: Attachment) =>
      node === core.self
        ? agent === did || this.#findEpoch(agent) !== undefined
        : !core.servers.separates(node) && liveness.verdictOf(node as NodeId) === 'alive';
    const voters = asked.voters.flatMap((voter) => locate(voter as Did) ?? []);
    return voters.length === asked.voters.length && voters.every(mayAsk) ? voters : undefined;
  }

  /** Returns `undefined` while answers are missing that matter. */
  #judge(voters: readonly Attachment[]): boolean | undefined {
    const answers = voters.map((voter) => this.#answers.get(voter));
    if (answers.includes(false)) return false;
    return answers.includes(undefined) ? undefined : true;
  }

  #wait(voters: readonly Attachment[], deadlineAt: number, done: (isDirect: boolean) => void): void {
    const { core } = this.#parts;
    const timer = String(this.#waitCount++);
    const endIfAnswered = () => {
      const verdict = this.#judge(voters);
      if (verdict === undefined) return;

      this.#waiting.delete(endIfAnswered);
      core.timers.apply('consent', { type: 'cancel-timer', timer }, () => undefined);
      done(verdict);
    };
    this.#waiting.add(endIfAnswered);

    const nowMs = core.clock.nowMs();
    const travelMs = Math.max(...voters.map(({ node }) => core.travelMs(node as NodeId)));
    // The voters get at least half of the time.
    const dueAtMs = nowMs + Math.min(answerMs + travelMs, Math.floor((deadlineAt - nowMs) / 2));
    core.timers.apply('consent', { type: 'set-timer', timer, dueAtMs }, () => {
      for (const voter of voters) if (!this.#answers.has(voter)) this.#answers.set(voter, false);
      endIfAnswered();
    });
  }

  admitAnswer(from: NodeId, body: JsonObject): void {
    const read = matchReceived(answerSchema, body);
    if (!read.ok) return this.#parts.core.countIgnored('decision', 'bad-consent');

    for (const { did, epoch } of read.value.voters) {
      const voter = this.#parts.locate(did as Did);
      if (voter?.node === from) this.#answers.set(voter, voter.epoch === epoch);
    }
    for (const endIfAnswered of [...this.#waiting]) endIfAnswered();
  }

  // On a voter's node.

  answerEnquiry(from: NodeId, body: JsonObject): void {
    const read = matchReceived(enquirySchema, body);
    if (read.ok) this.#answer(from, read.value.voters);
    else this.#parts.core.countIgnored('decision', 'bad-consent');
  }

  /** Tells a node that has sent a question which of these voters need a space from now on. */
  correct(node: NodeId, voters: readonly string[]): void {
    const unwilling = voters.filter((did) => this.#findEpoch(did) === undefined);
    if (unwilling.length > 0) this.#answer(node, unwilling);
  }

  #answer(node: NodeId, dids: readonly string[]): void {
    const voters = dids.map((did) => ({ did, epoch: this.#findEpoch(did) }));
    this.#parts.send(node, { kind: 'consent', voters } as JsonObject);
  }

  /** Returns the epoch of a local agent that needs no invitation. */
  #findEpoch(did: string): string | undefined {
    const agent = this.#parts.local.get(did as Did);
    if (!takesDirectVotes(agent) || agent?.link?.isDraining || this.#parts.hasGate('accept')) {
      return undefined;
    }
    return agent?.attachment.epoch;
  }
}

export function takesDirectVotes(agent: LocalAgent | undefined): boolean {
  return agent?.link?.takesDirectVotes === true && agent.link.access?.limits === undefined;
}

/** Whether a BFT committee of these voters can decide if one of its machines has just failed. */
export function survivesLoss(voters: readonly Pick<Attachment, 'node'>[]): boolean {
  const machines = [...Map.groupBy(voters, ({ node }) => node).values()];
  return machines.length >= rosterMin && machines.every(({ length }) => length <= faultMax(voters.length));
}
