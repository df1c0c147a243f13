import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent } from '../../client/index.ts';
import { type TestMesh, testMesh } from '../../testing/index.ts';
import { pause } from '../liveness/scene.ts';
import { isLong, readFirstSeed } from '../tiers.ts';
import { compareWithPaper, type HeldVote } from './count-on-paper.ts';
import { type DrawnVote, type DrawnVoter, drawVote } from './draw-vote.ts';

const caseCount = Number(process.env.VOTE_CASES ?? (isLong ? 5_000 : 12));

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

async function hold(mesh: TestMesh, vote: DrawnVote): Promise<HeldVote> {
  const { rule, options, tieBreak, machinesMin, timeoutMs, loss } = vote;
  const machines = new Map<string, number>();
  const asked: Record<string, number[]> = {};
  let tieMachine: number | undefined;
  let startedAt = 0;

  async function start({ name, machines: replicas, choice, atMs }: DrawnVoter): Promise<void> {
    const voter = defineAgent({
      name,
      async onBallot(ballot, { did }) {
        if (ballot.question === 'Earlier') return 'b';
        if (ballot.rule === 'tie') {
          tieMachine = machines.get(did);
          await pause(atMs < vote.deadlineMs ? atMs / 2 : 0);
          return ballot.options[0];
        }

        asked[name] = [...(asked[name] ?? []), machines.get(did)!];
        await pause(Math.max(0, startedAt + atMs - Date.now()));
        return choice;
      },
    });
    const started =
      replicas.length > 1
        ? (await mesh.deploy(voter, { replicas })).replicas
        : await mesh.startOn(replicas[0]!, voter);
    for (const [at, { did }] of started.entries()) machines.set(did, replicas[at]!);
  }

  const witnesses = mesh.addresses.map((_, at) => defineAgent({ name: `witness${at}` }));
  await Promise.all([...vote.voters.map(start), mesh.start(...witnesses)]);

  // A name would not resolve once its only machine is lost.
  const listed = await mesh.user.agent.listAgents();
  const voters = vote.voters.map(({ name, machines }) =>
    machines.length > 1 ? name : listed.find((one) => one.name === name)!,
  );
  for (let count = 0; count < vote.earlierCount; count++)
    await mesh.user.decide({ question: 'Earlier', options, voters, rule });

  const losing = loss && pause(Math.max(0, loss.atMs)).then(() => mesh[loss.kind](loss.machine));
  await pause(Math.max(0, -(loss?.atMs ?? 0)));

  startedAt = Date.now();
  const init = { question: 'Which?', options, voters, rule, tieBreak, machinesMin };
  const result = await mesh.user.decide({ ...init, ...(timeoutMs && { timeoutMs }) }).catch((error) => {
    if (error.facts?.absent === undefined) throw error;
    return { outcome: 'undecided', reason: 'not-held', ballots: {} };
  });

  const held = { ...result, asked: { ...asked }, tieMachine };
  await losing;
  return held;
}

test('a vote equals a count on paper of the ballots that were cast in time', async () => {
  const ends: Record<string, number> = {};

  for (let seed = readFirstSeed(1); seed < readFirstSeed(1) + caseCount; seed++) {
    const vote = drawVote(seed);
    const held = await testMesh({ nodes: vote.machineCount, seed }, (mesh) => hold(mesh, vote));
    const facts = JSON.stringify({ vote, held: { ...held, certificate: undefined } });
    expect.soft(compareWithPaper(vote, held), facts).toEqual([]);

    const end = held.reason ?? 'decided';
    ends[end] = (ends[end] ?? 0) + 1;
  }
  if (isLong) console.log(ends);
});
