/**
 * Real programs on three hosts. Ollama listens on the loopback of a host behind a NAT, the clients are behind another, and
 * the third host relays.
 */
import { type ChildProcess, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { buildCommand } from '../../../scripts/build-command.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { until } from '../../harness/nodes.ts';
import { hasOwnLlm } from '../../harness/real-llm.ts';
import { Machine } from '../cluster/hosts/machine.ts';
import { type Lan, publicIp4, setAddress, TestNetwork, whyNoHosts } from '../cluster/hosts/network.ts';
import { ollama, ollamaEnv, prepareOllama } from './real-ollama.ts';

describe.skipIf(whyNoHosts() !== undefined || !hasOwnLlm())(
  'a real Ollama behind a relay',
  { timeout: 900_000 },
  () => {
    let network: TestNetwork;
    let command: string;
    let share: ChildProcess;
    let [relay, gpu, laptop] = [] as unknown as [Machine, Machine, Machine];
    const children: ChildProcess[] = [];

    function spawn({ host, home }: Machine, words: readonly string[], env = {}) {
      children.push(host.spawn(words, { cwd: home, env: { PATH: process.env.PATH, HOME: home, ...env } }));
      return children.at(-1)!;
    }

    async function runClient(machine: Machine, words: readonly string[], url: string, key: string) {
      const child = spawn(machine, words, { OPENAI_BASE_URL: url, OPENAI_API_KEY: key });
      const [out, problem] = await Promise.all([text(child.stdout!), text(child.stderr!)]);
      expect(problem).toBe('');
      return JSON.parse(out);
    }

    beforeAll(async () => {
      await prepareOllama();
      network = new TestNetwork();
      command = await buildCommand(join(network.folder, 'package'));
      execFileSync('python3', ['-m', 'venv', join(network.folder, 'venv')]);
      execFileSync(join(network.folder, 'venv/bin/pip'), ['install', '--quiet', '--no-compile', 'openai']);
      const open = await network.addPublicLan();
      async function add(name: string, lan: Lan, number: number): Promise<Machine> {
        const machine = new Machine(await network.addHost(lan, name), network.folder, command);
        setAddress(machine.host, lan, number, false);
        return machine;
      }
      relay = await add('relay', open, 10);
      gpu = await add('gpu', await network.addNatLan(open, 1), 11);
      laptop = await add('laptop', await network.addNatLan(open, 2), 12);
      network.checkClosed();
      await relay.run('init', '--mesh', 'lab', '--name', 'relay', '--closed', '--address', `${publicIp4}.10`);
      await relay.start('--config', 'ampmesh.yaml');
      const link = await relay.run('link');
      for (const machine of [gpu, laptop]) writeFileSync(join(machine.home, 'lab.link'), link.out);
      await Promise.all([gpu, laptop].map((machine) => machine.start('--join', 'lab.link')));
      const server = spawn(gpu, [ollama, 'serve'], ollamaEnv);
      server.stdout!.resume();
      await new Promise((resolve) =>
        server.stderr!.on('data', (line) => String(line).includes('Listening on') && resolve(0)),
      );
      share = spawn(gpu, [process.execPath, command, 'models', 'share', 'ollama']);
      await until(async () => (await laptop.run('models')).out.includes('0 of 2'));
    }, 900_000);

    afterAll(async () => {
      // Ollama stops its runners only on SIGTERM.
      await Promise.all(children.map((child) => child.kill() && once(child, 'exit')));
      await network.stop();
    }, 120_000);

    test('the mesh knows what Ollama states about its models', async () => {
      expect(JSON.parse((await laptop.run('models', '--json')).out)).toMatchObject([
        {
          name: expect.stringMatching(/^smollm2-tools/),
          machine: 'gpu',
          kind: 'chat',
          tools: true,
          isHosted: false,
        },
        { name: 'smollm2:latest', kind: 'chat', tools: false },
        { name: 'vectors:latest', kind: 'embeddings' },
      ]);
      expect((await laptop.run('doctor')).said).toMatch(/gpu .*through a relay/);
    });

    test('the official clients get what a direct call gets', async () => {
      const programs = [
        [process.execPath, join(import.meta.dirname, 'openai-client.ts')],
        [join(network.folder, 'venv/bin/python'), join(import.meta.dirname, 'openai_client.py')],
      ];
      const direct = await runClient(gpu, programs[0]!, 'http://127.0.0.1:11434/v1', 'none');
      expect(direct).toMatchObject({
        call: ['get_weather', { city: 'Paris' }],
        formed: { city: expect.any(String) },
      });
      expect([direct.pieces.length > 5, direct.vector.length]).toEqual([true, 384]);
      const token = readFileSync(globSync(join(laptop.home, '.ampmesh/**/agent-token'))[0]!, 'utf8').trim();
      for (const program of programs) {
        expect(await runClient(laptop, program, 'http://127.0.0.1:7700/v1', token)).toEqual(direct);
      }
    });

    test('with one shared folder, ask gives a cited answer without an agent file', async () => {
      // That model's template suits only the question about the weather.
      await Promise.all([share.kill(), once(share, 'exit')]);
      spawn(gpu, [process.execPath, command, 'models', 'share', 'ollama', '--only', 'smollm2,vectors']);
      await until(async () => JSON.parse((await laptop.run('models', '--json')).out).length === 2);
      writeFiles(join(relay.home, 'contracts'), {
        'acme.md': 'Acme can cancel the contract with 90 days of notice.',
      });
      spawn(relay, [process.execPath, command, 'share', 'contracts']);
      await until(async () => (await laptop.run('search', 'Acme contract')).out.includes('90 days'));
      const { out } = await laptop.run('ask', 'When can Acme cancel the contract?');
      expect(out).toMatch(/90 days[\s\S]*Sources: \[1\] contracts.*acme\.md[\s\S]*Written by smollm2 on gpu/);
    });
  },
);
