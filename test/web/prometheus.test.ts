/** The files of `deploy/` in Debian's Prometheus. The long tier also runs it against a mesh on loopback. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { isLong, reportMissing } from '../tiers.ts';

const deployed = (name: string) => fileURLToPath(new URL(`../../deploy/${name}`, import.meta.url));
const isThere = existsSync('/usr/bin/promtool');
if (!isThere) reportMissing('alert rules and dashboard: no prometheus');

test.runIf(isThere)('promtool passes the alert rules', () => {
  expect(String(execFileSync('/usr/bin/promtool', ['check', 'rules', deployed('alerts.yaml')]))).toContain(
    'SUCCESS',
  );
});

test.runIf(isThere && isLong)(
  'each query of the dashboard has a series, and each rule its metrics',
  async () => {
    const { ask, requestTask, serveWork } = await import('../../client.ts');
    const { callRoute, question, startScene } = await import('./scene.ts');
    const { mesh, node, bookkeeper, stop } = await startScene();
    onTestFinished(stop, 60_000);
    const config = parse(readFileSync(deployed('prometheus.yaml'), 'utf8'));
    const made = await callRoute(node, '/tokens', {
      name: 'prometheus',
      may: ['watch'],
      expiresAt: Date.now() + 600_000,
    });
    writeFileSync(join(mesh.folder, 'ampmesh-token'), (await made.json()).token);
    const scrape_configs = mesh.nodes.map(({ httpUrl, token }, at) => ({
      ...config.scrape_configs[0],
      ...(at > 0 && { job_name: `ampmesh-${at}`, authorization: { credentials: token } }),
      scrape_interval: '2s',
      static_configs: [{ targets: [new URL(httpUrl).host] }],
    }));
    writeFileSync(
      join(mesh.folder, 'prometheus.yml'),
      stringify({
        global: { evaluation_interval: '1s' },
        rule_files: [deployed('alerts.yaml')],
        scrape_configs,
      }),
    );
    const probe = createServer().listen(0, '127.0.0.1');
    await once(probe, 'listening');
    const address = `127.0.0.1:${(probe.address() as AddressInfo).port}`;
    await once(probe.close(), 'close');
    const flags = [
      '--config.file=prometheus.yml',
      '--storage.tsdb.path=series',
      `--web.listen-address=${address}`,
    ];
    const server = spawn('/usr/bin/prometheus', flags, { cwd: mesh.folder, stdio: 'ignore' });
    onTestFinished(() => void server.kill('SIGKILL'));
    async function valuesOf(query: string): Promise<readonly number[]> {
      const { data } = await (
        await fetch(`http://${address}/api/v1/query?${new URLSearchParams({ query })}`)
      ).json();
      return data.result.map(({ value }: { value: [number, string] }) => Number(value[1]));
    }
    const soon = (query: string) => expect.poll(() => valuesOf(query), { interval: 500, message: query });
    await soon('sum(up)').toEqual([3]);

    const asker = await mesh.attach(node, 'asker');
    const job = ask(asker, { query: question });
    await soon('ALERTS{alertname="AmpmeshApprovalWaits"}').toEqual([1]);
    node.peer.approvals.answer(node.peer.approvals.list()[0]!.id, { verdict: 'approve' });
    await job;
    serveWork(bookkeeper, { work: async () => 'booked' });
    for (const fencing of [1, 2]) await requestTask(asker, bookkeeper.did, 'Book it', { fencing });
    await asker.queue('invoices').add('one');
    await soon('sum(ampmesh_jobs_total)').toEqual([1]);
    await soon('sum(ampmesh_tasks_total{end="result"})').toEqual([2]);
    await soon('sum(ampmesh_task_retries_total)').toEqual([1]);

    const { panels } = JSON.parse(readFileSync(deployed('grafana.json'), 'utf8')) as {
      panels: { targets: { expr: string }[] }[];
    };
    const queries = panels.flatMap(({ targets }) =>
      targets.map(({ expr }) => expr.replace('$node', '.*').replace('$__rate_interval', '5m')),
    );
    for (const query of [
      ...queries,
      ...readFileSync(deployed('alerts.yaml'), 'utf8').match(/ampmesh_\w+/g)!,
    ]) {
      await soon(query).toSatisfy((values: number[]) => values.some(Number.isFinite));
    }
    console.log(`${queries.length} queries of ${panels.length} panels have a series with a number`);
    const attention = async () => (await callRoute(node, '/page/now')).text();
    await expect.poll(attention, { interval: 1_000 }).toContain('Queue invoices is behind');
  },
  400_000,
);
