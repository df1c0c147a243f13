/** What holds for an agent however it is started. Each check runs for every launcher that accepts the kind of agent. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type Agent, connectAgent, createAgentKey, requestTask } from '../../../client.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { type Launcher, launchers } from './launchers.ts';

const secret = 'sk-0123456789abcdef-test';
/** Longer than a launcher takes to begin a stop. */
const slowMs = 4_000;

const code = `
import { defineAgent, defineSkill } from 'ampmesh/client';
const work = defineSkill({ name: 'work', description: 'Names its process', readOnly: true });
const price = defineSkill({ name: 'price', description: 'Computes a price', readOnly: true });
export const agent = defineAgent({ name: 'worker', skills: [
  work.handle(async (text, self) => {
    if (text === 'slow') await self.sleep(${slowMs});
    return String(process.pid);
  }),
  price.handle((text) => { throw new RangeError(text + ' was rejected with ' + process.env.API_KEY); }),
] });
`;
const command = `can: Names its process
serve: { min: 1 }
run: [sh, -c, 'case "$(cat)" in *slow*) sleep ${slowMs / 1_000};; *ZQ*) echo rejected with $API_KEY >&2; exit 1;; esac; echo $PPID']
`;

export function testContract(name: keyof typeof launchers, only?: Launcher['kinds']): void {
  const launcher: Launcher = launchers[name];
  const kinds = only ?? launcher.kinds;
  const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-launch-')));
  const slowCall = Promise.withResolvers<void>();
  let llm: ModelServer;
  let caller: Agent;
  let readPublicStatus: () => Promise<string>;

  const findOnline = async (prefix: string) =>
    (await caller.listAgents()).find(
      (agent) => agent.name.startsWith(prefix) && agent.isOnline && agent.capabilities.length > 0,
    );
  const ask = async (...words: string[]) =>
    JSON.parse(await machine.run('ask', ...words, '--fresh', '--json'));
  const writeLlmAgent = (path: string, text: string) =>
    machine.write(path, `${text}\nserve: { min: 1 }\nmodel: { url: "${llm.url}", name: scripted }\n`);

  async function start(folder: string, ...agents: string[]) {
    const launched = await launcher.start(machine, folder);
    onTestFinished(async () => void (await launched.stop()));
    for (const agent of agents) {
      await expect.poll(() => findOnline(agent), { message: launched.output() }).toBeDefined();
    }
    return launched;
  }

  beforeAll(async () => {
    llm = await startModelServer({
      scripts: {
        async scripted(prompt) {
          const text = JSON.stringify(prompt);
          if (text.includes('Which notes')) return { text: '{"notes": [1], "contradictions": []}' };
          if (text.includes('slowly')) {
            slowCall.resolve();
            await sleep(slowMs);
          }
          return { text: 'The MTU is wrong.' };
        },
      },
    });
    Object.assign(machine.env, { API_KEY: secret, AMPMESH_TEST_PING_MS: '300' });
    await machine.run('up', '--env', 'AMPMESH_TEST_PING_MS', ...(await ownPortFlags()));
    if (name === 'deploy') await machine.run('deploy', 'allow');

    const url = (await machine.status()).service!.node.httpUrl!;
    const token = readFileSync(join(machine.home, '.ampmesh/node/agent-token'), 'utf8').trim();
    const nodes = [{ url: `${url.replace('http', 'ws')}/amp/mesh`, token }];
    caller = await connectAgent({ nodes, name: 'caller', key: await createAgentKey() });
    readPublicStatus = async () =>
      (await fetch(`${url}/page/deployments`, { headers: { authorization: `Bearer ${token}` } })).text();
  });

  afterAll(async () => {
    caller?.close();
    await machine.try('down');
    await llm.stop();
    rmSync(machine.home, { recursive: true, force: true, maxRetries: 3 });
  });

  const otherKinds = (['llm', 'command', 'code'] as const).filter((kind) => !launcher.kinds.includes(kind));
  for (const kind of otherKinds) {
    test(`${name}: a ${kind} agent is refused, with the name of a launcher that runs it`, async () => {
      if (kind === 'llm') {
        writeLlmAgent('other-llm/agent.yaml', 'can: Cuts films');
      } else {
        machine.write(
          `other-${kind}/agent.${kind === 'code' ? 'ts' : 'yaml'}`,
          kind === 'code' ? code : command,
        );
      }

      const launched = await start(`other-${kind}`);
      const advice = { llm: 'agent run', command: 'agent serve', code: 'agent dev' }[kind];
      await expect
        .poll(() => launched.output().replaceAll(/\s+/g, ' '), { timeout: 20_000 })
        .toContain(advice);
    });
  }

  if (kinds.includes('llm')) {
    test(`${name}: LLM agents pool their facts, take direct jobs, count them, and finish them before they stop`, async () => {
      const files = readdirSync('examples/incident').filter((file) => file.endsWith('.yaml'));
      for (const file of files) {
        writeLlmAgent(
          `incident/${file}`,
          readFileSync(`examples/incident/${file}`, 'utf8').replace('model: auto', ''),
        );
      }
      const home = launcher.findHome?.(machine, 'incident');
      const oldLog = machine.write(
        `${home ?? '.ampmesh'}/agents/canteen-0/audit.jsonl`,
        '{"at":1,"about":"ZQ-OLD"}\n',
      );
      const launched = await start('incident', ...files.map((file) => file.replace('.yaml', '')));
      // Only the service has a setting for retention.
      await expect.poll(() => readFileSync(oldLog, 'utf8').includes('ZQ-OLD')).toBe(home === undefined);

      // Only an agent that takes direct jobs announces a bid.
      await expect.poll(async () => (await caller.listAgents()).filter(({ bid }) => bid)).toHaveLength(5);
      expect((await ask('Why does checkout keep failing with a timeout?')).team.facts).toHaveLength(4);
      if (launcher.readWork !== undefined) {
        await expect
          .poll(() => launcher.readWork!(machine))
          .toContainEqual(expect.objectContaining({ name: 'jobs', done: 1, failed: 0 }));
      }

      const asking = ask('Answer slowly', '--agent', 'shop-0');
      await slowCall.promise;
      await launched.stop();
      expect(JSON.stringify(await asking)).toContain('The MTU is wrong.');
    });

    test(`${name}: an agent does not start without what it needs, and the resource is named`, async () => {
      writeLlmAgent('gpu/cutter.yaml', 'can: Cuts films\nneeds: { gpuMemory: 800GB }');
      const launched = await start('gpu');
      await expect.poll(launched.output).toMatch(/lacks .*gpu.memory/i);
      expect(await findOnline('cutter')).toBeUndefined();
    });
  }

  test.each(kinds.filter((kind) => kind !== 'llm'))(
    `${name}: a %s agent answers, masks secrets, recovers from a crash and a hang, and drains`,
    async (kind) => {
      const agent = kind === 'code' ? 'worker' : 'script';
      machine.write(`${kind}/${agent}.${kind === 'code' ? 'ts' : 'yaml'}`, kind === 'code' ? code : command);
      const launched = await start(kind, agent);
      const { did, identityName } = (await findOnline(agent))!;
      expect(identityName).toBe(name === 'deploy' || name === 'serve' ? agent : undefined);
      const give = async (skill: string, text: string, onDelivered: () => void = () => undefined) =>
        Number((await requestTask(caller, did, text, { skill, onDelivered })).content);

      let pid = await give('work', 'quick');
      for (let count = 0; count < 3; count++) {
        await expect(give('price', 'ZQ-INPUT')).rejects.toThrow('rejected with [API_KEY]');
      }

      if (launcher.readWork !== undefined && kind === 'code') {
        await machine.untilOutput(/worker\/price has failed its last 3 calls \(RangeError\)/, 'status');
      }
      if (name === 'deploy' && kind === 'code') {
        await expect.poll(readPublicStatus).toContain('RangeError');
        expect(await readPublicStatus()).not.toContain('ZQ-INPUT');
        const { code: exitCode, out } = await machine.try('deploy', 'status');
        expect([exitCode, out]).toEqual([1, expect.stringContaining('ZQ-INPUT')]);
      }

      for (const signal of launcher.restarts ? ['SIGSTOP', 'SIGKILL'] : []) {
        const before = pid;
        process.kill(pid, signal);
        if (signal === 'SIGSTOP' && launcher.readWork !== undefined) {
          await machine.untilOutput(/does not respond/, 'status');
        }
        pid = await give('work', 'quick');
        expect(pid).not.toBe(before);
      }

      const delivered = Promise.withResolvers<void>();
      const running = give('work', 'slow', delivered.resolve);
      await delivered.promise;
      await launched.stop();
      expect(await running).toBe(pid);
    },
  );
}
