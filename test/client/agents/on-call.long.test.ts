/** examples/on-call, deployed unchanged with three replicas beside nginx and PostgreSQL. */
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { hashShare } from '../../../protocol/collections/hash-share.ts';
import { hasPostgres } from '../../apps/sources/postgres-server.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { nginxPath, startNginxShop } from './nginx-shop.ts';

const seed = process.env.AMPMESH_TEST_SEED ?? '1';
const patience = { timeout: 300_000, interval: 3_000 };
/** About as long as an undisturbed incident takes. */
const killWithinMs = 20_000;

async function deployBesideShop() {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-on-call-'));
  const office = new ServiceMachine(join(folder, 'office'));
  const names = ['web1', 'web2', 'web3'];
  const hosts = names.map((name) => new ServiceMachine(join(folder, name)));
  onTestFinished(async () => {
    console.log((await office.try('logs', 'on-call')).said);
    await Promise.all([office, ...hosts].map((machine) => machine.try('down')));
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });

  const shop = await startNginxShop(hosts.map(({ home }) => home));
  Object.assign(office.env, { OPS_URL: shop.opsUrl, PGPASSWORD: shop.postgres.server.password });
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  await office.run('add', shop.postgres.server.url, '--tables', 'blocked_sessions');
  const [link] = /ampmesh:join#[\w-]+/.exec(await office.run('invite', '--trusted', '--uses', '3'))!;
  const [pass] = /ampmesh:deploy#[^\s"]+/.exec(await office.run('deploy', 'invite'))!;

  await Promise.all(
    hosts.map(async (host, at) => {
      await host.run('up', link, '--name', names[at]!, '--set', 'labels=role=web', ...(await ownPortFlags()));
      await host.run('add', './logs');
      await host.run('deploy', 'allow', pass);
    }),
  );
  cpSync(join(import.meta.dirname, '../../../examples/on-call'), join(office.home, 'on-call'), {
    recursive: true,
  });
  await office.run('deploy', 'on-call', '--replicas', '3', '--env', 'OPS_URL');
  return { office, hosts, shop };
}

test('three kinds of fault are each repaired once while a host dies, and nothing else is applied', async () => {
  expect(hasPostgres && existsSync(nginxPath), 'Install the packages nginx and postgresql.').toBe(true);
  const { office, hosts, shop } = await deployBesideShop();
  const listRemedies = () => shop.listActions().filter((action) => action !== 'page');

  /** The person approves whatever is proposed, so a wrong proposal fails the test. */
  async function approveAll(): Promise<void> {
    for (const { id } of JSON.parse(await office.run('approvals', '--json'))) {
      await office.run('approvals', 'approve', id);
    }
  }

  await sleep(20_000);
  expect(await office.run('logs', 'on-call')).not.toContain('opens incident');
  expect([await shop.visit(), shop.listActions()]).toEqual([[200, 200, 200], []]);

  const remedies = ['free-disk', 'end-blockers', 'roll-back'] as const;
  for (const [at, remedy] of remedies.entries()) {
    const host = hosts[(at + Number(seed)) % hosts.length]!;
    const killAfterMs = Math.round(hashShare(`${seed} ${remedy}`) * killWithinMs);
    const startMs = Date.now();
    shop.faults[remedy]();
    const killed = sleep(killAfterMs).then(() => host.killAll());

    await expect.poll(() => approveAll().then(listRemedies), patience).toContain(remedy);
    console.log(`${remedy}: applied after ${Date.now() - startMs} ms, host killed after ${killAfterMs} ms`);
    await killed;
    // A finding is stored only after the check has passed.
    await office.untilOutput(
      new RegExp(`"remedy": ?"${remedy}"`),
      'queue',
      'export',
      'on-call',
      '--operator',
    );
    expect([await shop.visit(), listRemedies()]).toEqual([[200, 200, 200], remedies.slice(0, at + 1)]);

    await host.run('up');
    await host.untilPart('logs', ({ summary }) => summary);
  }

  const before = shop.listActions();
  shop.faults.unknown();
  await expect.poll(() => approveAll().then(shop.listActions), patience).toEqual([...before, 'page']);
  console.log(`All actions: ${shop.listActions().join(', ')}`);
}, 1_800_000);
