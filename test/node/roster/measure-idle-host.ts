/**
 * Prints the idle memory of a host with the profile `linux-server`, for built releases that run side by side. Linux only.
 * Usage: node test/node/roster/measure-idle-host.ts PACKAGE_FOLDER...
 */
import { chmodSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { quietLog } from './host-logs.ts';

const idleMs = 150_000;

/** Programs that print nothing stand in for systemd, so that every part runs. */
async function startHost(host: ServiceMachine, release: string): Promise<void> {
  host.command = resolve(release, 'dist/cli/ampmesh.js');
  host.env.PATH = `${join(host.home, 'bin')}:${host.env.PATH}`;
  for (const name of ['systemctl', 'journalctl']) chmodSync(host.write(`bin/${name}`, '#!/bin/sh\n'), 0o755);
  host.write('log/app.log', quietLog);

  const profile = readFileSync(join(release, 'deploy/profiles/linux-server.yaml'), 'utf8');
  host.write('profile.yaml', profile.replaceAll(/\/var\/log|\/run\/systemd\/\w+/g, join(host.home, 'log')));
  await host.run('up', '--profile', 'profile.yaml', ...(await ownPortFlags()));
}

function listTree(pid: number): number[] {
  const children = globSync(`/proc/${pid}/task/*/children`).flatMap(
    (file) => readFileSync(file, 'utf8').match(/\d+/g) ?? [],
  );
  return [pid, ...children.map(Number).flatMap(listTree)];
}

const readPssMiB = (pid: number) =>
  Math.round(Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))![1]) / 102.4) /
  10;

const releases = process.argv.slice(2);
const hosts = releases.map(() => new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-idle-'))));
try {
  for (const [at, host] of hosts.entries()) await startHost(host, releases[at]!);
  const statuses = await Promise.all(
    hosts.map((host) =>
      host.until(({ service }) => service?.parts.every(({ state }) => state === 'running')),
    ),
  );
  await sleep(idleMs);
  for (const [at, { service }] of statuses.entries()) {
    process.stdout.write(
      `${JSON.stringify({ release: releases[at], partCount: service!.parts.length, pssMiB: listTree(service!.pid).map(readPssMiB) })}\n`,
    );
  }
} finally {
  for (const host of hosts) {
    await host.try('down');
    rmSync(host.home, { recursive: true, force: true });
  }
}
