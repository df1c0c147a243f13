/** Research with strict mocks of the hosted APIs, under their real names. Only a proxy in a closed network namespace has them. */
import { type ChildProcess, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { TestNetwork, whyNoHosts } from '../../node/cluster/hosts/network.ts';
import { apiKey, type Json } from './strict-api.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });
const providers = [
  ['openai', 'gpt-5-mini', 'https://api.openai.com/v1'],
  ['anthropic', 'claude-opus-5-5', 'https://api.anthropic.com/v1'],
  ['google', 'gemini-3-flash-preview', 'https://generativelanguage.googleapis.com/v1beta/openai'],
] as const;

describe.skipIf(whyNoHosts() !== undefined)('hosted models', () => {
  let network: TestNetwork;
  let machine: ServiceMachine;
  let mocks: ChildProcess;
  const readCalls = (): Json[] =>
    readFileSync(join(machine.home, 'calls.jsonl'), 'utf8')
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line));
  const writeAgent = (name: string, model: unknown) =>
    machine.write(`${name}.yaml`, JSON.stringify({ can: 'Answers questions', model }));

  beforeAll(async () => {
    network = new TestNetwork();
    machine = new ServiceMachine(
      join(network.folder, 'home'),
      await network.addHost(await network.addPublicLan(), 'firm'),
    );
    network.checkClosed();
    const names = providers.map(([, , url]) => `DNS:${new URL(url).hostname}`).join();
    const files = ['-keyout', 'key.pem', '-out', 'cert.pem', '-addext', `subjectAltName=${names}`];
    execFileSync('openssl', [...'req -x509 -newkey ed25519 -nodes -subj /CN=test'.split(' '), ...files], {
      cwd: machine.home,
      stdio: 'ignore',
    });
    mocks = machine.spawnProgram(
      [process.execPath, join(import.meta.dirname, 'serve-behind-proxy.ts'), machine.home],
      { stdio: ['ignore', 'pipe', 'inherit'] },
    );
    Object.assign(machine.env, {
      KEY: apiKey,
      HTTPS_PROXY: 'http://127.0.0.1:3128',
      NODE_EXTRA_CA_CERTS: join(machine.home, 'cert.pem'),
    });
    machine.write(
      'contracts/acme.md',
      'The Acme contract needs notice as its annexes say. Ida Berg signed it.\n',
    );
    machine.write('leases/yard.md', 'Who signed the lease of the yard? Ida Berg signed it.\n');
    for (let number = 1; number <= 7; number++) {
      const clauses = Array.from(
        { length: 70 },
        (_, at) => `Clause ${number}.${at} covers pump ${at * number} and its valves.`,
      );
      machine.write(
        `contracts/annex-${number}.md`,
        `${number === 7 ? 'The last annex allows 45 days.' : ''}\n${clauses.join(' ')}\n`,
      );
    }
    await Promise.all([once(mocks.stdout!, 'data'), machine.run('up', ...(await ownPortFlags()))]);
    for (const folder of ['contracts', 'leases']) await machine.run('add', folder);
    await machine.untilOutput(/annex-7/, 'search', 'last annex allows 45 days');
  });
  afterAll(async () => {
    await machine.try('down');
    await network.stop();
  });

  /** Returns the calls of the research. */
  async function expectResearch(isCached = true): Promise<Json[]> {
    mocks.kill('SIGHUP');
    machine.write('calls.jsonl', '');
    const { said } = await machine.try('ask', 'How much notice does the Acme contract need?', '--fresh');
    const calls = readCalls();
    expect(calls.flatMap(({ json }) => json ?? [])).toEqual([]);
    expect(said).toMatch(/45 days \[\d+\]/);
    expect(calls.at(-1).resultCount).toBe(8);
    if (!isCached) return calls;
    await machine.run('ask', 'Who has signed the lease of the yard?', '--fresh');
    const next = readCalls()
      .slice(calls.length)
      .find(({ sent }) => sent.includes('read_document'));
    expect(next.cachedTokens).toBeGreaterThanOrEqual(1_024);
    return calls;
  }

  test.each(providers)(
    'an agent researches with %s, and the next question finds its prefix cached',
    async (provider, name) => {
      await machine.run('add', writeAgent(provider, { provider, name, key: 'env:KEY' }));
      await using _ = { [Symbol.asyncDispose]: async () => void (await machine.run('remove', provider)) };
      const last = (await expectResearch()).at(-1);
      expect(last.sent).not.toContain('characters are left out');
      expect(last.sent.match(/needs notice as its annexes say/g)).toHaveLength(1);
      expect(last.cachedTokens).toBeGreaterThan(5_000);
    },
  );

  test.each(providers)(
    'the node researches with a shared model of %s, under a budget in money',
    async (provider, name, url) => {
      await machine.run(
        'add',
        url,
        '--name',
        provider,
        '--key',
        'env:KEY',
        '--only',
        name,
        '--budget',
        'cost=100',
      );
      await using _ = { [Symbol.asyncDispose]: async () => void (await machine.run('remove', provider)) };
      await machine.untilOutput(new RegExp(name), 'models');
      await expectResearch();
      const usage = JSON.parse(await machine.run('models', 'usage', '--json'));
      const used = usage.find(({ server }: Json) => server === provider);
      expect([used.inputTokens > 30_000, used.outputTokens === 20 * used.calls, used.cost > 0]).toEqual([
        true,
        true,
        true,
      ]);
    },
  );

  test('Claude gets no thinking block whose prefix was shortened, or lengthened by the last step', async () => {
    const model = { provider: 'anthropic', name: 'claude-opus-5-5', key: 'env:KEY', window: 8_192 };
    await machine.run(
      'add',
      machine.write('narrow.yaml', JSON.stringify({ can: 'Answers questions', model, budget: { steps: 9 } })),
    );
    await using _ = { [Symbol.asyncDispose]: async () => void (await machine.run('remove', 'narrow')) };
    const calls = await expectResearch(false);
    expect(calls.at(-1).sent).toMatch(/characters are left out.*no calls of tools left/);
    expect(calls.some(({ sent }) => sent.includes('"signature"'))).toBe(true);
  });

  test('agent check --live passes with each provider, and names the proxy when that is down', async () => {
    const models = providers.map(([provider, name]) => ({ provider, name, key: 'env:KEY' }));
    const file = machine.write('all.yaml', JSON.stringify({ can: 'Answers questions', models }));
    const checked = JSON.parse(await machine.run('agent', 'check', file, '--live', '--json'));
    const findings: Json[] = checked.models.flatMap((model: Json) => model.findings);
    expect([findings.length, findings.filter(({ status }) => status !== 'ok')]).toEqual([18, []]);
    mocks.kill();
    await once(mocks, 'exit');
    const { said } = await machine.try('add', providers[0][2], '--key', 'env:KEY');
    expect([said.includes('HTTPS_PROXY'), said.includes('Start it')]).toEqual([true, false]);
  });
});
