/**
 * Simulates coalitions on the production state machines while agents churn, overstate their skills, or are killed
 * during work. It measures completion, correctness and failover time.
 */

import { meanOf } from '../../../analysis/statistics.ts';
import type { Did } from '../../../protocol/brand.ts';
import { nothing } from '../../../protocol/budget/amount.ts';
import type { AskerCandidate, AskerEffect, MemberEffect } from '../../../protocol/coalition/index.ts';
import type { RandomStream } from '../../../sim/clock/random.ts';
import { createOwnBook, type LightWorld, type OwnBook, Team } from '../../../sim/light/index.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { checkFaults } from '../../../sim/scenario/network-keys.ts';
import { integer, number, optional, required, share } from '../../../sim/scenario/shape.ts';
import { type FewAgents, networkKeys, openWorld } from './few-agents.ts';

type TeamScenario = FewAgents & {
  readonly jobs: number;
  readonly itemsPerJob: number;
  readonly workMs: number;
  readonly leaseMs: number;
  readonly skillShare: number;
  readonly maliciousShare?: number;
  readonly catchShare?: number;
  readonly learns?: boolean;
  readonly meanUpMs?: number;
  readonly meanDownMs?: number;
  readonly kill?: 'nobody' | 'coordinator' | 'worker' | 'requester' | 'asker';
};

const skillNames = ['plan', 'store', 'serve', 'show', 'check', 'ship'] as const;
/** Timeout of a job, in mean work durations. A modelling assumption. */
const waitInWorkPeriods = 40;
/** The minimum expected quality for a requester to consider an agent's skill. A modelling assumption. */
const qualityMin = 0.35;
/** The task kind under which the team history records an agent's overall reputation. */
const anything = 'anything';

export const teamModel: ScenarioModel = {
  name: 'team',
  about:
    'jobs done by coalitions (the state machines of protocol/coalition) under churn, malicious agents and crashes',
  keys: {
    agents: {
      ...required(integer(2, 200)),
      note: 'the number of agents that can be invited to a team; one extra agent requests the jobs',
    },
    jobs: { ...required(integer(1, 200)), note: 'the number of jobs; they run one after another' },
    itemsPerJob: {
      ...required(integer(1, skillNames.length)),
      note: 'the number of subtasks in a job; each subtask needs a different skill',
    },
    ...networkKeys,
    workMs: { ...required(number(1)), note: 'the mean time for one subtask' },
    leaseMs: {
      ...required(number(30)),
      note: 'how long a member may be silent before it loses its subtasks',
    },
    skillShare: { ...required(share), note: 'the probability that an agent has a given skill' },
    maliciousShare: {
      ...optional(share),
      note: 'the share of agents that claim top quality in every skill but do bad work',
    },
    catchShare: {
      ...optional(share),
      note: 'the share of bad results that the requester detects (default: 0.9)',
    },
    learns: {
      ...optional({ type: 'boolean' }),
      note: 'whether the requester corrects each agent’s claimed quality by that agent’s past results (default: true)',
    },
    meanUpMs: {
      ...optional(number(1)),
      note: 'the mean time until an agent crashes (default: no random crashes)',
    },
    meanDownMs: {
      ...optional(number(1)),
      note: 'the mean time until a crashed agent restarts (default: `leaseMs`)',
    },
    kill: {
      ...optional({ type: 'text', oneOf: ['nobody', 'coordinator', 'worker', 'requester', 'asker'] }),
      note: 'the agent that is killed once per job, at a random moment; `asker` is an older name for `requester`',
    },
  },
  metrics: {
    finishedShare: 'share of jobs completed in time, 0 to 1',
    rightShare: 'share of accepted subtasks that were correct, 0 to 1',
    makespanMs: 'mean duration of the finished jobs (the time limit if none finished), ms',
    handoverMs: 'mean time from a worker’s or coordinator’s crash until the work is reassigned, ms',
    awardsPerItem: 'times that a subtask was assigned (1 if it was never reassigned)',
    messagesPerItem: 'messages per subtask',
    acceptedTwice: 'subtasks that were accepted twice',
    crashes: 'agent crashes',
  },
  check: checkFaults,
  run: (settings: TeamScenario, seed) => new TeamRun(settings, seed).run(),
};

/** One run of the team model. Agent 0 is the requester, and the others are candidates. */
class TeamRun {
  readonly #scenario: TeamScenario;
  readonly #world: LightWorld;
  readonly #random: RandomStream;
  readonly #attackers: ReadonlySet<number>;
  readonly #skills: readonly (readonly string[])[];
  #team: Team | undefined;
  readonly #counts = { finished: 0, accepted: 0, right: 0, awards: 0, twice: 0, crashes: 0 };
  readonly #spans: number[] = [];
  readonly #handovers: number[] = [];
  readonly #book: OwnBook;
  /** The latest submitted result of each part. */
  readonly #handedIn = new Map<string, string>();
  /** The number of the latest award of each part. */
  #numbers = new Map<string, number>();
  /** The accepted result of each part. */
  #accepted = new Map<string, string>();
  /** When the current holder or leader of each part failed. */
  #lostAt = new Map<string, number>();
  #holders = new Map<string, number>();
  #leader = -1;
  /** The agents killed during this job. */
  readonly #victims = new Set<number>();

  constructor(scenario: TeamScenario, seed: number) {
    this.#scenario = scenario;
    const { agents } = scenario;
    this.#world = openWorld(scenario, seed, { agentCount: agents + 1 });
    this.#random = this.#world.random.split('team');
    this.#book = createOwnBook(this.#world, 0);
    const order = this.#random.shuffle(Array.from({ length: agents }, (_, i) => i + 1));
    this.#attackers = new Set(order.slice(0, Math.round(agents * (scenario.maliciousShare ?? 0))));
    this.#skills = Array.from({ length: agents + 1 }, () =>
      skillNames.filter(() => this.#random.unit() < scenario.skillShare),
    );
    this.#world.log.name(0, 'requester');
    for (const attacker of this.#attackers) this.#world.log.name(attacker, 'malicious');
    for (let agent = 0; agent <= agents; agent++)
      this.#world.settle(agent, {
        hear: (message) => this.#team?.hear(message),
        restart: () => this.#team?.restart(agent),
      });
  }

  run(): RunResult {
    const { jobs, itemsPerJob, agents } = this.#scenario;
    if (this.#scenario.meanUpMs !== undefined)
      for (let agent = 1; agent <= agents; agent++) this.#planCrash(agent);
    for (let job = 1; job <= jobs; job++) this.#runJob(job);
    const timeoutMs = this.#timeoutMs();
    const items = jobs * itemsPerJob;
    const { finished, accepted, right, awards, twice, crashes } = this.#counts;
    if (this.#spans.length === 0) this.#world.censored.push('makespanMs');
    return this.#world.finish({
      finishedShare: finished / jobs,
      rightShare: accepted === 0 ? 0 : right / accepted,
      makespanMs: this.#spans.length === 0 ? timeoutMs : meanOf(this.#spans),
      handoverMs: this.#handovers.length === 0 ? 0 : meanOf(this.#handovers),
      awardsPerItem: awards / items,
      messagesPerItem: this.#world.messageCount / items,
      acceptedTwice: twice,
      crashes,
    });
  }

  #runJob(job: number): void {
    const world = this.#world;
    const { itemsPerJob, workMs, leaseMs } = this.#scenario;
    const startMs = world.elapsedMs;
    this.#accepted = new Map();
    this.#lostAt = new Map();
    this.#holders = new Map();
    this.#numbers = new Map();
    this.#leader = -1;
    let isOver = false;
    this.#team = new Team({
      world,
      number: job,
      asker: 0,
      candidates: this.#candidates(),
      skills: skillNames.slice(0, itemsPerJob),
      budget: { tokens: 1_000 * itemsPerJob },
      sizeMax: itemsPerJob + 2,
      leaseMs,
      itemMs: 10 * workMs,
      formingMs: 4 * leaseMs,
      endsAfterMs: this.#timeoutMs(),
      behaviour: {
        considers: () => 'accept',
        works: (agent, { skill }) => this.#work(agent, skill),
        judges: (item, content) => this.#judge(item.task, item.skill, content),
        judgingMs: workMs / 10,
      },
      onEnd: ({ kind }) => {
        isOver = true;
        if (kind === 'result') this.#counts.finished++;
        if (kind === 'result') this.#spans.push(world.elapsedMs - startMs);
      },
      watch: (agent, effect) => this.#watch(agent, effect),
    });
    this.#planKill(job);
    world.run(this.#timeoutMs() + 10 * leaseMs, () => isOver);
    // Restart killed agents for the next job, and let messages in flight arrive.
    for (const victim of this.#victims) world.restart(victim);
    this.#victims.clear();
    world.run(2 * leaseMs);
    this.#team = undefined;
  }

  #timeoutMs(): number {
    return waitInWorkPeriods * this.#scenario.workMs;
  }

  /** The advertised qualities: roughly true for an honest agent, and the maximum in every skill for a malicious one. */
  #candidates(): readonly AskerCandidate[] {
    return Array.from({ length: this.#scenario.agents }, (_, i) => {
      const agent = i + 1;
      const isAttacker = this.#attackers.has(agent);
      const claimed = isAttacker ? skillNames : this.#skills[agent]!;
      const random = this.#random.split('claims', agent);
      return {
        agent: this.#world.dids[agent]!,
        cost: { tokens: 100 + random.below(100), moneyMicros: 0, timeMs: 0 },
        qualities: Object.fromEntries(
          claimed
            .map(
              (skill) =>
                [skill, this.#expect(agent, skill, isAttacker ? 0.95 : 0.5 + 0.4 * random.unit())] as const,
            )
            .filter(([, quality]) => quality >= qualityMin),
        ),
        context: random.unit(),
        // Without history, a malicious agent has the same reputation as any other.
        reputation: this.#expect(agent, anything, 0.5),
      };
    });
  }

  #expect(agent: number, skill: string, claim: number): number {
    if (this.#scenario.learns === false) return claim;
    return this.#book.expect(skill, agent, claim).mean;
  }

  #work(agent: number, skill: string) {
    const isGood = !this.#attackers.has(agent) && this.#skills[agent]!.includes(skill);
    return {
      durationMs: this.#random.exponential(this.#scenario.workMs),
      content: isGood ? 'good' : 'bad',
      spent: { ...nothing, tokens: 50 },
    };
  }

  #judge(task: string, skill: string, content: string) {
    const isCaught = content === 'bad' && this.#random.unit() < (this.#scenario.catchShare ?? 0.9);
    this.#handedIn.set(task, content);
    for (const kind of [skill, anything]) this.#book.learn(this.#holders.get(task)!, kind, isCaught ? 0 : 1);
    return { verdict: isCaught ? ('change' as const) : ('accept' as const), quality: isCaught ? 0 : 1 };
  }

  #watch(agent: number, effect: AskerEffect | MemberEffect): void {
    if (effect.type === 'send-award') this.#noteAward(agent, effect.body);
    if (effect.type === 'send-review' && effect.body.verdict === 'accept') this.#noteAcceptance(effect.body);
  }

  #noteAward(
    leader: number,
    { task, fencing, winner }: { task: string; fencing: number; winner: Did },
  ): void {
    // Ignore a repeated notification of an award.
    if (fencing <= (this.#numbers.get(task) ?? 0)) return;
    this.#numbers.set(task, fencing);
    this.#counts.awards++;
    const lostAtMs = this.#lostAt.get(task);
    if (lostAtMs !== undefined) this.#handovers.push(this.#world.elapsedMs - lostAtMs);
    this.#lostAt.delete(task);
    this.#holders.set(task, this.#world.indexOf(winner));
    this.#leader = leader;
    this.#world.log.note(this.#world.elapsedMs, 'award', {
      leader,
      winner: this.#holders.get(task)!,
      fencing,
    });
  }

  #noteAcceptance({ of, fencing }: { readonly of: string; readonly fencing: number }): void {
    const earlier = this.#accepted.get(of);
    if (earlier !== undefined) {
      if (earlier !== String(fencing)) this.#counts.twice++;
      return;
    }
    this.#accepted.set(of, String(fencing));
    this.#counts.accepted++;
    if (this.#handedIn.get(of) === 'good') this.#counts.right++;
  }

  #planCrash(agent: number): void {
    const { meanUpMs, meanDownMs, leaseMs } = this.#scenario;
    const world = this.#world;
    world.after(agent, this.#random.exponential(meanUpMs!), () => {
      this.#kill(agent);
      world.kernel.schedule(world.nowMs + this.#random.exponential(meanDownMs ?? leaseMs), () => {
        world.restart(agent);
        this.#planCrash(agent);
      });
    });
  }

  /** Schedules one kill during a job's work. The victim stays down until the job ends; a requester returns earlier. */
  #planKill(job: number): void {
    const { kill = 'nobody', workMs, leaseMs } = this.#scenario;
    if (kill === 'nobody') return;
    const isRequester = kill === 'requester' || kill === 'asker';
    const world = this.#world;
    const draw = this.#random.split('kill', job);
    // The work begins some round trips after the call; parts take workMs on average.
    const atMs = world.nowMs + 2 * leaseMs + draw.unit() * workMs;
    world.kernel.schedule(atMs, () => {
      const open = [...this.#holders].filter(([task]) => !this.#accepted.has(task));
      const workers = open.map(([, holder]) => holder).filter((holder) => holder !== this.#leader);
      const victim = isRequester
        ? 0
        : kill === 'coordinator'
          ? this.#leader
          : (workers[draw.below(workers.length)] ?? -1);
      if (victim < 0 || (!isRequester && open.length === 0)) return;
      this.#kill(victim);
      this.#victims.add(victim);
      // A killed requester must restart, because no other agent may accept results.
      const awayMs = isRequester ? 4 * leaseMs : this.#timeoutMs();
      world.kernel.schedule(world.nowMs + awayMs, () => world.restart(victim));
    });
  }

  #kill(agent: number): void {
    const world = this.#world;
    if (!world.isUp(agent)) return;
    world.crash(agent);
    this.#counts.crashes++;
    for (const [task, holder] of this.#holders)
      if (!this.#accepted.has(task) && (holder === agent || this.#leader === agent))
        this.#lostAt.set(task, world.elapsedMs);
  }
}
