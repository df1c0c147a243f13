/**
 * Whether `ask` learns whom to take: 200 jobs of five kinds in a week of virtual time. Six agents offer alike for each
 * job, the choice is `ask`'s own, and the asker rates the answer good or bad. One week is mostly luck, so thousands are
 * played on the playbook alone; the first of them also on a full peer, which must choose the same.
 */
import { openWordVectors } from '../node/adapters/embedders/index.ts';
import { createRandom } from '../sim/clock/random.ts';
import { meanOf } from '../sim/scenario/statistics.ts';
import { createBookAsker, createPeerAsker, type LearningAsker } from './experience-askers.ts';
import { atLeast, type BenchReport, describeMachine } from './report.ts';

/** Chances of a good answer, dealt to the six agents anew for each kind. Fixed before the first run. */
const spreads = {
  wide: [0.1, 0.26, 0.42, 0.58, 0.74, 0.9],
  narrow: [0.4, 0.48, 0.56, 0.64, 0.72, 0.8],
  'one-expert': [0.4, 0.4, 0.4, 0.4, 0.4, 0.9],
} as const;
/** Nobody tells the node the kind of a job: it goes by these words. */
const kinds = [
  ['Translate this contract into French', 'Translate the contract to French, please'],
  ['Find out why the database query is slow', 'Why is this database query so slow?'],
  ['Draw a chart of the monthly sales', 'Chart our sales per month'],
  ['Plan a trip with flights and hotels', 'Find flights and a hotel for my trip'],
  ['Suggest a vegetarian dinner recipe', 'A recipe for a vegetarian dinner'],
] as const;
/** Nothing was chosen on the seeds from here on. */
const freshSeed = 100_001;
const jobCount = 200;
/** In between the asker rests: a week of a node's idle timers would cost minutes. */
const jobsAtATime = 20;
const weekMs = 7 * 24 * 3_600_000;

export async function runExperienceBench({
  firstSeed = freshSeed,
  seedCount = 5_000,
  peerSeedCount = 20,
} = {}): Promise<BenchReport> {
  const vectors = openWordVectors();
  const figures: Record<string, number> = {};
  for (const [name, skills] of Object.entries(spreads)) {
    const weeks: number[] = [];
    const agreed: number[] = [];
    for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
      const taken = await runWeek(createBookAsker(skills.length), skills, seed);
      weeks.push(meanOf(taken.map(({ skill }) => skill)));
      if (seed >= firstSeed + peerSeedCount) continue;
      const onPeer = await runWeek(createPeerAsker(vectors, skills.length, seed), skills, seed);
      agreed.push(...onPeer.map(({ worker }, job) => Number(worker === taken[job]!.worker)));
    }
    const [random, informed] = [meanOf(skills), Math.max(...skills)];
    const closed = weeks.map((learned) => (learned - random) / (informed - random));
    const variance = meanOf(closed.map((one) => (one - meanOf(closed)) ** 2));
    const found = {
      random,
      learned: meanOf(weeks),
      knowing: informed,
      gapClosed: meanOf(closed),
      'gapClosed.standardError': Math.sqrt(variance / Math.max(1, seedCount - 1)),
      'gapClosed.worst': Math.min(...closed),
      sameOnPeer: meanOf(agreed),
    };
    for (const [figure, value] of Object.entries(found)) figures[`${name}.${figure}`] = value;
  }
  const goals = Object.keys(spreads).flatMap((name) => [
    atLeast(`${name}.gapClosed`, figures[`${name}.gapClosed`]!, 0.5),
    atLeast(`${name}.sameOnPeer`, figures[`${name}.sameOnPeer`]!, 1),
  ]);
  return { bench: 'experience', machine: describeMachine(), figures, goals };
}

/** Who was taken for each job, and its skill at that. */
async function runWeek(asker: LearningAsker, skills: readonly number[], seed: number) {
  const random = createRandom(seed);
  const dealt = kinds.map(() =>
    skills.map((skill) => ({ skill, lot: random() })).sort((a, b) => a.lot - b.lot),
  );
  const taken: { readonly worker: number; readonly skill: number }[] = [];
  for (let job = 0; job < jobCount; job++) {
    if (job > 0 && job % jobsAtATime === 0) asker.rest(Math.round(weekMs / (jobCount / jobsAtATime - 1)));
    const kind = job % kinds.length;
    const goal = kinds[kind]![Math.floor(random() * 2)]!;
    const skillOf = (worker: number) => dealt[kind]![worker]!.skill;
    const worker = await asker.ask({ goal, kind: String(kind) }, (at) => Number(random() < skillOf(at)));
    taken.push({ worker, skill: skillOf(worker) });
  }
  return taken;
}
