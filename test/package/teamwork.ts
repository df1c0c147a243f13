/** Scouts in both languages, with this client and an older one. Each forms coalitions, claims their results and calls votes. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished } from 'vitest';
import type * as client from '../../client.ts';
import { makeFolder } from '../apps/sources/local-share.ts';
import { fromRoot } from '../harness/integration-mesh.ts';
import { openSharedVenv } from '../python/venv.ts';

/** It covers the restart of a node on a busy machine. */
const timeoutMs = 120_000;

interface Address {
  readonly url: string;
  readonly token: string;
}

const voters = ['scout-0', 'scout-1', 'scout-2', 'scout-3', 'scout-4'] as const;

/** Needs three nodes. `oldRelease` is the folder of the older release's source. */
export async function startTeamwork(nodes: readonly Address[], oldRelease: string) {
  const readers = await Promise.all([
    startScout(voters[0], nodes[0]!, fromRoot('client.ts')),
    startScout(voters[1], nodes[1]!, join(oldRelease, 'client.ts')),
    startScout(voters[2], nodes[2]!, fromRoot('client.ts')),
  ]);
  const scouts = [
    ...readers,
    await startPythonScout(voters[3], nodes[0]!, fromRoot('python')),
    await startPythonScout(voters[4], nodes[2]!, join(oldRelease, 'python')),
  ];
  const claims = scouts.map((): string[] => []);

  const rounds = scouts.map(({ survey }, at) => async (count: number) => {
    const plot = `Plot ${at}.${count}`;
    const finding = `${plot} is dry`;

    const report = await survey(plot);
    expect(report, `${plot}: ${JSON.stringify(report)}`).toEqual({ finding, outcome: 'yes' });
    claims[at]!.push(finding);
  });

  async function expectClaimsEverywhere(): Promise<void> {
    for (const { self } of readers) {
      for (const [at, subject] of voters.entries()) {
        const read = async () =>
          (await self.graph.query({ subject, limit: 1_000 })).map(({ text }) => text).sort();
        await expect.poll(read).toEqual(claims[at]!.toSorted());
      }
    }
  }

  return { claims, rounds, expectClaimsEverywhere };
}

async function startScout(name: string, node: Address, clientPath: string) {
  const { defineAgent, defineSkill, startAgents }: typeof client = await import(clientPath);
  const probe = defineSkill({ name: 'probe', description: 'Measures soil moisture', readOnly: true });
  const skills = [probe.handle((plot) => `${plot} is dry`)];
  const scout = defineAgent({ name, skills, onBallot: () => 'yes' });

  const self = (await startAgents([scout], { nodes: [node] }))[0]!;
  onTestFinished(() => self.agent.close());

  async function survey(plot: string): Promise<unknown> {
    const parts = { soil: probe.with(plot) };
    const team = await self.formCoalition({ goal: `Survey ${plot}`, parts, timeoutMs });
    const finding = team.results.soil;
    await self.graph.claim(finding, { subject: name, predicate: plot, value: 'dry' });

    const vote = await self.decide({ question: `Water ${plot}?`, options: ['yes', 'no'], voters, timeoutMs });
    return { finding, outcome: vote.outcome };
  }

  return { self, survey };
}

async function startPythonScout(name: string, node: Address, packagePath: string) {
  const { python } = await openSharedVenv();
  const child = spawn(python, ['-B', join(import.meta.dirname, 'scout.py'), name, ...voters], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: {
      PYTHONPATH: packagePath,
      AMPMESH_HOME: makeFolder(),
      AMPMESH_NODE: node.url,
      AMPMESH_TOKEN: node.token,
    },
  });
  onTestFinished(() => void child.kill('SIGKILL'));

  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const readReport = async (): Promise<unknown> => JSON.parse((await lines.next()).value ?? '"exited"');
  expect(await readReport()).toBe('ready');

  function survey(plot: string): Promise<unknown> {
    child.stdin.write(`${plot}\n`);
    return readReport();
  }

  return { survey };
}
