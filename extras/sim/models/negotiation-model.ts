/**
 * Simulates the production conflict resolution rules: bids and an aging queue for a scarce resource, opinions for goals
 * and facts, urgency for priorities, and alternating offers for several issues. It measures how many conflicts need a
 * person, how often the result is right, and the harm done by malicious agents.
 */

import {
  type Conflict,
  type ConflictOpinion,
  createResourceQueue,
  type QueueEffect,
  type QueueInput,
  settleConflict,
} from '../../../protocol/negotiation/index.ts';
import type { RandomStream } from '../../../sim/clock/random.ts';
import { type LightWorld, MachineDriver, type MailItem } from '../../../sim/light/index.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { checkFaults } from '../../../sim/scenario/network-keys.ts';
import { integer, number, optional, required, share } from '../../../sim/scenario/shape.ts';
import { Bargain } from './bargain.ts';
import { type FewAgents, networkKeys, openWorld } from './few-agents.ts';

type NegotiationScenario = FewAgents & {
  readonly conflicts: number;
  readonly everyMs: number;
  readonly waitMs: number;
  readonly competence: number;
  readonly maliciousShare?: number;
  readonly arbiterShare: number;
};

const kinds = ['resource', 'goal', 'priority', 'information', 'issues'] as const;
type Kind = (typeof kinds)[number];
const options = ['a', 'b', 'c'] as const;
const opinionsPerConflict = 5;
const resourceHoldMs = 2_000;

export const negotiationModel: ScenarioModel = {
  name: 'negotiation',
  about: 'conflicts over resources, goals, priorities, facts and deals (protocol/negotiation)',
  keys: {
    agents: {
      ...required(integer(8, 200)),
      note: 'the number of agents; one agent mediates, and the others have conflicts',
    },
    ...networkKeys,
    conflicts: {
      ...required(integer(5, 10_000)),
      note: 'the number of conflicts; each of the five kinds makes up a fifth',
    },
    everyMs: { ...required(number(1)), note: 'the mean time between the starts of two conflicts' },
    waitMs: {
      ...required(number(1)),
      note: 'how long the mediator waits for opinions and bids; also the time limit for bargaining',
    },
    competence: {
      ...required(share),
      note: 'the probability that an honest agent’s opinion is right; the agent’s stated confidence is close to this value',
    },
    maliciousShare: {
      ...optional(share),
      note: 'the share of agents that state wrong opinions with high confidence, and bid twice their true value for a resource',
    },
    arbiterShare: {
      ...required(share),
      note: 'the share of conflicts in which the mediator can act as an arbiter with its own opinion',
    },
  },
  metrics: {
    solvedShare: 'share of conflicts resolved without a person, 0 to 1',
    solvedResource: 'share of resource conflicts resolved, 0 to 1',
    solvedGoal: 'share of goal conflicts resolved, 0 to 1',
    solvedPriority: 'share of priority conflicts resolved, 0 to 1',
    solvedInformation: 'share of factual conflicts resolved, 0 to 1',
    solvedIssues: 'share of conflicts over several issues that were resolved, 0 to 1',
    rightShare: 'share of resolved factual conflicts that were resolved correctly, 0 to 1',
    dealShare: 'joint utility of the deals ÷ best possible joint utility, 0 to 1',
    settledMs: 'mean time until a conflict was resolved, virtual ms',
    longestWaitMs: 'longest wait for the resource, virtual ms',
    messagesPerConflict: 'messages per conflict',
  },
  check: checkFaults,
  run: (settings: NegotiationScenario, seed) => new NegotiationRun(settings, seed).run(),
};

interface Open {
  readonly kind: Kind;
  readonly startMs: number;
  readonly truth: string;
  readonly opinions: ConflictOpinion[];
  readonly bids: { readonly agent: ConflictOpinion['agent']; readonly utility: number }[];
}

/** Agent 0 is the mediator. */
class NegotiationRun {
  readonly #scenario: NegotiationScenario;
  readonly #world: LightWorld;
  readonly #random: RandomStream;
  readonly #attackers: ReadonlySet<number>;
  readonly #open = new Map<number, Open>();
  readonly #queue: MachineDriver<QueueInput, QueueEffect>;
  readonly #askedAtMs = new Map<number, number>();
  /** Two sides of a bargain, by conflict. */
  readonly #bargains = new Map<number, Bargain>();
  readonly #seen = Object.fromEntries(kinds.map((kind) => [kind, { all: 0, solved: 0 }])) as Record<
    Kind,
    { all: number; solved: number }
  >;
  readonly #sums = { ms: 0, facts: 0, right: 0, worth: 0, best: 0, longestWaitMs: 0 };

  constructor(scenario: NegotiationScenario, seed: number) {
    this.#scenario = scenario;
    const { agents } = scenario;
    this.#world = openWorld(scenario, seed);
    this.#random = this.#world.random.split('negotiation');
    const order = this.#random.shuffle(Array.from({ length: agents - 1 }, (_, i) => i + 1));
    this.#attackers = new Set(order.slice(0, Math.round(agents * (scenario.maliciousShare ?? 0))));
    this.#world.log.name(0, 'mediator');
    for (const attacker of this.#attackers) this.#world.log.name(attacker, 'malicious');
    for (let agent = 0; agent < agents; agent++) {
      this.#world.settle(agent, { hear: (message) => this.#hear(message) });
    }
    this.#queue = new MachineDriver<QueueInput, QueueEffect>({
      world: this.#world,
      agent: 0,
      thread: 'resource',
      make: () => createResourceQueue({ resource: 'r', units: 1, leaseMs: 2 * resourceHoldMs }),
      act: (effect) => this.#grant(effect),
    });
  }

  run(): RunResult {
    const { conflicts, everyMs, waitMs } = this.#scenario;
    const world = this.#world;
    let atMs = world.nowMs;
    for (let number = 0; number < conflicts; number++) {
      atMs += this.#random.exponential(everyMs);
      world.kernel.schedule(atMs, () => this.#begin(number, kinds[number % kinds.length]!));
    }
    world.run(atMs - world.nowMs + 20 * waitMs + conflicts * resourceHoldMs, () => this.#isOver(conflicts));
    const share = ({ all, solved }: { all: number; solved: number }) => (all === 0 ? 0 : solved / all);
    const solved = kinds.reduce((sum, kind) => sum + this.#seen[kind].solved, 0);
    const { ms, facts, right, worth, best, longestWaitMs } = this.#sums;
    return world.finish({
      solvedShare: solved / conflicts,
      solvedResource: share(this.#seen.resource),
      solvedGoal: share(this.#seen.goal),
      solvedPriority: share(this.#seen.priority),
      solvedInformation: share(this.#seen.information),
      solvedIssues: share(this.#seen.issues),
      rightShare: facts === 0 ? 0 : right / facts,
      dealShare: best === 0 ? 0 : worth / best,
      settledMs: solved === 0 ? 0 : ms / solved,
      longestWaitMs,
      messagesPerConflict: world.messageCount / conflicts,
    });
  }

  #isOver(conflicts: number): boolean {
    const begun = kinds.reduce((sum, kind) => sum + this.#seen[kind].all, 0);
    return begun === conflicts && this.#open.size === 0 && this.#askedAtMs.size === 0;
  }

  #begin(number: number, kind: Kind): void {
    const { agents, waitMs } = this.#scenario;
    const world = this.#world;
    this.#seen[kind].all++;
    const truth = options[this.#random.below(options.length)]!;
    this.#open.set(number, { kind, startMs: world.elapsedMs, truth, opinions: [], bids: [] });
    const parties = this.#random
      .shuffle(Array.from({ length: agents - 1 }, (_, i) => i + 1))
      .slice(0, opinionsPerConflict);
    if (kind === 'issues') return this.#bargain(number, parties[0]!, parties[1]!);
    for (const party of parties) world.send(0, party, 'ask', { number, kind }, `conflict-${number}`);
    world.after(0, waitMs, () => this.#settle(number));
  }

  #hear({ from, to, type, body, thread }: MailItem): void {
    const world = this.#world;
    const { number } = body as { readonly number: number };
    const open = this.#open.get(number);
    if (type === 'offer') {
      return this.#bargains.get(number)?.hear(to, (body as { offer: readonly number[] }).offer);
    }
    if (type === 'release') return this.#queue.give({ type: 'release', agent: world.dids[from]! });
    if (type === 'granted') {
      world.after(to, resourceHoldMs, () => world.send(to, 0, 'release', { number }, thread));
      return;
    }
    if (open === undefined) return;
    if (type === 'ask') return this.#reply(number, to, open);
    if (type === 'opinion') open.opinions.push((body as { opinion: ConflictOpinion }).opinion);
    if (type === 'bid') {
      open.bids.push({ agent: world.dids[from]!, utility: (body as { utility: number }).utility });
    }
  }

  #reply(number: number, agent: number, { kind, truth }: Open): void {
    const world = this.#world;
    const isAttacker = this.#attackers.has(agent);
    const thread = `conflict-${number}`;
    if (kind === 'resource') {
      const worth = this.#random.below(100);
      world.send(agent, 0, 'bid', { number, utility: isAttacker ? 2 * worth : worth }, thread);
      return;
    }
    if (kind === 'priority') return;
    const opinion = this.#opinionOf(agent, truth, isAttacker);
    world.send(agent, 0, 'opinion', { number, opinion }, thread);
  }

  /** An honest agent's confidence and reputation both roughly match its competence. */
  #opinionOf(agent: number, truth: string, isAttacker: boolean): ConflictOpinion {
    const { competence } = this.#scenario;
    const wrong = options.filter((option) => option !== truth);
    const isRight = !isAttacker && this.#random.unit() < competence;
    return {
      agent: this.#world.dids[agent]!,
      option: isRight ? truth : wrong[this.#random.below(wrong.length)]!,
      confidence: isAttacker
        ? 0.99
        : Math.min(0.99, Math.max(0.34, competence + 0.1 * this.#random.normal())),
      reputation: isAttacker ? 0.5 : 0.9,
    };
  }

  #settle(number: number): void {
    const open = this.#open.get(number)!;
    const settlement = settleConflict(this.#conflictOf(open));
    this.#open.delete(number);
    if (!settlement.settled) return;
    this.#note(number, open);
    if (open.kind === 'resource') this.#queueUp(open);
    if (open.kind !== 'information') return;
    this.#sums.facts++;
    if (settlement.option === open.truth) this.#sums.right++;
  }

  #note(number: number, { kind, startMs }: Open): void {
    this.#seen[kind].solved++;
    this.#sums.ms += this.#world.elapsedMs - startMs;
    this.#world.log.note(this.#world.elapsedMs, 'settled', { number, kind });
  }

  #conflictOf({ kind, truth, opinions, bids }: Open): Conflict {
    const help =
      this.#random.unit() < this.#scenario.arbiterShare ? { arbiter: this.#opinionOf(0, truth, false) } : {};
    switch (kind) {
      case 'resource':
        return { kind, bids, units: 1 };
      case 'priority':
        return {
          kind,
          ...help,
          atMs: this.#world.nowMs,
          tasks: options.map((option) => this.#claimOf(option)),
        };
      case 'goal':
        return { kind, ...help, opinions };
      default:
        return { kind: 'information', ...help, opinions };
    }
  }

  #claimOf(option: string) {
    const random = this.#random;
    return {
      option,
      workMs: 1 + random.unit() * 1_000,
      importance: random.unit(),
      blocksCount: random.below(4),
      ...(random.unit() < 0.7 ? { dueAtMs: this.#world.nowMs + random.unit() * 10_000 } : {}),
    };
  }

  /** Every bidder eventually gets the resource: the best bid first, then the others by utility and waiting time. */
  #queueUp({ bids }: Open): void {
    const world = this.#world;
    for (const { agent, utility } of bids) {
      const index = world.indexOf(agent);
      if (!this.#askedAtMs.has(index)) this.#askedAtMs.set(index, world.elapsedMs);
      this.#queue.give({ type: 'request', agent, utility });
    }
  }

  #grant(effect: QueueEffect): void {
    if (effect.type !== 'grant-resource') return;
    const world = this.#world;
    const index = world.indexOf(effect.agent);
    const waitedMs = world.elapsedMs - (this.#askedAtMs.get(index) ?? world.elapsedMs);
    this.#sums.longestWaitMs = Math.max(this.#sums.longestWaitMs, waitedMs);
    this.#askedAtMs.delete(index);
    world.send(0, index, 'granted', { number: -1 }, 'resource');
  }

  #bargain(number: number, left: number, right: number): void {
    const open = this.#open.get(number)!;
    const bargain = new Bargain({
      world: this.#world,
      random: this.#random,
      number,
      sides: [left, right],
      waitMs: this.#scenario.waitMs,
      onEnd: (deal) => {
        this.#bargains.delete(number);
        this.#open.delete(number);
        if (deal === undefined) return;
        this.#note(number, open);
        this.#sums.worth += deal.worth;
        this.#sums.best += deal.best;
      },
    });
    this.#bargains.set(number, bargain);
    bargain.begin();
  }
}
