/** docs/deploy.md with real services on loopback: a laptop that allows nobody, and two hosts. The tests are one story. */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { listOwnReplicas, startCaller, survey, writeGreeter } from './scene.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-deploy-'));
const [laptop, alpha, beta] = ['laptop', 'alpha', 'beta'].map(
  (name) => new ServiceMachine(join(folder, name)),
) as [ServiceMachine, ServiceMachine, ServiceMachine];
const secret = 'sk-0123456789abcdef-test';
const deploy = (...flags: string[]) => laptop.try('deploy', 'chat', '--trial', '2s', ...flags);
/** Uses a long trial, because a trial without calls passes. Failed calls end it early, so the test does not wait. */
const deployBroken = () => laptop.try('deploy', 'chat', '--trial', '60s');
const edit = (body: string) => laptop.write('chat/agents.ts', writeGreeter(body));
let caller: ReturnType<typeof startCaller> | undefined;
let link: string;

beforeAll(async () => {
  await laptop.run('up', '--name', 'laptop', ...(await ownPortFlags()));
  const invitation = (await laptop.run('invite', '--trusted', '--uses', '2')).trim();
  alpha.env.OWNERS_KEY = 'not for deployed code';
  laptop.env.API_KEY = secret;
  laptop.write(
    'shout/package.json',
    '{ "name": "shout", "version": "1.0.0", "type": "module", "main": "index.js" }',
  );
  laptop.write('shout/index.js', 'export const shout = (text) => text.toUpperCase();');
  laptop.write('chat/package.json', '{ "type": "module" }');
  laptop.write('chat/vendor/README', '');
  laptop.write('chat/.env', `API_KEY=${secret}`);
  laptop.write('chat/counter.yaml', 'can: Counts the words of a text\nrun: [wc, -w]\n');
  laptop.write(
    'chat/courier.yaml',
    `can: Sends parcels\nrun: [sh, -c, 'echo rejected $API_KEY >&2; exit 1']\n`,
  );
  edit("return shout('one');");
  const script =
    'npm pack ../shout --pack-destination vendor && npm install --offline --no-audit ./vendor/shout-1.0.0.tgz';
  await Promise.all([
    ownPortFlags().then((flags) =>
      alpha.run('up', invitation, '--name', 'alpha', '--env', 'OWNERS_KEY', ...flags),
    ),
    ownPortFlags().then((flags) => beta.run('up', invitation, '--name', 'beta', ...flags)),
    (async () =>
      execFileSync('sh', ['-c', script], {
        cwd: join(laptop.home, 'chat'),
        env: laptop.env,
        stdio: 'ignore',
      }))(),
  ]);
});
afterAll(async () => {
  caller?.stop();
  await Promise.all([laptop, alpha, beta].map((machine) => machine.killAll()));
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('a project runs only on the machines that allow its deployer, and its secrets stay out of files and logs', async () => {
  expect(await deploy()).toMatchObject({ code: 2, said: expect.stringContaining('admitted no host') });
  link = (await laptop.run('deploy', 'invite')).trim();
  expect(await alpha.run('deploy', 'allow', link)).toContain('not sandboxed');
  const { code, said } = await deploy('--env', 'API_KEY');
  expect([code, said]).toEqual([
    0,
    expect.stringMatching(/Version 1 of chat runs: 1 replica on alpha\.[\s\S]*secrets: \.env/),
  ]);
  expect([laptop, beta].filter(({ home }) => existsSync(join(home, '.ampmesh/deployers')))).toEqual([]);
  const [logs, refused] = await Promise.all([laptop.run('logs', 'chat'), beta.try('logs', 'chat')]);
  expect(logs).toMatch(/alpha v1: greeter: started with \[API_KEY\] and undefined/);
  expect(logs).toMatch(/alpha v1: Running counter-0/);
  expect([refused.code, refused.out, refused.said]).toEqual([
    1,
    '',
    expect.stringContaining('only the deployer'),
  ]);
  const failed = await beta.try('ask', '--agent', 'courier-0', 'Send the parcel');
  expect(failed.out + failed.said).toContain('rejected [API_KEY]');
  const files = globSync('{laptop,alpha,beta}/.ampmesh/**', { cwd: folder }).map((path) =>
    join(folder, path),
  );
  expect(files.filter((path) => statSync(path).isFile() && readFileSync(path).includes(secret))).toEqual([]);
});

test('under load, an upgrade, two broken upgrades and a rollback fail no call', async () => {
  caller = startCaller(laptop, 40, 'greet');
  await expect.poll(async () => (await caller!.read()).answers).toHaveProperty('ONE');
  for (const name of ['counter', 'courier']) rmSync(join(laptop.home, `chat/${name}.yaml`));
  edit("return shout('two');");
  expect((await deploy()).out).toContain('Version 2 of chat runs');
  edit("throw new Error('no such column');");
  expect(await deployBroken()).toMatchObject({
    code: 1,
    out: expect.stringMatching(/3 of chat is rejected.* calls.*no such column\nVersion 2 stays/),
  });
  edit('return (;');
  expect(await deployBroken()).toMatchObject({
    code: 1,
    out: expect.stringMatching(/4 of chat is rejected[\s\S]*Version 2 stays/),
  });
  const during = await caller.read();
  expect([during.failures, Object.keys(during.answers)]).toEqual([[], ['ONE', 'TWO']]);
  expect(await laptop.run('deploy', 'rollback', 'chat')).toContain('Version 5 of chat runs');
  expect((await caller.read()).failures).toEqual([]);
  await expect.poll(async () => (await caller!.read()).answers).toEqual({ ONE: expect.any(Number) });
  caller.stop();
});

test('a host that joins later takes over from a killed one, while the laptop is off', async () => {
  await beta.run('deploy', 'allow', beta.write('link', link));
  const expected = {
    name: 'chat',
    state: 'ready',
    version: 5,
    replicas: [{ machine: 'alpha', version: 5, state: 'running' }],
  };
  await expect.poll(() => beta.status()).toMatchObject({ deployments: [expected] });
  const { service } = await beta.status();
  const token = readFileSync(join(beta.home, '.ampmesh/node/agent-token'), 'utf8').trim();
  const readPage = async () => {
    const headers = { authorization: `Bearer ${token}` };
    return (await fetch(`${service!.node.httpUrl}/page/deployments`, { headers })).json();
  };
  await expect.poll(readPage).toMatchObject({
    deployments: [expected],
    hosts: [{ machine: 'alpha' }, { machine: 'beta' }],
  });
  await expect
    .poll(() => globSync('.ampmesh/deployers/*/bundles/*/.installed', { cwd: beta.home }))
    .toHaveLength(1);
  const pids = await Promise.all([laptop, alpha].map((machine) => machine.listPids()));
  for (const pid of pids.flat()) process.kill(pid, 'SIGKILL');
  await expect
    .poll(() => readFileSync(join(beta.home, '.ampmesh/service/log'), 'utf8'))
    .toContain('chat v5: Running greeter');
});

test('a revoked deployer’s replicas stop, and its next version does not run', async () => {
  await laptop.run('up', '--detach');
  expect(await beta.run('deploy', 'revoke')).toContain('Revoked');
  expect(globSync('.ampmesh/deployers/*', { cwd: beta.home })).toEqual([]);
  edit("return shout('three');");
  expect(await deploy('--no-wait')).toMatchObject({ code: 0 });
  expect(await survey(laptop)).toMatchObject({
    deployments: [{ version: 6, state: 'degraded', replicas: [] }],
    hosts: [],
  });
  expect(await listOwnReplicas(beta)).toEqual([]);
  expect((await laptop.try('doctor')).out).toContain(
    'The deployment chat is degraded. It has 0 of 1 replica.',
  );
});

test('an agent that is added, not deployed, masks its secrets too', async () => {
  beta.env.CRM_KEY = secret;
  const file = beta.write(
    'crm/crm.ts',
    writeGreeter("throw new Error('rejected ' + process.env.CRM_KEY);", '').replace("'greeter'", "'crm'"),
  );
  await beta.run('add', file, '--env', 'CRM_KEY');
  const { out, said } = await beta.try('ask', '--agent', 'crm', 'Hello');
  expect(out + said).toContain('rejected [CRM_KEY]');
});
