import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Operator } from '../cluster-members.ts';
import { type ClusterPlan, type HostHealth, readPlan } from '../cluster-plan.ts';
import { ClusterJob } from './cluster-job.ts';
import { describeEndedJob } from './describe-job.ts';
import { JobFolder } from './job-folder.ts';

async function submitJob(more: Partial<ClusterPlan> = {}) {
  const path = mkdtempSync(join(tmpdir(), 'ampmesh-job-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const folder = new JobFolder(path);
  const invitations: { id: string; secret: string; uses: { node: string }[]; isRevoked?: true }[] = [];
  const removed: string[] = [];
  const world = { state: 'PENDING', jobCount: 0, awaited: [] as string[], refusesJobs: false };

  function answer(route: string, { change, id, node = '' }: Partial<Record<string, string>> = {}): unknown {
    if (route === 'GET /invitations') return invitations;
    if (change === 'remove') return removed.push(node);
    if (change === 'revoke') return Object.assign(invitations[Number(id)]!, { isRevoked: true });
    invitations.push({ id: `${invitations.length}`, secret: `secret-${invitations.length}`, uses: [] });
    return invitations.at(-1);
  }

  const job = new ClusterJob({
    folder: path,
    operator: (async (route, body) => answer(route, body)) as Operator,
    slurm: {
      async submit() {
        if (world.refusesJobs) throw new Error('QOSMaxSubmitJobPerUserLimit');
        world.state = 'PENDING';
        return { id: `${++world.jobCount}` };
      },
      readState: async () => ({
        state: world.state,
        hasEnded: !/PENDING|RUNNING/.test(world.state),
        nodes: '',
      }),
      cancel: async () => true,
    },
  });
  const work = { add: [], set: [] };
  const cluster = { name: 'lab', labels: [], profile: { node: {}, service: {}, parts: {} } };
  const plan = { ...work, env: [], hosts: [], slurm: 1, skills: [{ name: 'discuss' }], ...more };
  await job.submit(plan, 'lab', ({ secret }) => ({ ...work, head: 'login', link: secret, env: {}, cluster }));

  return {
    job,
    folder,
    world,
    removed,
    listOpen: () => invitations.filter(({ isRevoked }) => !isRevoked).map(({ secret }) => secret),
    hasSecrets: () => existsSync(join(path, 'order.json')),
    describe: () => describeEndedJob(readPlan(path)!, folder.readReports(), 'lab'),
    join(run: number, did: string, health: Partial<HostHealth> = {}) {
      invitations.at(-1)!.uses.push({ node: did });
      folder.saveReport(run, { host: 'gpu1', did, parts: [], faults: [], ...health });
    },
    async see(state: string) {
      world.state = state;
      await job.follow({
        renewLink: (_, { secret }) => secret,
        listAwaitedSkills: async () => world.awaited,
      });
    },
  };
}

test('the nodes of each run leave the mesh when it ends, and the invitation ends with the job', async () => {
  const { join, see, removed, listOpen, hasSecrets, describe } = await submitJob();
  join(0, 'first');
  await see('RUNNING');
  expect(removed).toEqual([]);

  await see('PENDING');
  expect(removed).toEqual(['first']);

  // This requeue passes between two looks.
  join(1, 'second');
  join(2, 'third', { end: 'notice' });
  await see('RUNNING');
  expect(removed).toEqual(['first', 'second']);
  expect(listOpen()).toHaveLength(1);

  await see('COMPLETED');
  expect(removed).toEqual(['first', 'second', 'third']);
  expect(listOpen()).toEqual([]);
  expect(hasSecrets()).toBe(false);
  expect(describe()).toMatch(/time limit.*cluster up --name lab/);
});

test('further jobs follow only while a batch waits for the cluster’s skills, and only as many as allowed', async () => {
  const { world, see, join, folder, listOpen, hasSecrets } = await submitJob({ resubmit: 2 });
  world.awaited = ['translate'];
  await see('TIMEOUT');
  expect(world.jobCount).toBe(1);
  expect(listOpen()).toEqual([]);

  world.awaited = ['discuss'];
  await see('TIMEOUT');
  expect(world.jobCount).toBe(2);
  expect(listOpen()).toEqual([folder.readOrder().link]);

  // The head could not load this skill.
  join(0, 'node', { skills: ['fold'] });
  world.awaited = ['fold'];
  await see('NODE_FAIL');
  expect(world.jobCount).toBe(3);

  world.awaited = ['discuss'];
  await see('TIMEOUT');
  expect(world.jobCount).toBe(3);
  expect(hasSecrets()).toBe(false);
});

test.each(['scancel', 'cluster down'])('no job follows %s', async (command) => {
  const { world, see, job, listOpen, hasSecrets } = await submitJob({ resubmit: 2 });
  world.awaited = ['discuss'];
  if (command === 'cluster down') await job.cancel();

  await see(command === 'scancel' ? 'CANCELLED' : 'COMPLETED');
  expect(world.jobCount).toBe(1);
  expect(listOpen()).toEqual([]);
  expect(hasSecrets()).toBe(false);
});

test('a refused submission leaves no invitation open, and does not count', async () => {
  const { world, see, listOpen } = await submitJob({ resubmit: 1 });
  Object.assign(world, { awaited: ['discuss'], refusesJobs: true });
  await expect(see('TIMEOUT')).rejects.toThrow('QOS');
  expect(listOpen()).toEqual([]);

  world.refusesJobs = false;
  await see('TIMEOUT');
  expect(world.jobCount).toBe(2);
});
