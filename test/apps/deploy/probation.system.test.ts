/** Faulty versions are rolled back, although they have called an agent and succeeded once. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

describe('a version on probation that has succeeded once is rolled back', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-probation-'));
  const machine = new ServiceMachine(join(folder, 'host'));
  const header = `import { defineAgent, defineSkill } from 'ampmesh';
const stock = defineSkill({ name: 'stock', description: 'Counts an article' });`;

  const supplier = `${header}
function count(article) {
  if (!['tea', 'green tea'].includes(article)) throw new Error('no such article');
  return '3';
}
export const supplier = defineAgent({ name: 'supplier', skills: [stock.handle(count)] });`;

  function deployShop(name: string, body: string): Promise<string> {
    const shop = `${header}
const sell = defineSkill({ name: '${name}', description: 'Sells an article', llm: 'allow' });
export const shop = defineAgent({ name: '${name}', skills: [sell.handle(async (article, self) => { ${body} })] });`;
    machine.write(`${name}/shop.ts`, shop);
    return machine.run('deploy', name, '--trial', '1s');
  }

  beforeAll(async () => {
    await machine.run('up', '--name', 'host', ...(await ownPortFlags()));
    await machine.run('deploy', 'allow');
    machine.write('supplier/supplier.ts', supplier);
    await machine.run('deploy', 'supplier');
  });
  afterAll(async () => {
    await machine.killAll();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });

  async function expectRollback(name: string, body: string, timeout = '3s'): Promise<void> {
    const sell = (article: string) =>
      machine.try('tools', 'call', `${name}/${name}`, article, '--timeout', timeout);
    await deployShop(name, 'return self.call(stock, article);');
    expect((await sell('green tea')).code).toBe(0);

    await deployShop(name, body);
    expect((await sell('tea')).code).toBe(0);
    const failures = await Promise.all([1, 2, 3, 4, 5].map(() => sell('green tea')));
    expect(failures.filter(({ code }) => code !== 0).length).toBeGreaterThanOrEqual(3);

    const readStatus = async () => (await machine.try('deploy', 'status')).out;
    const rolledBack = new RegExp(`^${name}\\b.*ready, version 1`, 'm');
    await expect.poll(readStatus, { timeout: 20_000, interval: 2_000 }).toMatch(rolledBack);
  }

  const hanging = "await self.call(stock, article); return article === 'tea' ? '3' : new Promise(() => {});";

  test('if it hangs by itself after a call', () => expectRollback('sleeper', hanging));

  test('if it hangs by itself while its callers wait for 20 s', () =>
    expectRollback('dreamer', hanging, '20s'));

  test('if it garbles the input of a called agent', () =>
    expectRollback('garbler', 'return self.call(stock, encodeURIComponent(article));'));
});
