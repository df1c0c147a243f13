/** One run of the scenario that `enterprise-model.ts` describes. */

import { createBuiltinEmbedder, quantize } from '../../../discovery/embed/index.ts';
import { FlatVectorIndex } from '../../../discovery/vector-index.ts';
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { type Amount, nothing } from '../../../protocol/budget/amount.ts';
import { type AskerCandidate, planNesting, type WorkItem } from '../../../protocol/coalition/index.ts';
import type { RandomStream } from '../../../sim/clock/random.ts';
import { LightWorld, Team } from '../../../sim/light/index.ts';
import type { RunResult } from '../../../sim/scenario/model.ts';
import type { LinkSettings } from '../../../sim/scenario/network-keys.ts';
import { enterpriseDomains } from './enterprise-domains.ts';

export type EnterpriseScenario = {
  readonly agents: number;
  readonly network: LinkSettings;
  readonly workMs: number;
  readonly leaseMs: number;
  readonly deadShare?: number;
  readonly dies?: 'anyone' | 'leaders';
};

/** A worker is best at one piece of a part, and can do a few others at lower quality. */
const piecesPerWorker = 3;
const inNeed = 0.8;
/** How many coalitions one agent can lead at once. The second replaces a leader that died. */
const leadsMax = 2;
/** The token budget of one piece, and the factor by which a leader's budget exceeds the cost of its pieces. */
const pieceTokens = 100;
const reserve = 1.5;
/** Extra budget for replacements, because a leader that crashes forfeits its grant. */
const spareShare = 3;
/** Candidates considered per required skill. A modelling assumption. */
const candidatesPerSkill = 8;
/** The share of a domain's agents that its teams are sized for. */
const spareless = 0.85;
const teamMax = 7;
const beaconMs = 2_000;
const callsMax = 10;
const jobMs = 3_600_000;

/** A requested coalition, with its requester and nesting depth. */
interface Job {
  readonly team: Team;
  readonly asker: number;
  readonly depth: number;
}

/** One run of the enterprise model. Agent 0 requests the job. */
export class EnterpriseRun {
  readonly #scenario: EnterpriseScenario;
  readonly #world: LightWorld;
  readonly #random: RandomStream;
  readonly #index: FlatVectorIndex<number>;
  readonly #vectors = new Map<string, Int8Array>();
  readonly #embedder = createBuiltinEmbedder();
  readonly #jobs = new Map<string, Job>();
  /** The number of running coalitions that each agent leads. */
  readonly #leads = new Map<number, number>();
  /** When each agent becomes free. */
  readonly #freeAtMs = new Map<number, number>();
  readonly #workEndsAtMs = new Map<number, number>();
  readonly #messages: Float64Array;
  readonly #tasked = new Set<number>();
  readonly #known = new Set<number>();
  /** How many parts a task is split into at each level. */
  readonly #partCount: number;
  /** Levels of nested teams below a deliverable's leader. The lowest level does the work. */
  readonly #levels: number;
  readonly #accepted: string[] = [];
  #jobCount = 0;
  #depth = 0;
  #died = 0;
  #leadersDied = 0;

  constructor(scenario: EnterpriseScenario, seed: number) {
    this.#scenario = scenario;
    const { agents } = scenario;
    this.#world = new LightWorld({ seed, agentCount: agents + 1, link: scenario.network });
    this.#random = this.#world.random.split('enterprise');
    this.#messages = new Float64Array(agents + 1);
    // Each domain has a sixth of the agents. They split its work recursively into small teams, with some agents spare.
    const perDomain = Math.floor(spareless * (agents / 6));
    this.#levels = largestTeam(perDomain, 2) <= teamMax ? 2 : 3;
    this.#partCount = largestTeam(perDomain, this.#levels);
    this.#index = new FlatVectorIndex(this.#embedder.dimensions);
    this.#world.log.name(0, 'requester');
    for (let agent = 1; agent <= agents; agent++) {
      const domain = enterpriseDomains[agent % 6]!;
      const skillArea = domain.skills[Math.floor(agent / 6) % this.#partCount]!;
      this.#index.set(this.#world.dids[agent]!, this.#vectorOf(`${skillArea} (${domain.name})`), agent);
      this.#world.log.name(agent, domain.name);
    }
    for (let agent = 0; agent <= agents; agent++)
      this.#world.settle(agent, {
        hear: (message) => {
          this.#messages[message.from]!++;
          this.#messages[message.to]!++;
          this.#jobs.get(message.thread)?.team.hear(message);
        },
      });
  }

  run(): RunResult {
    const { agents, deadShare = 0 } = this.#scenario;
    const world = this.#world;
    let isOver = false;
    this.#ask({
      asker: 0,
      depth: 0,
      skills: enterpriseDomains.map((domain) => domain.deliverable),
      // A candidate to lead a deliverable has one of its skills.
      lookFor: (at) => enterpriseDomains[at]!.deliverable,
      each: this.#costAt(0),
      endsAfterMs: jobMs,
      onEnd: () => {
        isOver = true;
      },
    });
    this.#beat();
    this.#planDeaths(Math.round(deadShare * agents));
    world.run(jobMs + 60_000, () => isOver);
    const makespanMs = this.#accepted.length === 6 ? world.elapsedMs : jobMs;
    const messages = world.messageCount;
    if (this.#accepted.length < 6) world.censored.push('makespanMs');
    return world.finish({
      deliverables: this.#accepted.length,
      wholeShare: this.#countPieces() / (6 * this.#partCount ** this.#levels),
      makespanMs,
      messagesPerAgent: messages / (agents + 1),
      largestShare: this.#messages.reduce((most, count) => Math.max(most, count), 0) / messages,
      coalitions: this.#jobCount,
      depth: this.#depth + 1,
      taskedShare: this.#tasked.size / agents,
      died: this.#died,
      leadersDied: this.#leadersDied,
    });
  }

  /** Ask for a coalition. */
  #ask(asked: {
    asker: number;
    depth: number;
    skills: readonly string[];
    lookFor: (at: number) => string;
    each: number;
    endsAfterMs: number;
    onEnd: (isWhole: boolean, contents: ReadonlyMap<string, string>) => void;
    attempt?: number;
  }): void {
    const { asker, depth, skills, each, endsAfterMs } = asked;
    const { workMs } = this.#scenario;
    const leaseMs = this.#leaseAt(depth);
    const contents = new Map<string, string>();
    this.#depth = Math.max(this.#depth, depth);
    this.#leads.set(asker, (this.#leads.get(asker) ?? 0) + 1);
    const team: Team = new Team({
      world: this.#world,
      number: ++this.#jobCount,
      asker,
      candidates: this.#candidates(asker, skills, asked.lookFor, each, depth),
      skills,
      budget: { tokens: Math.ceil(each * skills.length * (asker === 0 ? spareShare : reserve)) },
      sizeMax: skills.length + 2,
      leaseMs,
      itemMs: this.#isLast(depth) ? 20 * workMs : endsAfterMs,
      formingMs: leaseMs,
      endsAfterMs,
      depth,
      behaviour: {
        considers: (agent) => this.#consider(agent, depth),
        works: (agent, item) => this.#work(agent, item, team, depth, each),
        judges: (item, content) => {
          contents.set(item.task, content);
          if (depth === 0) this.#accepted.push(content);
          return { verdict: 'accept', quality: 1 };
        },
        judgingMs: 100,
      },
      onEnd: ({ kind }) => {
        this.#leads.set(asker, this.#leads.get(asker)! - 1);
        const attempt = (asked.attempt ?? 1) + 1;
        const endsAfterMs = team.endsAtMs - this.#world.nowMs - leaseMs;
        // No agent was free, so retry a little later.
        if (kind === 'void' && attempt <= callsMax && endsAfterMs > leaseMs)
          this.#world.after(asker, leaseMs / 3, () => this.#ask({ ...asked, attempt, endsAfterMs }));
        else asked.onEnd(kind === 'result', contents);
      },
    });
    this.#jobs.set(team.thread, { team, asker, depth });
  }

  /** Decides on an invitation. An agent works on one item at a time, but may lead a second coalition. */
  #consider(agent: number, depth: number): 'accept' | 'refuse' {
    const leads = this.#leads.get(agent) ?? 0;
    if (this.#isBusy(agent) || leads >= (this.#isLast(depth) ? 1 : leadsMax)) return 'refuse';
    // The agent reserves itself until the award arrives.
    this.#freeAtMs.set(agent, this.#world.nowMs + this.#scenario.leaseMs / 3);
    return 'accept';
  }

  #isBusy(agent: number): boolean {
    return (this.#freeAtMs.get(agent) ?? 0) > this.#world.nowMs;
  }

  /** Updates the set of agents known to be busy, as periodic presence beacons would. */
  #beat(): void {
    this.#known.clear();
    for (let agent = 1; agent <= this.#scenario.agents; agent++)
      if (this.#isBusy(agent) || (this.#leads.get(agent) ?? 0) > 0) this.#known.add(agent);
    this.#world.kernel.schedule(this.#world.nowMs + beaconMs, () => this.#beat());
  }

  #work(agent: number, item: WorkItem, team: Team, depth: number, grant: number) {
    this.#tasked.add(agent);
    const { nowMs } = this.#world;
    const leaseMs = this.#leaseAt(depth);
    if (this.#isLast(depth)) return this.#makePiece(agent, item);
    const wanted = { ...nothing, tokens: Math.floor(grant / reserve) };
    const available = { ...nothing, tokens: grant };
    const facts = { outerDepth: depth, outerEndsAt: team.endsAtMs, leaseMs, available, wanted, atMs: nowMs };
    const plan = planNesting(facts);
    if (!plan.allowed) return { durationMs: 0, content: plan.reason, spent: nothing, isFailure: true };
    const skills = depth === 0 ? this.#partsOf(item.skill) : this.#piecesOf(item.skill);
    this.#ask({
      asker: agent,
      depth: plan.depth,
      skills,
      lookFor: (at) => (depth === 0 ? skills[at]! : domainOf(item.skill)),
      each: this.#costAt(depth + 1),
      endsAfterMs: plan.endsAt - nowMs,
      onEnd: (isWhole, contents) => this.#handIn(team, agent, item.task, isWhole, contents, wanted),
    });
    return 'later' as const;
  }

  #handIn(
    team: Team,
    agent: number,
    task: MessageId,
    isWhole: boolean,
    contents: ReadonlyMap<string, string>,
    spent: Amount,
  ): void {
    const content = [...contents.values()].join('\n');
    team.finish(agent, task, isWhole ? { content, spent } : { content, spent, isFailure: true });
  }

  #makePiece(agent: number, item: WorkItem) {
    const { nowMs } = this.#world;
    const startMs = Math.max(nowMs, this.#workEndsAtMs.get(agent) ?? 0);
    const doneMs = startMs + this.#random.exponential(this.#scenario.workMs);
    this.#workEndsAtMs.set(agent, doneMs);
    this.#freeAtMs.set(agent, doneMs);
    return {
      durationMs: doneMs - nowMs,
      content: item.skill,
      spent: { ...nothing, tokens: pieceTokens / 2 },
    };
  }

  /** Finds candidates by semantic search, excluding the requester. */
  #candidates(
    asker: number,
    skills: readonly string[],
    lookFor: (at: number) => string,
    each: number,
    depth: number,
  ): readonly AskerCandidate[] {
    const qualities = new Map<number, Record<string, number>>();
    for (const [at, skill] of skills.entries()) {
      const limit = depth < 2 ? candidatesPerSkill : Math.ceil(this.#scenario.agents / (6 * skills.length));
      const hits = this.#index.search(this.#vectorOf(lookFor(at)), { limit });
      for (const { payload: agent, similarity } of hits) {
        if (agent === asker || this.#known.has(agent)) continue;
        const fitness = depth < 2 ? 1 : this.#fitness(agent, at, skills.length);
        if (fitness === 0) continue;
        const known = qualities.get(agent) ?? {};
        // Requesters rate equally skilled agents slightly differently.
        const taste = 1 - 0.1 * this.#random.split('taste', asker * 4_096 + agent).unit();
        known[skill] = Math.max(0.01, Math.min(1, similarity)) * fitness * taste;
        qualities.set(agent, known);
      }
    }
    return [...qualities].map(([agent, known]) => ({
      agent: this.#world.dids[agent]! as Did,
      cost: { ...nothing, tokens: each },
      qualities: known,
      context: 0.5,
      reputation: 0.5,
    }));
  }

  #vectorOf(text: string): Int8Array {
    const known = this.#vectors.get(text) ?? quantize(this.#embedder.embed(text));
    this.#vectors.set(text, known);
    return known;
  }

  #fitness(agent: number, piece: number, pieces: number): number {
    const rank = Math.floor(agent / (6 * this.#partCount));
    const distance = (piece - rank + 64 * pieces) % pieces;
    return distance === 0 ? 1 : distance < piecesPerWorker ? inNeed : 0;
  }

  #partsOf(deliverable: string): readonly string[] {
    const domain = enterpriseDomains.find((one) => one.deliverable === deliverable)!;
    return domain.skills.slice(0, this.#partCount).map((skillArea) => `${skillArea} (${domain.name})`);
  }

  /** Splits a part into pieces. They need the same skill, so they differ only by number. */
  #piecesOf(part: string): readonly string[] {
    return Array.from({ length: this.#partCount }, (_, i) => `${part} #${i + 1}`);
  }

  /** The lease duration at a depth. Higher levels do longer work, so each level up adds one base lease. */
  #leaseAt(depth: number): number {
    return this.#scenario.leaseMs * (1 + this.#levels - depth);
  }

  /** Returns the budget of an item at this depth: the cost of its pieces, plus a reserve per level. */
  #costAt(depth: number): number {
    const below = this.#levels - depth;
    return Math.ceil(pieceTokens * (this.#partCount * reserve ** 2) ** below);
  }

  #isLast(depth: number): boolean {
    return depth === this.#levels;
  }

  #countPieces(): number {
    return new Set(this.#accepted.flatMap((content) => content.split('\n'))).size;
  }

  /** Schedules agent deaths over the period in which teams form and work. */
  #planDeaths(count: number): void {
    const { agents, dies = 'anyone', workMs } = this.#scenario;
    const order = this.#random.shuffle(Array.from({ length: agents }, (_, i) => i + 1));
    for (let i = 0; i < count; i++) {
      const atMs = this.#world.nowMs + this.#random.unit() * 6 * workMs;
      this.#world.kernel.schedule(atMs, () => this.#die(dies === 'leaders' ? this.#leader() : order[i]!));
    }
  }

  /** Picks a running coalition leader to crash, or any running agent if there is none. */
  #leader(): number {
    const alive = this.#random
      .shuffle([...this.#leads])
      .filter(([agent, count]) => agent !== 0 && count > 0 && this.#world.isUp(agent));
    const any = Array.from(this.#messages.keys()).filter((agent) => agent > 0 && this.#world.isUp(agent));
    return alive[0]?.[0] ?? any[this.#random.below(any.length)]!;
  }

  #die(agent: number): void {
    if (!this.#world.isUp(agent)) return;
    this.#died++;
    if ((this.#leads.get(agent) ?? 0) > 0) this.#leadersDied++;
    this.#world.crash(agent);
  }
}

/** Returns the largest number of parts per level for which there are enough workers and team leaders. */
function largestTeam(agents: number, levels: number): number {
  const needed = (parts: number) =>
    Array.from({ length: levels + 1 }, (_, i) => parts ** i).reduce((a, b) => a + b);
  let parts = 2;
  while (parts < 11 && needed(parts + 1) <= agents) parts++;
  return parts;
}

/** The skill to which a part or sub-part belongs. */
function domainOf(part: string): string {
  return part.split(' #')[0]!;
}
