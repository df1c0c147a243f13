/**
 * One generated day of a small mesh: a requester hires, checks and rates, a shop is upgraded, and two sensors report.
 * It plays with or without its passing faults, and returns what holds at its end.
 */
import { judgeProbation, judgeTrial } from '../../../apps/deploy/host/judge-trial.ts';
import type { ReplicaReport } from '../../../apps/deploy/host/reports.ts';
import { defineAgent, defineSkill, type RunningAgent, type Self } from '../../../client.ts';
import { hashShare } from '../../../protocol/collections/hash-share.ts';
import { sumWork } from '../../../protocol/work/work-report.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { release, replicaOf } from '../../apps/deploy/sample-reports.ts';

/** What is out of order for some time: the check's judge, the LLM provider, the shop's bank, or a link. */
const faultKinds = ['check', 'provider', 'dependency', 'partition'] as const;
type FaultKind = (typeof faultKinds)[number];

export interface DayEnd {
  /** Of the last 100 awards. */
  readonly bestCount: number;
  readonly version: number;
  /** By subject: the present value at each node, and the one on which the replicas have acted last. */
  readonly values: Readonly<Record<string, readonly unknown[]>>;
}

const solve = defineSkill({ name: 'solve', description: 'Solves an equation', readOnly: true });
const judge = defineSkill({ name: 'judge', description: 'Judges the form of a text', readOnly: true });
const buy = defineSkill({ name: 'buy', description: 'Buys an article' });
const bank = defineSkill({ name: 'bank', description: 'Reads a balance', readOnly: true });
const subjects = ['pump', 'valve', 'fan', 'boiler'];

/** The requester begins a round at this interval, unless the previous one has not ended. */
const roundMs = 2_000;
const roundCount = 320;
const upgradeAtMs = 80_000;
/** The faults begin in this time, by which the workers have a record and the new version has succeeded once. */
const faultsFromMs = 95_000;
const faultsSpanMs = 20_000;

export function playDay(seed: number, hasFaults: boolean): Promise<DayEnd> {
  const draw = (what: string) => hashShare(`${seed} ${what}`);
  const broken = new Set<FaultKind>();
  const llm = () => (broken.has('provider') ? Promise.reject(new Error('the provider is down')) : 'fine');

  return testMesh({ nodes: 3, seed, llm, timeLimitMs: 1e7 }, async (mesh) => {
    const startJudge = () =>
      mesh.startOn(0, defineAgent({ name: 'judge', skills: [judge.handle((_, self) => self.llm('?'))] }));
    let [judging] = await startJudge();

    async function playFault(kind: FaultKind): Promise<void> {
      await mesh.user.sleep(faultsFromMs + faultsSpanMs * draw(`${kind} begins`));
      broken.add(kind);
      if (kind === 'partition') await mesh.split([0, 1], [2]);
      if (kind === 'check') await judging.stop();

      await mesh.user.sleep(60_000 + 120_000 * draw(`${kind} lasts`));
      broken.delete(kind);
      if (kind === 'partition') await mesh.heal();
      if (kind === 'check') [judging] = await startJudge();
    }

    const faults = faultKinds.filter((kind) => hasFaults && draw(`${kind} happens`) < 0.7);
    const [bestCount, version, readValues] = await Promise.all([
      playAwards(mesh, draw, hasFaults),
      playUpgrade(mesh, broken),
      playReports(mesh, draw),
      ...faults.map(playFault),
    ]);
    return { bestCount, version, values: await readValues() };
  });
}

/** The best worker's outage is counted in rounds, because the other faults stop the ratings while they last. */
async function playAwards(mesh: TestMesh, draw: (what: string) => number, hasFaults: boolean) {
  const firstWrong = 40 + 20 * draw('worker begins');
  const isOut = (round: number) =>
    hasFaults && round >= firstWrong && round < firstWrong + 10 + 30 * draw('worker lasts');

  function worker(name: string, share: number) {
    const isRight = (round: string) =>
      draw(`${name} ${round}`) < share && !(name === 'best' && isOut(Number(round)));
    return defineAgent({ name, skills: [solve.handle((round) => (isRight(round) ? 'right' : 'wrong'))] });
  }
  await mesh.startOn(1, worker('best', 0.97), worker('steady', 0.65));

  // It judges only the form, so the ratings decide the awards.
  const check = async (result: string, _part: unknown, self: Self) =>
    (await self.call(judge, result)) === 'fine';
  const winners: string[] = [];

  while (winners.length < roundCount) {
    const parts = { a: solve.with(String(winners.length)) };
    const [end] = await Promise.allSettled([
      mesh.user.formCoalition({ goal: 'Solve', parts, check }),
      mesh.user.sleep(roundMs),
    ]);
    if (end.status === 'rejected') continue;

    winners.push(end.value.workers.a);
    await mesh.user.rate(end.value, end.value.results.a === 'right');
  }
  return winners.slice(-100).filter((name) => name === 'best').length;
}

/** The test mesh has no hosts, so this gives the replicas' own reports to the hosts' rules. Returns the last version. */
async function playUpgrade(mesh: TestMesh, broken: ReadonlySet<FaultKind>): Promise<number> {
  const readBalance = () => (broken.has('dependency') ? Promise.reject(new Error('maintenance')) : '1');
  await mesh.startOn(0, defineAgent({ name: 'bank', skills: [bank.handle(readBalance)] }));
  const shop = (version: number) =>
    defineAgent({
      name: 'shop',
      skills: [
        buy.handle((_, self) =>
          Promise.all([self.call(bank, ''), self.llm('?')]).then(() => String(version)),
        ),
      ],
    });
  const deployment = await mesh.deploy(shop(1), { replicas: [1] });

  function report({ agent }: RunningAgent): ReplicaReport {
    const skills = agent.work.report();
    return replicaOf({ ...sumWork(skills), skills });
  }
  const order = () => Promise.allSettled([mesh.user.call(buy, ''), mesh.user.sleep(roundMs)]);

  for (let atMs = 0; atMs < upgradeAtMs; atMs += roundMs) await order();
  const old = deployment.replicas.map(report);
  await deployment.upgrade(shop(2));
  await order();

  let verdict = judgeTrial(report(deployment.replicas[0]!), old, release);
  while (verdict?.do === 'pass' && verdict.probation !== undefined) {
    await order();
    verdict = judgeProbation(deployment.replicas.map(report), verdict.probation) ?? verdict;
  }
  if (verdict?.do !== 'pass') await deployment.upgrade(shop(1));
  return verdict?.do === 'pass' ? 2 : 1;
}

/** Two sensors on different nodes report in turn, more than a minute apart. Many of their reports are repeats. */
async function playReports(mesh: TestMesh, draw: (what: string) => number) {
  const acted = new Map<string, unknown>();
  const actor = defineAgent({
    name: 'actor',
    runOnce: ['onBelief'],
    onBelief: { state: ({ subject, belief }) => void acted.set(subject, belief?.value) },
  });
  await mesh.deploy(actor, { replicas: [1, 2] });
  const [near] = await mesh.startOn(0, defineAgent({ name: 'near' }));
  const [far] = await mesh.startOn(2, defineAgent({ name: 'far' }));

  for (const [turn, sensor] of [near, far, near].entries()) {
    for (const subject of subjects) {
      await sensor.graph.set(
        subject,
        'state',
        draw(`${subject} ${turn}`) < (sensor === near ? 0.75 : 0.25) ? 'on' : 'off',
      );
    }
    await mesh.user.sleep(turn === 0 ? faultsFromMs + faultsSpanMs + 5_000 : 61_000);
  }

  return async () => {
    const read = async (subject: string) => {
      const beliefs = await Promise.all([near, far].map(({ graph }) => graph.get(subject, 'state')));
      return [subject, [...beliefs.map((belief) => belief?.value), acted.get(subject)]];
    };
    return Object.fromEntries(await Promise.all(subjects.map(read)));
  };
}
