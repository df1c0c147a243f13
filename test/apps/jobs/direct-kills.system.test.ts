/** Kills the lead, its node or the requester's node after each message of a job, in the simulator. */
import { expect, test } from 'vitest';
import { traceWhy } from '../../../cli/commands/why.ts';
import type { AskInit } from '../../../client.ts';
import { withRecordedMessages } from '../../../node/runtime/messaging/index.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { viewJob } from '../../../protocol/job/job-view.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { createCostMeter } from './job-costs.ts';
import { type Call, inTeamWorld, type TeamWorld } from './team-world.ts';

const victims: Record<string, (team: TeamWorld) => Promise<void>> = {
  'the lead': async ({ killAgent }) => killAgent('lead'),
  'the lead’s node': (team) => restart(team, 1),
  'the requester’s node': (team) => restart(team, 0),
};
const jobs: Record<string, Partial<AskInit>> = {
  lookup: {},
  tool: {},
  vote: { vote: 3 },
  budget: { budget: { calls: 3 } },
};
/** A job in a space has several hundred messages, and neighbouring ones leave the same state. */
const stepsMax = Number(process.env.AMPMESH_SEEDS ?? 20);

async function restart({ kill, boot }: TeamWorld, place: number): Promise<void> {
  kill(place);
  await pass(8_000);
  await boot(place);
}

/** Returns the number of the job's messages. */
async function runKilled(
  job: string,
  kill: (team: TeamWorld) => Promise<void>,
  step: number,
): Promise<number> {
  let first = Infinity;
  let count = 0;
  let runCount = 0;
  let strike = () => undefined as unknown;
  const { makePeer, total } = createCostMeter(
    (number) => void (number - first === step && setTimeout(strike, 0)),
  );
  const run = async () => ({ text: `sent ${++runCount}` });
  const tools =
    job === 'tool'
      ? [{ name: 'send', description: 'Sends', input: { type: 'object' }, isWrite: true, run }]
      : [];
  const roles = {
    lead: { can: 'Knows the capital of Japan', node: 1, tools },
    second: { can: 'Answers questions', node: 2, tools },
    third: { can: 'Answers questions', node: 2, tools },
  };
  function reply({ kind, results }: Call) {
    if (kind === 'plan') return { plan: { action: 'answer' } };
    return job === 'tool' && results.length === 0 ? { tool: 'send', input: { to: 'Ida' } } : 'Tokyo';
  }
  await inTeamWorld({ roles, reply, makePeer, delayMs: () => 700 }, async (team) => {
    strike = () => kill(team);
    first = total.socketMessages;
    const result = await team.ask('What is the capital of Japan?', jobs[job]).catch((error) => {
      // The kill left too few voters.
      if (job !== 'vote' || error.code !== 'AMP-1406') throw error;
    });
    count = total.socketMessages - first;
    const where = `killed after message ${step}`;
    expect(runCount, where).toBeLessThanOrEqual(1);
    if (job === 'budget') expect(team.calls.length, where).toBeLessThanOrEqual(3);
    else if (result !== undefined) expect(result.text, where).toContain('Tokyo');
    await pass(30_000);
    if (result?.deliverable === undefined) return;
    const { id } = result.deliverable;
    const peers = team.world.places.map(({ peer }) => peer!);
    const stored = peers.map((peer) => viewJob(peer.spaces.envelopes(result.space as SpaceId)));
    expect(
      stored.some(
        (view) => view.isDissolved && view.contributions.some((contribution) => contribution.id === id),
      ),
      where,
    ).toBe(true);
    const events = peers.flatMap((peer) => withRecordedMessages(peer, peer.trail.about([id, result.id])));
    expect(
      traceWhy(events, id).map(({ event }) => event?.type),
      where,
    ).toContain('broadcast');
  });
  return count;
}

for (const job of Object.keys(jobs)) {
  test.for(Object.keys(victims))(
    `${job}: a reported answer has its record, and nothing runs twice, if %s dies`,
    async (victim) => {
      const count = await runKilled(job, victims[victim]!, -1);
      for (let step = 1; step <= count; step += Math.ceil(count / stepsMax)) {
        await runKilled(job, victims[victim]!, step);
      }
    },
  );
}
