/** The guide's two commands on real Slurm, in three network namespaces. The servers are mocks, and the GPUs only declared. */
import { appendFileSync, cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { configureServices, hasClusterServices } from '../../node/cluster/hosts/cluster-services.ts';
import { type Namespace, TestNetwork, whyNoHosts } from '../../node/cluster/hosts/network.ts';
import { openMockVllm } from './open-mock-vllm.ts';

vi.setConfig({ testTimeout: 1_800_000, hookTimeout: 300_000 });

const inputCount = 2_000;
const patience = { timeout: 300_000, interval: 3_000 };

describe.skipIf(whyNoHosts() !== undefined || !hasClusterServices())('a batch on Slurm', () => {
  const hosts = new Map<string, Namespace>();
  let network: TestNetwork;
  let head: ServiceMachine;
  let vllm: ReturnType<typeof openMockVllm>;
  let job: string;
  let calling: ReturnType<ServiceMachine['try']>;

  const shell = (script: string) => text(head.spawnProgram(['sh', '-c', `${script} 2>&1`]).stdout!);
  const readJson = async (...words: string[]) => JSON.parse((await head.try(...words, '--json')).out);

  async function untilStatus(wanted: RegExp, ...flags: string[]): Promise<string> {
    let out = '';
    await vi.waitFor(async () => {
      ({ out } = await head.try('cluster', 'status', ...flags));
      expect(out).toMatch(wanted);
    }, patience);
    console.log(out);
    return out;
  }

  async function untilMoreReplies(): Promise<void> {
    await untilStatus(/node1.*2 serving, 1 running[\s\S]*node2.*2 serving, 1 running/);
    const before = vllm.list('reply').length;
    await expect.poll(() => vllm.list('reply').length, patience).toBeGreaterThan(before + 200);
  }

  async function listLeftovers() {
    const { nodes } = await readJson('mesh', 'members');
    const invitations: { isRevoked?: true }[] = await readJson('invite', '--list');
    return {
      members: nodes.filter(({ state }: { state: string }) => state === 'member').length,
      invitations: invitations.filter(({ isRevoked }) => !isRevoked).length,
    };
  }

  beforeAll(async () => {
    const addresses = { head: '10.9.0.1', node1: '10.9.0.2', node2: '10.9.0.3' };
    network = new TestNetwork();
    const lan = await network.addPublicLan();
    for (const [name, address] of Object.entries(addresses)) {
      hosts.set(name, await network.addHost(lan, name));
      hosts.get(name)!.sh(`ip addr add ${address}/24 dev eth0`);
    }
    network.checkClosed();

    head = new ServiceMachine(join(network.folder, 'home'), hosts.get('head'));
    const site = { gpuCount: 2, killWaitSeconds: 30 };
    const services = await configureServices(
      join(network.folder, 'etc'),
      head.home,
      hosts.get('head')!,
      addresses,
      site,
    );
    Object.assign(head.env, services.env, {
      TMPDIR: network.folder,
      HF_HOME: '/scratch/hf',
      HF_TOKEN: 'unnamed',
    });
    for (const name of ['node1', 'node2']) await services.boot(hosts.get(name)!);

    vllm = openMockVllm(join(network.folder, 'vllm'), { isLoading: true });
    cpSync(fromRoot('examples/dialogue/typescript'), join(head.home, 'agents'), { recursive: true });
    const lines = Array.from({ length: inputCount }, (_, at) =>
      JSON.stringify({ question: `Question ${at}?` }),
    );
    head.write('questions.jsonl', `${lines.join('\n')}\n`);
    await head.run('up', '--detach');
  });

  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    console.log(await shell('tail -n 150 .ampmesh/clusters/*/job.log .ampmesh/service/log'));
  });

  afterAll(async () => {
    await head.try('down');
    await network.stop();
  });

  test('is stored while its job is pending', async () => {
    const other = (await shell('sbatch --parsable --nodes 2 --wrap "sleep 3600"')).trim();
    const sbatch = ['--sbatch', '--gpus-per-node 2 --time 60', '--resubmit', '1', '--grace', '20s'];
    ({ job } = await readJson(
      'cluster',
      'up',
      '--slurm',
      '2',
      '--agents',
      'agents',
      '--serve',
      vllm.command,
      ...sbatch,
    ));
    await untilStatus(/PENDING \(Resources\)/);
    expect((await head.try('cluster', 'status')).said).not.toContain('no GPUs');

    const misfit = await head.try('call', 'discuss', '--each', head.write('bad.jsonl', '{"question": 1}\n'));
    expect(misfit.said).toContain('does not fit the skill discuss');
    calling = head.try(
      'call',
      'discuss',
      '--each',
      'questions.jsonl',
      '--name',
      'night',
      '--out',
      'out.jsonl',
    );
    await head.untilOutput(/no agent takes its calls/, 'run', 'list');
    expect(await head.run('run', 'show', 'night')).toContain('"ampmesh cluster status"');
    await shell(`scancel ${other}`);
  });

  test('starts when a server for each GPU has loaded', async () => {
    expect(await untilStatus(/RUNNING, with \d+:\d+.* left[\s\S]*2 loading[\s\S]*2 loading/)).not.toContain(
      'FAULT',
    );
    vllm.setRules({ loadMs: 20_000, replyMs: 1_000 });
    await untilMoreReplies();

    const variables = vllm
      .list('start')
      .map(({ env = {} }) =>
        [env.SLURMD_NODENAME, env.CUDA_VISIBLE_DEVICES, env.HF_HOME, env.HF_TOKEN].join(),
      );
    expect(variables.sort()).toEqual(
      ['node1,0', 'node1,1', 'node2,0', 'node2,1'].map((gpu) => `${gpu},/scratch/hf,`),
    );
  });

  test('continues after a requeue, whose first nodes leave the mesh', async () => {
    expect(await shell(`scontrol requeue ${job}`)).toBe('');
    await untilStatus(/PENDING/);
    await shell(`scontrol update job ${job} StartTime=now`);
    await untilMoreReplies();
    await expect.poll(listLeftovers, patience).toEqual({ members: 2, invitations: 1 });
  });

  test('continues in a further job after the time limit', async () => {
    const [minutes] = (await shell(`squeue --noheader --format=%M --jobs=${job}`)).split(':');
    expect(await shell(`scontrol update job ${job} TimeLimit=${Number(minutes) + 2}`)).toBe('');
    await untilStatus(new RegExp(`job ${Number(job) + 1} is`));
    expect(await shell(`scontrol show job ${job}`)).toContain('JobState=COMPLETED');

    const { counts } = (await readJson('run', 'show', 'night')).batch;
    console.log(counts);
    expect(counts.waiting).toBeGreaterThan(0);
    vllm.setRules({ loadMs: 20_000, replyMs: 20 });
  });

  test('ends with each input done once', async () => {
    const { code, said } = await calling;
    console.log(said);
    expect(code).toBe(0);

    const results = readFileSync(join(head.home, 'out.jsonl'), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(results.map(({ input, state, output }) => [input.question, state, output.answer])).toEqual(
      Array.from({ length: inputCount }, (_, at) => [`Question ${at}?`, 'done', 'B']),
    );
  });

  test('leaves no member, invitation or fault', async () => {
    await head.run('cluster', 'down');
    expect(await listLeftovers()).toEqual({ members: 0, invitations: 0 });
    await expect.poll(async () => (await head.try('status')).out).not.toContain('FAULT');
    expect(await shell('ls ../ampmesh-jobs-0')).toBe('');
  });

  test('has a usage that equals the servers’ logs', async () => {
    const usage = await readJson('models', 'usage');
    const calls = usage.reduce((sum: number, row: { calls: number }) => sum + row.calls, 0);
    // A request that the end of a job has cut short has no reply, but its prompt was read.
    expect(calls).toBe(vllm.list('request').length);
  });

  test('runs the same agents in a second cluster, and refuses other code with their names', async () => {
    const up = (name: string, ...flags: string[]) => head.try('cluster', 'up', '--name', name, ...flags);
    const machine = ['--slurm', '1', '--sbatch', '--exclusive'];
    const isRunning = /node\d\W+connected.*1 running/;
    cpSync(join(head.home, 'agents'), join(head.home, 'changed'), { recursive: true });
    appendFileSync(join(head.home, 'changed/dialogue.ts'), '// Changed.\n');

    const first = await up('first', ...machine, '--agents', 'agents', '--serve', vllm.command);
    expect(first.said).toContain('this job asks for no GPUs');
    await untilStatus(isRunning, '--name', 'first');
    expect((await head.try('cluster', 'status', '--name', 'first')).said).toContain('asks for no GPUs');

    const refused = await up('third', ...machine, '--agents', 'changed');
    expect(refused.code).not.toBe(0);
    expect(refused.said).toContain('ampmesh cluster down --name first');

    expect((await up('second', ...machine, '--agents', 'agents')).code).toBe(0);
    await untilStatus(isRunning, '--name', 'second');
    expect((await up('waiting', ...machine, '--agents', 'agents')).code).toBe(0);
    await untilStatus(/PENDING \(Resources\)[\s\S]*cluster "first" holds node\d/, '--name', 'waiting');

    for (const name of ['waiting', 'first', 'second']) {
      expect(await head.run('cluster', 'down', '--name', name)).toContain(`cluster up --name ${name}`);
    }
    expect(await up('third', ...machine, '--agents', 'changed')).toMatchObject({ code: 0 });
    await untilStatus(isRunning, '--name', 'third');
    await head.run('cluster', 'down', '--name', 'third');
  });

  test('shows why a replica fails, and then why a job could not join', async () => {
    const name = ['--name', 'broken'];
    head.write(
      'broken/agent.ts',
      "import { defineAgent } from 'ampmesh';\nthrow new Error('No checkpoint');\n",
    );
    await head.run('cluster', 'up', ...name, '--slurm', '1', '--agents', 'broken');
    await untilStatus(/FAULT +node\d: cluster-broken: .*No checkpoint/, ...name);

    // Nothing but the service on the head cleans up after this.
    await shell('scancel --name=ampmesh-broken');
    await expect.poll(listLeftovers, patience).toEqual({ members: 0, invitations: 0 });
    expect(await untilStatus(/has ended \(CANCELLED\)/, ...name)).not.toContain('FAULT');
    await expect.poll(async () => (await head.try('status')).out).not.toContain('FAULT');

    hosts
      .get('head')!
      .sh(
        `nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in iifname eth0 tcp dport 4001 reject'`,
      );
    await head.run('cluster', 'up', ...name);
    await untilStatus(/has ended \(FAILED\)[\s\S]*FAULT +node\d: .*10\.9\.0\.1/, ...name);
  });
});
