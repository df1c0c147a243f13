/** Gathers the facts of a vote that this node collects, and applies the closing rule to them. */
import type { Did, NodeId, SpaceId } from '../../../protocol/brand.ts';
import { judgeClosing, type MissingVoter, type OpenVote } from '../../../protocol/decisions/index.ts';
import type { PeerCore } from '../core/index.ts';
import { type LocalAgents, livenessTickMs, type NodeLiveness, sendDecisionEvent } from '../presence/index.ts';
import type { SpaceService } from '../spaces/index.ts';
import { ballotsCloseAtOf, type KnownDecision, listValidBallots } from './decision-store.ts';
import type { DirectVotes } from './direct-votes.ts';

export interface ClosingWatchComponents {
  readonly core: PeerCore;
  readonly local: LocalAgents;
  readonly liveness: NodeLiveness;
  readonly spaces: SpaceService;
  readonly direct: DirectVotes;
  readonly nodeOf: (agent: Did) => NodeId | undefined;
  readonly onClosed: (known: KnownDecision, vote: OpenVote) => void;
}

/** This watch and the liveness service count silence in ticks of their own. */
const tickSlackMs = 2 * livenessTickMs;

/** Without invitations, a machine has as long to answer as it would have for an invitation. */
const answerMs = 3_000;

export class ClosingWatch {
  readonly #parts: ClosingWatchComponents;
  readonly #known: KnownDecision;
  /** By voter: the node that holds its key. */
  readonly #machines: ReadonlyMap<string, NodeId | undefined>;
  /** Without invitations: the nodes that may have been silent since the vote opened. */
  readonly #unheard: Set<NodeId | undefined>;
  /**
   * How long the vote has been open, counted in ticks, so that a pause of this process makes no voter late.
   */
  #openMs = 0;
  #slowestMs = 0;
  #reportedCount = 0;
  #isOver = false;

  constructor(parts: ClosingWatchComponents, known: KnownDecision) {
    const { decision, keyHolders, terms } = known.opened;

    this.#parts = parts;
    this.#known = known;
    this.#machines = new Map(
      decision.voters.map(({ did }) => [did, keyHolders.get(did) ?? parts.nodeOf(did as Did)]),
    );
    this.#unheard = new Set(terms.isDirect || terms.isSpaceKept ? this.#machines.values() : []);
  }

  start(): void {
    this.#tickLater();
    this.#check();
  }

  onBallot(): void {
    this.#slowestMs = this.#openMs;

    // A crowd's ballots must not each cost a pass over all voters. The next tick judges the other cases.
    const { decision, invited } = this.#known.opened;
    const joinedCount = decision.voters.length - invited.size;
    if (this.#known.ballots.size >= joinedCount) this.#check();
  }

  stop(): void {
    this.#isOver = true;
    this.#parts.core.timers.apply('closing', { type: 'cancel-timer', timer: this.#id }, this);
  }

  /** The voters without a ballot whom the question has not reached. */
  listAbsent(): readonly string[] {
    return this.#listMissing().flatMap(({ did, isReached }) => (isReached ? [] : did));
  }

  onTimer(): void {
    this.#openMs += livenessTickMs;
    for (const node of this.#unheard) {
      const silentMs = node === undefined ? 0 : this.#parts.liveness.silentMsOf(node);
      if (silentMs < this.#openMs - tickSlackMs) this.#unheard.delete(node);
    }

    this.#reportBallots();
    this.start();
  }

  get #id(): string {
    return this.#known.opened.decision.id;
  }

  /** Lateness and the state of a connection have no events, so the rule is also applied at each tick. */
  #tickLater(): void {
    const { clock, timers } = this.#parts.core;
    timers.apply(
      'closing',
      { type: 'set-timer', timer: this.#id, dueAtMs: clock.nowMs() + livenessTickMs },
      this,
    );
  }

  #check(): void {
    if (this.#isOver) return;

    const { decision, terms, roster, ballotsMin } = this.#known.opened;
    const vote: OpenVote = {
      electorate: decision,
      ballots: listValidBallots(this.#known),
      missing: this.#listMissing(),
      machineOf: (voter) => this.#machines.get(voter),
      patience: terms.patience,
      ballotsMin: roster === undefined ? 0 : ballotsMin,
      machinesMin: terms.machinesMin ?? 0,
      absentWeight: terms.absentWeight ?? 0,
      leftMs: ballotsCloseAtOf(this.#known) - this.#parts.core.clock.nowMs(),
      openMs: this.#openMs,
      slowestMs: this.#slowestMs,
    };
    if (judgeClosing(vote) === undefined) return this.#probe(vote);

    this.stop();
    this.#parts.onClosed(this.#known, vote);
  }

  /** The other nodes of a BFT committee probe only the machines of voters that may be absent. */
  #probe({ missing }: OpenVote): void {
    const readsAll = this.#asker !== undefined;

    for (const { did, isReached } of missing) {
      const node = this.#machines.get(did);
      const isRead = readsAll || !isReached || this.#unheard.has(node);
      if (isRead && node !== undefined) this.#parts.liveness.expect(node);
    }
  }

  #listMissing(): readonly MissingVoter[] {
    const { core, spaces, direct } = this.#parts;
    const { decision, invited, terms } = this.#known.opened;

    return decision.voters
      .filter(({ did }) => !this.#known.ballots.has(did as Did))
      .map(({ did }): MissingVoter => {
        const node = this.#machines.get(did);
        const travelMs = core.travelMs(node);
        if (terms.isDirect && direct.hasMoved(this.#known, did)) {
          return { did, state: 'down', isReached: false, travelMs };
        }

        const state = this.#stateOf(node);
        const hasJoined = !invited.has(did) || spaces.machine.isMember(decision.space as SpaceId, did as Did);
        const wasNeverHeard = state !== 'alive' && this.#unheard.has(node);
        const isSilent = this.#openMs >= answerMs && (wasNeverHeard || direct.isUnasked(this.#known, did));
        return { did, state, isReached: hasJoined && !isSilent, travelMs };
      });
  }

  #stateOf(node: NodeId | undefined): MissingVoter['state'] {
    const { core, liveness } = this.#parts;
    if (node === undefined || liveness.verdictOf(node) === 'alive') return 'alive';

    const isConnected = core.transport.peers().includes(node) || core.transport.roundTrips?.().has(node);
    return isConnected && liveness.verdictOf(node) === 'suspect' ? 'suspect' : 'down';
  }

  /** The requester, if it is attached here and does not simply wait for all. */
  get #asker() {
    const { decision, terms } = this.#known.opened;
    return terms.patience === 'all' ? undefined : this.#parts.local.get(decision.asker as Did);
  }

  /** The requester replaces a lost replica only if its ballot is missing. */
  #reportBallots(): void {
    const asker = this.#asker;
    const voters = [...this.#known.ballots.keys()].slice(this.#reportedCount);
    // A non-Byzantine committee cannot finish without a lost machine, even if it has that machine's ballots.
    const isFragile = this.#known.opened.roster?.record.label === 'not-byzantine';
    if (asker === undefined || voters.length === 0) return;

    this.#reportedCount += voters.length;
    sendDecisionEvent(asker, { kind: 'ballots', decision: this.#id, voters, isFragile });
  }
}
