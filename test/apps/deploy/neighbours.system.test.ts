/** Several deployments in one mesh, on a real service: shared names, and an environment with its own graph. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-neighbours-'));
const machine = new ServiceMachine(join(folder, 'office'));
const deploy = (project: string, ...flags: string[]) =>
  machine.try('deploy', project, '--trial', '1s', ...flags);

const writeReviewer = (name: string) => `
import { defineAgent, defineSkill } from 'ampmesh/client';

const review = defineSkill({ name: 'review', description: 'Reviews a text', readOnly: true });
export const agent = defineAgent({
  name: '${name}',
  skills: [review.handle(() => 'fine')],
  onStart: (self) => self.graph.claim('Started as ' + self.agent.name),
});
`;

beforeAll(async () => {
  await machine.run('up', '--name', 'office', ...(await ownPortFlags()));
  await machine.run('deploy', 'allow', (await machine.run('deploy', 'invite')).trim());
  machine.write('shop/agents.ts', writeReviewer('clerk'));
  machine.write('press/agents.ts', writeReviewer('editor'));
}, 300_000);

afterAll(async () => {
  await machine.killAll();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('a deployment in a new environment writes only to its environment’s graph, and the next one must agree', async () => {
  expect(await deploy('shop')).toMatchObject({ code: 0 });
  const staged = await deploy('shop', '--environment', 'staging');
  expect(staged).toMatchObject({ code: 0, said: expect.not.stringContaining('also has') });

  await machine.untilOutput(/Started as clerk~staging/, 'graph', 'query', '--environment', 'staging');
  expect(await machine.run('graph', 'query')).toMatch(/^(?!.*staging).*Started as clerk/s);
  expect((await deploy('press', '--environment', 'staging', '--graph', 'common')).said).toContain(
    'Add --graph own',
  );
  expect((await deploy('shop', '--environment', 'staging', '--graph', 'common')).said).toContain(
    'Remove it first',
  );
});

test('a second deployment with a skill of the same name is refused, and warned of with --share-names', async () => {
  const warning = 'The deployment shop also has the skill review,';
  const refused = await deploy('press');
  expect(refused).toMatchObject({ code: 1, out: expect.stringContaining(warning) });
  expect(refused.out).toContain('--share-names');
  expect(await machine.run('agents')).not.toContain('editor');

  expect(await deploy('press', '--share-names')).toMatchObject({
    code: 0,
    said: expect.stringContaining(`Warning: ${warning}`),
  });
  expect((await machine.try('status')).out).toContain(warning);

  machine.write('shop/agents.ts', `${writeReviewer('clerk')}// A later version`);
  expect(await deploy('shop')).toMatchObject({ code: 0 });
});

test('a new deployment is refused while an added agent has its skill', async () => {
  machine.write('bakery/baker.ts', writeReviewer('baker').replace("name: 'review'", "name: 'bake'"));
  await machine.run('add', 'bakery/baker.ts');
  await machine.untilOutput(/fine/, 'call', 'bake', 'bread');
  expect(await deploy('bakery')).toMatchObject({
    code: 1,
    out: expect.stringMatching(/The running agent baker\S* also has the skill bake/),
  });

  await machine.run('remove', 'baker');
  expect(await deploy('bakery')).toMatchObject({ code: 0 });
});
