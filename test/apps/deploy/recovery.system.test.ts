/** Which versions are rolled back, and what a failing request does to shared models. */
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readProject } from '../../../apps/deploy/bundle/read-project.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  type Self,
  startAgents,
} from '../../../index.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { useScene } from '../../node/model-sharing/scene.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-deployments-'));
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));

/** Each skill answers the input `cached` in every version. */
function writeShop(body: string, state = ''): string {
  return `
import { defineAgent, defineSkill } from 'ampmesh';
const quote = defineSkill({ name: 'quote', description: 'Names a price' });
const cart = defineSkill({ name: 'cart', description: 'Fills a cart', state: { name: 'cart', initial: { count: 0 }, ${state} } });
const misspelt = defineSkill({ name: 'stok', description: 'Counts the stock' });
export const shop = defineAgent({
  name: 'shop',
  skills: [
    quote.handle(async (text, self) => { if (text === 'cached') return 'sound'; ${body} }),
    cart.handle((_, __, work) => { work.state.count++; return 'sound'; }),
  ],
  onStart: (self) => self.log('The shop is open'),
});`;
}

describe('on a host', () => {
  const machine = new ServiceMachine(join(folder, 'host'));
  let address: { url: string; token: string };

  async function deploy(source: string): Promise<void> {
    machine.write('shop/agents.ts', source);
    await machine.run('deploy', 'shop', '--trial', '1s');
  }

  async function call(path: string, input = 'fresh'): Promise<unknown> {
    const headers = { authorization: `Bearer ${address.token}` };
    const response = await fetch(`${address.url}/skills/${path}`, { method: 'POST', headers, body: input });
    return ((await response.json()) as { output?: string }).output;
  }

  async function expectRollback(timeoutMs = 35_000): Promise<void> {
    const failed = await Promise.all([1, 2, 3, 4, 5].map(() => call(`quote?timeoutMs=${timeoutMs}`)));
    expect(failed).not.toContain('sound');
    await expect.poll(() => call('quote?timeoutMs=3000'), { timeout: 45_000, interval: 1_000 }).toBe('sound');
  }

  beforeAll(async () => {
    await machine.run('up', '--name', 'host', ...(await ownPortFlags()));
    await machine.run('deploy', 'allow', (await machine.run('deploy', 'invite')).trim());
    const [running] = globSync(join(machine.home, '.ampmesh/running/*.json'));
    const { httpUrl, tokenFile } = JSON.parse(readFileSync(running!, 'utf8'));
    address = { url: httpUrl, token: readFileSync(tokenFile, 'utf8').trim() };

    machine.write('shop/package.json', '{ "type": "module" }');
    await deploy(writeShop("return 'sound';"));
    for (let count = 0; count < 20; count++) await Promise.all([call('quote'), call('cart?key=ada')]);
  });
  afterAll(() => machine.killAll());

  test('a deployment stays healthy beside a caller with invalid inputs, and its log has its lines', async () => {
    for (let count = 0; count < 12; count++) await call('cart');

    expect((await machine.try('deploy', 'status')).code).toBe(0);
    expect(await machine.run('logs', 'shop')).toContain('The shop is open');
  });

  test.each([
    ['calls a skill that does not exist', 'return self.call(misspelt, text);'],
    ['hangs', 'await new Promise(() => {});'],
  ])('a version that has one success and otherwise %s is rolled back', async (_, body) => {
    await deploy(writeShop(body));

    expect(await call('quote', 'cached')).toBe('sound');
    await expectRollback();
  });

  test('a version that has one success and then hangs is rolled back if its callers wait for 3 s', async () => {
    await deploy(writeShop('await new Promise(() => undefined);'));

    expect(await call('quote', 'cached')).toBe('sound');
    await expectRollback(3_000);
  });

  test('a broken version that declares a migration but has stored no state is rolled back', async () => {
    await deploy(writeShop("throw new Error('no such column');", 'version: 2, migrate: (old) => old'));

    await expectRollback();
    expect(await call('cart?key=ada')).toBe('sound');
  });
});

test('a requirements.txt in UTF-8 that lacks a dependency causes a warning', async () => {
  const project = join(folder, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'requirements.txt'), '# für später\nrich==13.0\n');
  writeFileSync(join(project, 'pyproject.toml'), '[project]\ndependencies = ["rich", "httpx"]');

  expect((await readProject(project)).warnings).toEqual([expect.stringContaining('lacks httpx,')]);
});

describe('with shared models', () => {
  const scene = useScene();
  beforeAll(() => scene.start(1, []));

  async function start(definition: AgentDefinition) {
    const { agentUrl: url, agentToken: token } = scene.mesh.nodes[0]!;
    const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
    const [agent] = await startAgents([defineAgent(definition)], { connect });
    scene.atEnd(() => agent!.stop(0));
    return agent!;
  }

  test('a request whose schema crashes one server does not crash the other', async () => {
    for (const name of ['first', 'second']) {
      const server = await scene.serve('small');
      server.onCall = (call) => (call.body.response_format ? server.kill() : call.finish());
      scene.share(0, name, { url: server.url });
    }
    await scene.untilListed('small', 2);

    const asker = await start({ name: 'asker' });

    await expect(asker.llm('Tea?', { choices: ['yes', 'no'] })).rejects.toThrow();
    expect(await asker.llm('What is it?')).toBe('Tea.');
  });

  test('a result that the provider of a check filters or finds too long is refused, and the next one passes', async () => {
    const server = await scene.serve('judge');
    server.onCall = ({ body, response, finish }) => {
      const result = body.messages.at(-1).content;
      if (result === 'right') return finish('yes');

      const filtered = { choices: [{ index: 0, message: { content: '' }, finish_reason: 'content_filter' }] };
      const reply = result === 'long' ? { error: { message: 'The prompt is too long.' } } : filtered;
      response.writeHead(result === 'long' ? 400 : 200, { 'content-type': 'application/json' });
      return response.end(JSON.stringify(reply));
    };
    scene.share(0, 'judge', { url: server.url });
    await scene.untilListed('judge', 1);

    const write = defineSkill({ name: 'write', description: 'Writes a text', readOnly: true });
    const results = ['rude', 'long', 'right'];
    await start({ name: 'writer', skills: [write.handle(() => results.shift()!)] });
    const editor = await start({ name: 'editor' });

    const check = async (result: string, _: unknown, self: Self) =>
      (await self.llm(result, { model: 'judge' })) === 'yes';
    const team = await editor.formCoalition({ goal: 'Write', parts: { text: write.with('') }, check });
    expect(team.results.text).toBe('right');
  });
});
