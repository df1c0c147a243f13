/** The commands with which docs/teams.md crashes its research. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import { ampmesh, fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';

const guide = readFileSync(fromRoot('docs/teams.md'), 'utf8');
const [, killCommand] = /```sh\nampmesh agent dev FILE &\n(kill .*)\n/.exec(guide)!;
const { mesh, launch } = useIntegrationMesh();

beforeAll(() => mesh.start());

test.each(['ts', 'py'])('the kill ends research.%s, and the next start finishes it', async (extension) => {
  const file = fromRoot(`examples/teams/research.${extension}`);
  const command = [...ampmesh, 'agent', 'dev', file, '--environment', extension];
  const env = { VIRTUAL_ENV: (await openSharedVenv()).folder };

  const first = launch(command, env);
  await until(() => first.said.stdout.includes('has answered'));
  execFileSync('sh', ['-c', killCommand!.replaceAll('$!', String(first.child.pid))]);
  await first.ended;

  const second = launch(command, env);
  await until(() => second.said.stdout.includes('The report answers'));
  second.child.kill('SIGTERM');

  const { stdout } = await second.ended;
  expect(stdout).toContain('The report answers 10 questions');
  // Agents that had survived the kill would have finished the work, and left the lead nothing to log.
  expect(stdout).toContain('has answered "market: Should we sell e-bikes?"');
});
