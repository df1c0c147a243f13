/** A certificate records the machines and their minimum, so that a verifier agrees with the requester. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createAgentKey, defineAgent, type RunningAgent, startAgents } from '../../../client.ts';
import { createCheckingKeys, verifyVote } from '../../../server/verify-vote.ts';
import { bin } from '../../harness/command.ts';
import { nodesInProcess, untilKnown } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';

const mesh = nodesInProcess();
const voters: RunningAgent[] = [];

beforeAll(async () => {
  await mesh.startSome(2);
  for (const [at, place] of [0, 0, 1].entries()) {
    const { agentUrl: url, agentToken: token } = mesh.nodes[place]!;
    const connect = async () => ({ key: await createAgentKey(), nodes: [{ url, token }] });
    const definition = defineAgent({ name: `v${at}`, onBallot: () => 'yes' });
    voters.push(
      ...(await startAgents([definition], { connect, environment: 'staging', onWarning: () => undefined })),
    );
  }
  await untilKnown(
    voters[0]!.agent,
    voters.map(({ agent }) => agent),
  );
  unpackRelease('0.13.0', join(mesh.folder, 'release'));
});

afterAll(async () => {
  await Promise.all(voters.map((voter) => voter.stop(0)));
  await mesh.stop();
});

const vote = (rule: 'majority' | 'two-thirds' | 'byzantine', machinesMin: number) =>
  voters[0]!.decide({
    question: 'Drop the table?',
    options: ['yes', 'no'],
    voters: ['v0', 'v1', 'v2'],
    rule,
    machinesMin,
  });

test.for(['majority', 'two-thirds', 'byzantine'] as const)(
  '`verifyVote` agrees with `decide` under %s',
  async (rule) => {
    const older = await import(join(mesh.folder, 'release/server/verify-certificate.ts'));

    for (const machinesMin of [1, 2, 3]) {
      const { outcome, reason, machineCount, toleratedFaults, certificate } = await vote(rule, machinesMin);
      expect([outcome, reason]).toEqual(
        machinesMin > 2 ? ['undecided', 'too-few-machines'] : ['yes', undefined],
      );
      expect(verifyVote(certificate, { voters })).toMatchObject({
        outcome,
        reason,
        machineCount,
        toleratedFaults,
      });
      expect(older.verifyCertificateFile(JSON.stringify(certificate), createCheckingKeys()).ok).toBe(true);
    }
  },
);

test('a verifier can demand more machines, and nobody can remove the minimum', async () => {
  const { certificate } = await vote('majority', 2);
  expect(verifyVote(certificate, { machinesMin: 2 })).toMatchObject({ machineCount: 2, machinesMin: 2 });
  expect(() => verifyVote(certificate, { machinesMin: 3 })).toThrow(
    expect.objectContaining({ code: 'AMP-1852' }),
  );
  expect(() => verifyVote(certificate, { machinesMin: 0 })).toThrow(
    expect.objectContaining({ code: 'AMP-1502' }),
  );

  const forged = JSON.parse(JSON.stringify((await vote('majority', 3)).certificate));
  delete forged.decision.machines.min;
  expect(() => verifyVote(forged)).toThrow(expect.objectContaining({ code: 'AMP-1855' }));
});

test('the command’s JSON has the same outcome', async () => {
  const file = join(mesh.folder, 'vote.json');
  writeFileSync(file, JSON.stringify((await vote('byzantine', 3)).certificate));

  const verify = (...flags: string[]) =>
    spawnSync(process.execPath, [bin, 'certificate', 'verify', file, ...flags], { encoding: 'utf8' });
  const { stdout } = verify('--json');
  const outcome = { type: 'undecided', reason: 'too-few-machines' };
  expect(JSON.parse(stdout)).toMatchObject({ ok: true, outcome, machineCount: 2, machinesMin: 3 });
  expect(verify('--machines-min', '3').status).toBe(1);
});

test('in an environment, a ballot is also found under the name that was given', async () => {
  const { ballots } = await vote('majority', 1);
  expect([ballots.v2, ballots['v2~staging'], Object.keys(ballots).length]).toEqual([['yes'], ['yes'], 3]);
});
