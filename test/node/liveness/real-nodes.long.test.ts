/**
 * Five services with nginx logs, one of release 0.13.0 and one with a Python agent. One is frozen in mid-work, and later
 * killed. With `npx vitest run`, `AMPMESH_TEST_COMMAND` can name an installed package's command.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../client.ts';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { loadCount, sendLoad } from '../../apps/sources/web-servers.ts';
import { until } from '../../harness/nodes.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { openSharedVenv } from '../../python/venv.ts';

const signals = ['SIGSTOP', 'SIGKILL'] as const;
const countRequests = ['query', 'SELECT count(*) FROM requests'];

/** Each round has its own skills, so that the victim's record from the first does not spare it the second. */
const specify = (signal: string) => ({
  part: { name: `part-${signal.toLowerCase()}`, description: 'Weighs a parcel', readOnly: true },
  keyed: {
    name: `keyed-${signal.toLowerCase()}`,
    description: 'Stamps a parcel',
    state: { name: signal.toLowerCase(), initial: {} },
  },
});

/** The victim never finishes, so its fault always comes in mid-work. */
const writeWorker = (name: string, home: string) => `
import { writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { defineAgent, defineSkill } from 'ampmesh/client';

async function work(mark) {
  writeFileSync('${home}/' + mark, '');
  return pause(${name === 'victim' ? 1e6 : 1_000}, 'yes');
}
const specs = ${JSON.stringify(signals.flatMap((signal) => Object.values(specify(signal))))};
export default defineAgent({
  name: '${name}',
  onBid: () => ${name === 'victim' ? 0.99 : 0.1},
  onBallot: () => work('ballot'),
  skills: specs.map((spec) => defineSkill(spec).handle(() => work(spec.name), { concurrency: 1 })),
});`;

const voter = `from ampmesh import Agent
agent = Agent("python")
agent.on_ballot(lambda ballot: "yes")
agent.run()`;

test('work goes on when one of five real machines freezes or dies', { timeout: 1_200_000 }, async () => {
  const folder = makeFolder();
  const machines = ['asker', 'spare', 'python', 'older', 'victim'].map(
    (name) => new ServiceMachine(join(folder, name)),
  );
  const [asker, spare, python, older, victim] = machines as [
    ServiceMachine,
    ServiceMachine,
    ServiceMachine,
    ServiceMachine,
    ServiceMachine,
  ];
  older.command = unpackRelease('0.13.0', join(folder, 'release'));
  onTestFinished(
    async () => void (await Promise.all(machines.map((machine) => machine.try('down')))),
    120_000,
  );

  const links: string[] = [];
  for (const [at, machine] of machines.entries()) {
    await machine.run('up', ...links, '--name', `web${at}`, ...(await ownPortFlags()));
    if (at === 0) links.push((await asker.run('invite', '--trusted', '--uses', '4')).trim());
    mkdirSync(join(machine.home, 'logs'));
    await sendLoad('nginx', join(machine.home, 'logs'));
    await machine.run('add', 'logs');
  }

  await spare.run('add', spare.write('agent/worker.ts', writeWorker('spare', spare.home)));
  const stateKey = '.ampmesh/agents/state.key';
  await until(() => existsSync(join(spare.home, stateKey)));
  victim.write(stateKey, readFileSync(join(spare.home, stateKey)));
  await victim.run('add', victim.write('agent/worker.ts', writeWorker('victim', victim.home)));
  const child = python.spawnProgram([(await openSharedVenv()).python, '-c', voter], {
    env: { ...python.env, PYTHONPATH: resolve('python') },
  });
  onTestFinished(() => void child.kill());

  const user = await startUser(asker);
  await asker.untilOutput(/queues.*can survive/, 'doctor');
  const pids = await victim.listPids();
  const send = (signal: string) => spawnSync('kill', ['-s', signal, ...pids.map(String)]);
  onTestFinished(() => void send('SIGCONT'));

  for (const signal of signals) {
    await asker.untilOutput(new RegExp(`web4.*${loadCount}`), ...countRequests);
    const { part, keyed } = specify(signal);
    const work = {
      coalition: user.formCoalition({ goal: 'Weigh', parts: { parcel: defineSkill(part).with('') } }),
      vote: user.decide({ question: 'Go?', options: ['yes', 'no'], voters: ['spare', 'python', 'victim'] }),
      keyed: Promise.all(['a', 'b'].map((key) => user.call(defineSkill(keyed), '', { key }))),
    };
    await until(() => [part, keyed].every(({ name }) => existsSync(join(victim.home, name))));

    send(signal);
    const faultAt = Date.now();
    const commands = {
      query: asker.try(...countRequests, '--silence', '2s'),
      ask: asker.try('ask', 'Which requests came from 127.0.0.1?'),
    };
    for (const [name, ended] of Object.entries({ ...work, ...commands })) {
      void Promise.allSettled([ended]).then(() =>
        console.log(`${signal}, ${name}: ${Date.now() - faultAt} ms`),
      );
    }

    expect(await work.coalition).toMatchObject({ workers: { parcel: 'spare' } });
    expect(await work.vote).toMatchObject({ outcome: 'yes', silentMachines: ['web4'] });
    expect(await work.keyed).toEqual(['yes', 'yes']);
    const { out, said } = await commands.query;
    expect(out.match(new RegExp(`web[0-3] .* ${loadCount}\\b`, 'g'))).toHaveLength(4);
    expect(said).toContain('web4');
    expect((await commands.ask).said).toMatch(/4 of 5 machines/);
    send('SIGCONT');
  }
});

async function startUser(machine: ServiceMachine): Promise<RunningAgent> {
  const url = `${(await machine.status()).service!.node.httpUrl!.replace('http', 'ws')}/amp/mesh`;
  const token = readFileSync(join(machine.home, '.ampmesh/node/agent-token'), 'utf8').trim();
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  const user = (await startAgents([defineAgent({ name: 'user' })], { connect }))[0]!;
  onTestFinished(async () => void (await user.stop(0)));
  return user;
}
