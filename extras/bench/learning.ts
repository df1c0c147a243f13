/**
 * Measures whether learning from outcomes helps, in three experiments. Every policy gets the same random worlds.
 *
 * 1. Selection: 200 tasks of 3 kinds go to 12 agents with hidden success rates drawn from Beta(2, 2). Each agent states
 * its rate with normal noise (standard deviation 0.25) and costs 0.05 to 0.35. A success is worth 2. The baselines
 * trust the stated rates, or take the best observed rate.
 *
 * 2. Drift: after 60 outputs, one of 8 equal agents turns its output direction by 45 degrees over 20 outputs. Outputs
 * are unit vectors of 32 dimensions with noise of the same length.
 *
 * 3. Team history: a new node forms 10 teams for 4 of 8 skills from 16 agents, a quarter of which overstate by 0.4. It
 * does so with and without the history of 5 other requesters of 40 jobs each.
 */

import { meanOf } from '../../analysis/statistics.ts';
import {
  createTeamHistory,
  type SealedTeamRecord,
  type TeamHistory,
  type TeamRecord,
} from '../../discovery/learning/index.ts';
import type { Did } from '../../protocol/brand.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import { RandomStream } from '../../sim/clock/random.ts';
import { rankWorkers } from '../sim/models/rank-workers.ts';
import { dealItems } from './deal-items.ts';
import { measureDrift } from './learning-drift.ts';
import { atLeast, atMost, type BenchReport, describeMachine } from './report.ts';

export interface LearningBenchOptions {
  /**
   * Drawn worlds per question. @default 4,000 for the first, whose gain over the best so far is below half a percentage
   * point (400 worlds leave an interval as wide), and 400 for the other two
   */
  readonly worldCount?: number;
  readonly seed?: number;
}

const taskCount = 200;
const minuteMs = 60_000;
/** The value of a success, in the unit of the costs. Every policy uses it to weigh success against cost. */
const successWorth = 2;
const agents = Array.from({ length: 16 }, (_, i) => `did:key:agent${String(i).padStart(2, '0')}` as Did);

export async function runLearningBench(options: LearningBenchOptions = {}): Promise<BenchReport> {
  const draw = (count: number) => Array.from({ length: count }, (_, i) => (options.seed ?? 1) * 10_007 + i);
  const worlds = draw(options.worldCount ?? 400);
  const selectionWorlds = draw(options.worldCount ?? 4_000);
  const selection = measureSelection(selectionWorlds);
  const drift = measureDrift(worlds, agents.slice(0, 8));
  const teams = measureFirstTeams(worlds);
  return {
    bench: 'learning',
    machine: describeMachine(),
    figures: {
      worlds: worlds.length,
      selectionWorlds: selectionWorlds.length,
      ...selection,
      ...drift,
      ...teams,
    },
    goals: [
      atLeast('success gained over memoryless, low end of 95 %', selection.successOverMemorylessLow, 0.001),
      atLeast('success gained over best so far, low end of 95 %', selection.successOverBestSoFarLow, 0.001),
      atLeast(
        'worth per task gained over best so far, low end of 95 %',
        selection.worthOverBestSoFarLow,
        0.001,
      ),
      atMost(
        'cost per success against memoryless, high end of 95 %',
        selection.costOverMemorylessHigh,
        -0.001,
      ),
      atMost(
        'cost per success against best so far, high end of 95 %',
        selection.costOverBestSoFarHigh,
        -0.001,
      ),
      atLeast(
        'success of the last 50 tasks over the first 50, low end of 95 %',
        selection.successRiseLow,
        0.001,
      ),
      atLeast('share of drifts detected within 50 interactions', drift.driftDetectedWithin50, 0.95),
      atMost('share of awards of a drifting agent, after over before', drift.driftShareAfterOverBefore, 0.5),
      atLeast(
        'value of first teams gained from the team history, low end of 95 %',
        teams.firstTeamGainLow,
        0.001,
      ),
    ],
  };
}

type Policy = 'playbook' | 'memoryless' | 'bestSoFar';

interface Run {
  readonly success: number;
  readonly costPerSuccess: number;
  readonly early: number;
  readonly late: number;
  readonly costEarly: number;
  readonly costLate: number;
}

function measureSelection(worlds: readonly number[]) {
  const runs = worlds.map((seed) => ({
    playbook: runSelection(seed, 'playbook'),
    memoryless: runSelection(seed, 'memoryless'),
    bestSoFar: runSelection(seed, 'bestSoFar'),
  }));
  const differences = (of: (run: Run) => number, than: Policy) =>
    runs.map((run) => of(run.playbook) - of(run[than]));
  const success = (run: Run) => run.success;
  const cost = (run: Run) => run.costPerSuccess;
  const overMemoryless = interval(differences(success, 'memoryless'));
  const overBest = interval(differences(success, 'bestSoFar'));
  const costMemoryless = interval(differences(cost, 'memoryless'));
  const costBest = interval(differences(cost, 'bestSoFar'));
  const worth = (run: Run) => successWorth * run.success - run.success * run.costPerSuccess;
  const worthMemoryless = interval(differences(worth, 'memoryless'));
  const worthBest = interval(differences(worth, 'bestSoFar'));
  const rise = interval(runs.map((run) => run.playbook.late - run.playbook.early));
  const fall = interval(runs.map((run) => run.playbook.costLate - run.playbook.costEarly));
  return {
    successPlaybook: meanOf(runs.map((run) => run.playbook.success)),
    successMemoryless: meanOf(runs.map((run) => run.memoryless.success)),
    successBestSoFar: meanOf(runs.map((run) => run.bestSoFar.success)),
    successOverMemoryless: overMemoryless.mean,
    successOverMemorylessLow: overMemoryless.low,
    successOverBestSoFar: overBest.mean,
    successOverBestSoFarLow: overBest.low,
    costPlaybook: meanOf(runs.map((run) => run.playbook.costPerSuccess)),
    costMemoryless: meanOf(runs.map((run) => run.memoryless.costPerSuccess)),
    costBestSoFar: meanOf(runs.map((run) => run.bestSoFar.costPerSuccess)),
    costOverMemoryless: costMemoryless.mean,
    costOverMemorylessHigh: costMemoryless.high,
    costOverBestSoFar: costBest.mean,
    costOverBestSoFarHigh: costBest.high,
    worthOverMemoryless: worthMemoryless.mean,
    worthOverMemorylessLow: worthMemoryless.low,
    worthOverBestSoFar: worthBest.mean,
    worthOverBestSoFarLow: worthBest.low,
    successRise: rise.mean,
    successRiseLow: rise.low,
    costFall: fall.mean,
    costFallHigh: fall.high,
  };
}

function runSelection(seed: number, policy: Policy): Run {
  const draw = RandomStream.fromUnmixedSeed(seed);
  const field = agents.slice(0, 12);
  const kinds = ['diagnose', 'write', 'review'];
  const quality = kinds.map(() => field.map(() => drawBeta22(draw)));
  const claims = quality.map((row) => row.map((truth) => clamp(truth + 0.25 * draw.normal())));
  const costs = field.map(() => 0.05 + 0.3 * draw.unit());
  const tasks = Array.from({ length: taskCount }, () => ({
    kind: Math.floor(draw.unit() * 3),
    luck: draw.unit(),
  }));
  const asker = 'did:key:asker' as Did;
  const book = createTeamHistory({ isOwn: (did) => did === asker });
  const tallies = kinds.map(() => field.map(() => ({ good: 0, count: 0 })));
  const log = tasks.map(({ kind, luck }, task) => {
    const nowMs = task * minuteMs;
    const chosen = choose(kind, nowMs);
    const isGood = luck < quality[kind]![chosen]!;
    const tally = tallies[kind]![chosen]!;
    tally.count += 1;
    tally.good += isGood ? 1 : 0;
    const members = [{ agent: field[chosen]!, skills: [] }];
    enterPlay(
      book,
      { asker, coalition: `${task}`, kind: kinds[kind]!, members, score: isGood ? 1 : 0, at: nowMs },
      nowMs,
    );
    return { isGood, cost: costs[chosen]! };
  });
  const rate = (part: typeof log) => part.filter((entry) => entry.isGood).length / part.length;
  const cost = (part: typeof log) =>
    part.reduce((sum, e) => sum + e.cost, 0) / Math.max(1, part.filter((e) => e.isGood).length);
  const first = log.slice(0, 50);
  const last = log.slice(-50);
  return {
    success: rate(log),
    costPerSuccess: cost(log),
    early: rate(first),
    late: rate(last),
    costEarly: cost(first),
    costLate: cost(last),
  };

  function choose(kind: number, nowMs: number): number {
    if (policy === 'playbook') {
      const options = field.map((agent, i) => ({
        agent,
        expectation: book.expect(kinds[kind]!, agent, claims[kind]![i]!, nowMs),
        cost: costs[i]! / successWorth,
      }));
      return field.indexOf(rankWorkers(options)[0]!.agent);
    }
    const worth = field.map((_, i) => {
      const { good, count } = tallies[kind]![i]!;
      const known = policy === 'bestSoFar' && count > 0 ? good / count : claims[kind]![i]!;
      return known - costs[i]! / successWorth;
    });
    return worth.indexOf(Math.max(...worth));
  }
}

const skills = ['monitor', 'database', 'network', 'fix'];

function measureFirstTeams(worlds: readonly number[]) {
  const runs = worlds.map(runFirstTeams);
  const gain = interval(runs.map((run) => run.withBook - run.without));
  return {
    firstTeamValueWithPlaybook: meanOf(runs.map((run) => run.withBook)),
    firstTeamValueWithout: meanOf(runs.map((run) => run.without)),
    firstTeamGain: gain.mean,
    firstTeamGainLow: gain.low,
    firstTeamGainHigh: gain.high,
  };
}

/** Values are shares of what the best team (by the hidden truth) of the same agents would be worth. */
function runFirstTeams(seed: number): { withBook: number; without: number } {
  const draw = RandomStream.fromUnmixedSeed(seed);
  const quality = agents.map(() => skills.map(() => drawBeta22(draw)));
  const claims = quality.map((row, i) =>
    row.map((truth) => clamp(truth + 0.25 * draw.normal() + (i % 4 === 0 ? 0.4 : 0))),
  );
  const shared: TeamRecord[] = [];
  for (let veteran = 0; veteran < 5; veteran++) {
    const asker = `did:key:veteran${veteran}` as Did;
    const own = createTeamHistory({ isOwn: (did) => did === asker });
    for (let job = 0; job < 40; job++) {
      const nowMs = job * minuteMs;
      for (const [skill, agent] of pickTeam(pickField(), own, nowMs)) {
        const score = draw.unit() < quality[agent]![skill]! ? 1 : 0;
        const members = [{ agent: agents[agent]!, skills: [skills[skill]!] }];
        const coalition = `${job} ${skill}`;
        shared.push(
          enterPlay(own, { asker, coalition, kind: skills[skill]!, members, score, at: nowMs }, nowMs),
        );
      }
    }
  }
  const nowMs = 41 * minuteMs;
  const reader = createTeamHistory();
  const blank = createTeamHistory();
  for (const play of shared) reader.step({ type: 'play-received', atMs: nowMs, play: sealedOf(play) });
  const totals = { withBook: 0, without: 0 };
  for (let job = 0; job < 10; job++) {
    const field = pickField();
    const best = skills.reduce(
      (sum, _, skill) => sum + Math.max(...field.map((agent) => quality[agent]![skill]!)),
      0,
    );
    const worth = (book: TeamHistory) =>
      pickTeam(field, book, nowMs).reduce((sum, [skill, agent]) => sum + quality[agent]![skill]!, 0) / best;
    totals.withBook += worth(reader) / 10;
    totals.without += worth(blank) / 10;
  }
  return totals;

  function pickField(): number[] {
    return agents
      .map((_, i) => i)
      .sort(() => draw.unit() - 0.5)
      .slice(0, 8);
  }

  function pickTeam(
    field: readonly number[],
    book: TeamHistory,
    nowMs: number,
  ): [skill: number, agent: number][] {
    const candidates = field.map((i) => ({
      agent: agents[i]!,
      qualities: Object.fromEntries(
        skills.map((skill, s) => [
          skill,
          Math.max(0.001, book.expect(skill, agents[i]!, claims[i]![s]!, nowMs).mean),
        ]),
      ),
    }));
    return dealItems(candidates, skills).map((winner, s) => [s, agents.indexOf(winner!)]);
  }
}

export function enterPlay(
  book: TeamHistory,
  facts: Pick<TeamRecord, 'asker' | 'coalition' | 'kind' | 'score' | 'at'> & {
    members: { agent: Did; skills: string[] }[];
  },
  atMs: number,
): TeamRecord {
  const made: TeamRecord = {
    record: 'play',
    mesh: 'bench',
    talk: 'direct',
    proposals: 'shared',
    cost: 0,
    sig: '',
    ...facts,
  };
  book.step({ type: 'play-received', atMs, play: sealedOf(made) });
  return made;
}

/** Wraps a record without signing it, because signatures are not measured here. */
function sealedOf(body: TeamRecord): Verified<SealedTeamRecord> {
  const id = `${body.asker} ${body.coalition}`;
  return { body, id, bytes: new Uint8Array() } as Verified<SealedTeamRecord>;
}

/** The median of three uniform draws is Beta(2, 2). */
function drawBeta22(draw: RandomStream): number {
  return [draw.unit(), draw.unit(), draw.unit()].sort((a, b) => a - b)[1]!;
}

function clamp(value: number): number {
  return Math.min(1, Math.max(0, value));
}

/** The mean and its 95 % interval (normal approximation; the worlds are independent). */
function interval(values: readonly number[]): { mean: number; low: number; high: number } {
  const middle = meanOf(values);
  const variance = values.reduce((sum, value) => sum + (value - middle) ** 2, 0) / (values.length - 1);
  const half = 1.96 * Math.sqrt(variance / values.length);
  return { mean: middle, low: middle - half, high: middle + half };
}
