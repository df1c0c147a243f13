/** A worker process that hosts some of the full nodes of a live consensus run. */
import { createEd25519Keys } from '../../node/adapters/ed25519-keys.ts';
import { createSecureRng } from '../../node/adapters/secure-rng.ts';
import type { Did, NodeId, SpaceId } from '../../protocol/brand.ts';
import { linkPeers } from '../peers/index.ts';
import { createSimDisk } from '../shell/index.ts';
import {
  answerAsMember,
  type DecisionPlan,
  questionOf,
  readDecision,
  silenceFirstProposer,
} from './decision-plan.ts';
import { type FullNode, startFullNode } from './full-node.ts';
import { Lateness, monotonicMs } from './link-delay.ts';
import { serveCalls } from './worker-calls.ts';

/** A member's identity and address. */
export interface MemberSeat {
  readonly index: number;
  readonly node: NodeId;
  readonly agent: Did;
  readonly address: string;
}

/** The outcome of a decision, as one member received it. */
export interface OutcomeHeard {
  readonly decision: string;
  readonly member: number;
  /** A time on the monotonic clock that all processes of this machine share. */
  readonly atMs: number;
  readonly rounds: number;
  /** The proposer of round 0. */
  readonly firstProposer: string;
}

export interface DecisionReport {
  readonly outcomes: readonly OutcomeHeard[];
  /** A histogram of timer lag, in steps of 0.1 ms. */
  readonly lateness: Float64Array;
  readonly processorMs: number;
}

/** The methods of a worker process of kind `decisions`. */
export type DecisionWorker = {
  start(argument: {
    readonly plan: DecisionPlan;
    readonly indices: readonly number[];
    /** The folder for the nodes' files. */
    readonly folder: string;
  }): Promise<readonly MemberSeat[]>;
  /**
   * Each member dials those with a lower index. Returns whether all local members are connected to all nodes and know
   * their agents.
   */
  connect(argument: { readonly seats: readonly MemberSeat[] }): Promise<boolean>;
  /** The owner invites all others into a new space. */
  gather(argument: {
    readonly owner: number;
    readonly space: string;
    readonly seats: readonly MemberSeat[];
  }): void;
  /** Whether every node in this worker knows all members of the space. */
  isGathered(argument: { readonly space: string }): boolean;
  silence(argument: { readonly isOn: boolean }): void;
  crash(argument: { readonly index: number }): Promise<void>;
  /** Starts a decision and returns its start time. */
  decide(argument: { readonly index: number; readonly space: string; readonly decision: string }): number;
  /** The number of outcomes that this worker's members have received. */
  heardCount(argument: undefined): number;
  report(argument: undefined): DecisionReport;
};

export function serveDecidingNodes(): void {
  const nodes = new Map<number, FullNode>();
  const indexAtPort = new Map<number, number>();
  const lateness = new Lateness();
  const outcomes: OutcomeHeard[] = [];
  const keys = createEd25519Keys({ store: createSimDisk().open(), rng: createSecureRng() });
  let isSilent = false;
  let memberCount = 0;

  async function start({ plan, indices, folder }: Parameters<DecisionWorker['start']>[0]) {
    const link = linkPeers(plan.seed, plan.link, plan.memberCount);
    memberCount = plan.memberCount;
    const seats: MemberSeat[] = [];
    for (const index of indices) {
      const full = await startFullNode({
        link,
        self: index,
        lateness,
        peerAtPort: (port) => indexAtPort.get(port),
        folder,
        voteFault: silenceFirstProposer(() => isSilent),
        heard: (message) =>
          answerAsMember(message, {
            send: (said) => nodes.get(index)?.send(said),
            decided: (decision, file) => note(index, decision, file),
          }),
      });
      nodes.set(index, full);
      seats.push({ index, node: full.node, agent: full.agent, address: full.address });
    }
    return seats;
  }

  function note(member: number, decision: string, file: unknown): void {
    outcomes.push({ decision, member, atMs: monotonicMs(), ...readDecision(keys, file) });
  }

  async function connect({ seats }: Parameters<DecisionWorker['connect']>[0]): Promise<boolean> {
    for (const { index, address } of seats) indexAtPort.set(Number(/\/tcp\/(\d+)/.exec(address)![1]), index);
    const dials = [...nodes].flatMap(([index, { running }]) =>
      seats
        .filter((seat) => seat.index < index && !running.peer.peers().includes(seat.node))
        .map(({ address }) => running.transport.dial(address)),
    );
    // Failed dials are repeated by the next call.
    await Promise.allSettled(dials);
    return [...nodes.values()].every(
      ({ running: { peer } }) =>
        peer.peers().length === memberCount - 1 && peer.attachments().length === memberCount,
    );
  }

  const served: DecisionWorker = {
    start,
    connect,
    gather({ owner, space, seats }) {
      for (const { index, agent } of seats) {
        if (index !== owner) {
          nodes.get(owner)!.send({ type: 'invite', to: agent, space, goal: 'decide together' });
        }
      }
    },
    isGathered: ({ space }) =>
      [...nodes.values()].every(
        ({ running: { peer } }) =>
          peer.spaces.machine.members(space as SpaceId)?.members.length === memberCount,
      ),
    silence: ({ isOn }) => {
      isSilent = isOn;
    },
    async crash({ index }) {
      const crashed = nodes.get(index);
      nodes.delete(index);
      await crashed?.crash();
    },
    decide({ index, space, decision }) {
      const node = nodes.get(index)!;
      const atMs = monotonicMs();
      node.send(questionOf(space, decision, node.running.peer.nowMs()));
      return atMs;
    },
    heardCount: () => outcomes.length,
    report: () => {
      const { user, system } = process.cpuUsage();
      return { outcomes, lateness: lateness.counts, processorMs: (user + system) / 1000 };
    },
  };
  serveCalls(served, async () => {
    await Promise.all([...nodes.values()].map((node) => node.stop()));
  });
}
