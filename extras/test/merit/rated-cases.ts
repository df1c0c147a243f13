/** Bidders that differ only in how often they are right. Each case returns its late winners' true share of right results. */
import { defineAgent, defineSkill, type RunningAgent, type TimedBid } from '../../../client.ts';
import type { TestMesh } from '../../../testing/index.ts';
import { readModels } from '../../bench/checks/recorded-pool.ts';

export interface MeasuredCase {
  readonly nodes?: number;
  /** The mean over the seeds must reach it. */
  readonly percentMin: number;
  play(mesh: TestMesh): Promise<number>;
}

type Share = number | ((skill: string, subject: string) => number);

const skillOf = (name: string) => defineSkill({ name, description: `Can ${name} a text`, readOnly: true });
const skillNames = ['answer', 'proofread'];
const subjects = ['contract law', 'organic chemistry', 'medieval history'];

function worker(name: string, share: Share, ms: number, bid: number | TimedBid = 0.9) {
  const skills = skillNames.map((skill) =>
    skillOf(skill).handle(async (subject, self) => {
      await self.sleep(ms);
      const chance = typeof share === 'number' ? share : share(skill, subject);
      return JSON.stringify({ chance, isRight: Math.random() < chance });
    }),
  );
  return defineAgent({ name, onBid: () => bid, skills });
}

/** The worst is the quickest, and so wins every tie. */
const three = () => [worker('poor', 0.3, 100), worker('fair', 0.55, 200), worker('good', 0.8, 300)];

interface RoundsInit {
  readonly by?: RunningAgent;
  /** One round in this many is rated. */
  readonly every?: number;
  /** A rating comes this many rounds later. */
  readonly lag?: number;
  readonly pauseMs?: number;
  readonly isInverted?: boolean;
  readonly skills?: readonly string[];
  readonly topics?: readonly string[];
  readonly partCount?: number;
  readonly check?: () => boolean;
}

/** Returns the percentage of the second half. */
async function playRounds(mesh: TestMesh, count: number, init: RoundsInit = {}): Promise<number> {
  const { by = mesh.user, every = 1, lag = 0, pauseMs = 0, isInverted = false, check } = init;
  const { skills = ['answer'], topics = ['anything'], partCount = 1 } = init;
  const chances: number[] = [];
  const due = new Map<number, () => Promise<void>>();

  for (let round = 0; round < count; round++) {
    const subject = topics[round % topics.length]!;
    const part = skillOf(skills[round % skills.length]!).with(subject);
    const parts = Object.fromEntries(Array.from({ length: partCount }, (_, at) => [`p${at}`, part]));
    const team = await by.formCoalition({
      goal: `Answer a question of ${subject}`,
      parts,
      ...(check && { check }),
    });

    const results = Object.entries(team.results).map(([key, text]) => ({ key, ...JSON.parse(text) }));
    const scores = Object.fromEntries(results.map(({ key, isRight }) => [key, isRight !== isInverted]));
    if (round >= count / 2) chances.push(...results.map(({ chance }) => chance));

    if ((round + 1) % every === 0) due.set(round + lag, () => by.rate(team, scores));
    await due.get(round)?.();
    await mesh.sleep(pauseMs);
  }
  return (100 * chances.reduce((sum, chance) => sum + chance)) / chances.length;
}

const unrated = { every: Infinity };

const simple = (
  percentMin: number,
  workers: typeof three,
  count: number,
  init?: RoundsInit,
): MeasuredCase => ({
  percentMin,
  async play(mesh) {
    await mesh.start(...workers());
    return playRounds(mesh, count, init);
  },
});

const specialists = (fields: readonly string[]) => () =>
  fields.map((own, at) =>
    worker(`w${at}`, (skill, subject) => (own === skill || own === subject ? 0.85 : 0.35), 100 + 100 * at),
  );

async function deployThree(mesh: TestMesh) {
  const deployments = [];
  for (const definition of three()) deployments.push(await mesh.deploy(definition));
  return deployments;
}

const startOther = async (mesh: TestMesh) => (await mesh.startOn(1, defineAgent({ name: 'other' })))[0];

export const ratedCases: Readonly<Record<string, MeasuredCase>> = {
  'equal bids': simple(68, three, 60),
  'a boaster bids 1, and is always wrong': simple(
    66,
    () => [worker('boaster', 0, 100, 1), worker('a', 0.45, 200, 0.45), worker('b', 0.7, 300, 0.7)],
    40,
  ),
  'the expert bids less': simple(
    82,
    () => [worker('loud', 0.55, 100, 0.95), worker('modest', 0.85, 300, 0.6)],
    100,
  ),
  'the expert promises a longer time': simple(
    76,
    () => [
      worker('quick', 0.4, 100, { confidence: 0.9, timeMs: 2_000 }),
      worker('slow', 0.8, 300, { confidence: 0.9, timeMs: 10_000 }),
    ],
    50,
  ),
  'specialists in skills': simple(80, specialists(skillNames), 60, { skills: skillNames }),
  'specialists in subjects': simple(75, specialists(subjects), 120, { topics: subjects }),
  'twelve parts at once': simple(77, three, 12, { partCount: 12 }),
  'a tenth is rated': simple(70, three, 200, { every: 10 }),
  'ratings come an hour late': simple(73, three, 90, { lag: 20, pauseMs: 180_000 }),
  'a check passes everything, and a tenth is rated': simple(73, three, 300, { every: 10, check: () => true }),

  'one strong and six weak recorded models': {
    percentMin: 51,
    async play(mesh) {
      const { open, hosted } = readModels();
      const countRight = ({ verdicts }: (typeof open)[number]) =>
        verdicts.filter((verdict) => verdict[0] === '1').length;
      const ranked = [...open, ...hosted].sort((a, b) => countRight(a) - countRight(b));
      const models = [...ranked.slice(0, 6), ranked.at(-1)!];
      let problem = Math.floor(600 * Math.random());

      const shareOf = (at: number) => () => Number(models[at]!.verdicts[problem++]![0]);
      await mesh.start(...models.map((_, at) => worker(`model${at}`, shareOf(at), 100 + 10 * at)));
      return playRounds(mesh, 200);
    },
  },
  'bids say more than the records': {
    percentMin: 80,
    async play(mesh) {
      // Each knows on which days it is in form.
      let isFirstInForm = true;
      for (const isFirst of [true, false]) {
        const isInForm = () => isFirst === isFirstInForm;
        const moody = worker(isFirst ? 'first' : 'second', () => (isInForm() ? 0.85 : 0.35), 100);
        await mesh.start(defineAgent({ ...moody, onBid: () => (isInForm() ? 0.9 : 0.3) }));
      }

      let sum = 0;
      for (let day = 0; day < 30; day++) {
        isFirstInForm = !isFirstInForm;
        sum += await playRounds(mesh, 2);
      }
      return sum / 30;
    },
  },
  'a newcomer is better': {
    percentMin: 92,
    async play(mesh) {
      await mesh.start(worker('old', 0.75, 100));
      await playRounds(mesh, 40);
      await mesh.start(worker('new', 0.95, 300));
      return playRounds(mesh, 80);
    },
  },
  'the expert degrades': {
    percentMin: 62,
    async play(mesh) {
      let share = 0.9;
      await mesh.start(
        worker('expert', () => share, 100),
        worker('second', 0.65, 200),
      );
      await playRounds(mesh, 150);
      share = 0.3;
      return playRounds(mesh, 50);
    },
  },
  'another node asks': {
    nodes: 2,
    percentMin: 71,
    async play(mesh) {
      await mesh.start(...three());
      await playRounds(mesh, 50);
      return playRounds(mesh, 30, { by: await startOther(mesh), ...unrated });
    },
  },
  'all replicas are replaced': {
    nodes: 2,
    percentMin: 75,
    async play(mesh) {
      const deployments = await deployThree(mesh);
      await playRounds(mesh, 40);
      for (const deployment of deployments) {
        for (const replica of deployment.replicas) await deployment.crash(replica);
      }
      await mesh.sleep(5_000);
      return playRounds(mesh, 16, unrated);
    },
  },
  'a worse agent has eight replicas': {
    percentMin: 72,
    async play(mesh) {
      await mesh.deploy(worker('many', 0.65, 100), { replicas: Array(8).fill(0) });
      await mesh.start(worker('good', 0.8, 300));
      return playRounds(mesh, 60);
    },
  },
  'a new version repairs a bad agent': {
    percentMin: 92,
    async play(mesh) {
      const repaired = await mesh.deploy(worker('repaired', 0.1, 100));
      await playRounds(mesh, 30);
      await mesh.start(worker('fair', 0.65, 200));
      await playRounds(mesh, 20);
      await repaired.upgrade(worker('repaired', 0.95, 100));
      await mesh.sleep(5_000);
      return playRounds(mesh, 50);
    },
  },
  'all agents get a new version': {
    percentMin: 68,
    async play(mesh) {
      const deployments = await deployThree(mesh);
      await playRounds(mesh, 60);
      for (const [at, one] of three().entries()) await deployments[at]!.upgrade(one);
      await mesh.sleep(5_000);
      return playRounds(mesh, 20);
    },
  },
  'an agent on another node praises only the worst': {
    nodes: 2,
    percentMin: 70,
    async play(mesh) {
      await mesh.start(...three());
      await playRounds(mesh, 40);

      const other = await startOther(mesh);
      for (let round = 0; round < 80; round++) {
        const team = await other.formCoalition({
          goal: 'Answer',
          parts: { one: skillOf('answer').with('') },
        });
        await other.rate(team, team.workers.one === 'poor');
      }
      await mesh.sleep(5_000);
      return playRounds(mesh, 20, unrated);
    },
  },
  'an agent on another node rates the opposite': {
    nodes: 2,
    percentMin: 77,
    async play(mesh) {
      await mesh.start(...three());
      await playRounds(mesh, 40);
      await playRounds(mesh, 80, { by: await startOther(mesh), isInverted: true });
      await mesh.sleep(5_000);
      return playRounds(mesh, 20);
    },
  },
};
