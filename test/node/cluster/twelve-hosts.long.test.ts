/**
 * Twelve hosts on three LANs: four public ones, of which one has IPv6 only, and four behind each of two NATs. Each NAT's
 * link carries 1 Mbit/s, delays by 200 ms and loses 2 %, each way. Clocks differ by up to 22 s. The tests are one story.
 * The long tier runs it with partitions of 1 and 60 minutes; logs go to `.scratch/hosts/`.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { buildCommand } from '../../../scripts/build-command.ts';
import { createSimRng } from '../../../sim/shell/index.ts';
import { isLong, reportMissing } from '../../tiers.ts';
import { Machine, untilAllMeet } from './hosts/machine.ts';
import {
  cutOff,
  type Lan,
  publicIp4,
  publicIp6,
  setAddress,
  TestNetwork,
  whyNoHosts,
} from './hosts/network.ts';

const partitions = isLong ? [1, 60] : undefined;
const whyNot = partitions === undefined ? undefined : whyNoHosts();
if (whyNot !== undefined) reportMissing(`twelve hosts: ${whyNot}`);
const badLink = { bitsPerSecond: 1e6, delayMs: 200, lossPercent: 2 };
const ip6Only = 3;
const sleeper = 11;
/** A message that has not arrived by then expires, and its sender is notified. */
const messageMs = 180_000;

describe.skipIf(partitions === undefined || whyNot !== undefined)(
  'twelve hosts',
  { timeout: 5_400_000 },
  () => {
    const rng = createSimRng(20);
    const all: Machine[] = [];
    const lans: Lan[] = [];
    let living = all;
    let network: TestNetwork;
    const draw = (from: readonly Machine[]) => from[rng.uint32() % from.length]!;
    const place = (at: number, number: number) =>
      setAddress(all[at]!.host, lans[at >> 2]!, number, at === ip6Only);
    const tell = (what: string) =>
      console.log(`${new Date().toISOString().slice(11, 19)} ${what} (load ${loadavg()[0]!.toFixed(1)})`);

    function keep(name: string, lines: readonly string[]): void {
      mkdirSync('.scratch/hosts', { recursive: true });
      writeFileSync(`.scratch/hosts/${name}.log`, lines.join('\n'));
    }

    /** A missed bound fails the test, but the story goes on. */
    async function expectAllMeet(when: string): Promise<void> {
      const waited = () =>
        living.reduce((sum, machine) => sum + machine.secondsWithoutCore(), 0) / living.length;
      const waitedBefore = waited();
      const steps: string[] = [];
      const seconds = await untilAllMeet(living, (what, at) => steps.push(`${at} s: ${what}`)).catch(
        (error) => {
          tell(`${when}: ${error}`);
          return Number.POSITIVE_INFINITY;
        },
      );
      keep(when.replaceAll(' ', '-'), steps);
      tell(
        `${when}: all ${living.length} find and reach each other after ${seconds} s, of which a node waited ${(waited() - waitedBefore).toFixed(1)} s for a core`,
      );
      expect.soft(seconds, when).toBeLessThan(30);
    }

    /** Messages between random pairs. The answer waits until each has arrived or was named as dead. */
    async function sendMessages(count: number, overMs: number): Promise<() => Promise<void>> {
      const sending = [];
      const startedAtMs = performance.now();
      for (let n = 1; n <= count; n++) {
        const from = draw(living);
        const to = draw(
          all.filter((machine) => machine !== from && (living.includes(machine) || n % 10 === 0)),
        );
        sending.push(from.agent('send', to.did, 200, messageMs).then((id) => ({ id, from, to })));
        await sleep(Math.max(0, startedAtMs + (n * overMs) / count - performance.now()));
      }
      const messages = await Promise.all(sending);
      return async () => {
        const open = () => messages.filter(({ id, from, to }) => !to.heard.has(id) && !from.dead.has(id));
        const waitedFromMs = performance.now();
        const waitedMs = () => performance.now() - waitedFromMs;
        while (open().length > 0 && waitedMs() < messageMs + 60_000) await sleep(1_000);
        const lost = open().map(({ id, from, to }) => `${id} from ${from.host.name} to ${to.host.name}`);
        keep(`lost-of-${count}`, lost);
        const named = messages.filter(({ id, from, to }) => !to.heard.has(id) && from.dead.has(id));
        const goneCount = named.filter(({ to }) => !living.includes(to)).length;
        tell(
          `${count} messages, ${Math.round(waitedMs() / 1_000)} s later: ${lost.length} lost, ${count - named.length - lost.length} delivered, ${named.length} named as dead, ${goneCount} of these to the host that is gone`,
        );
        expect.soft(lost).toEqual([]);
        expect(messages.filter(({ id, to }) => (to.heard.get(id) ?? 0) > 1).length).toBe(0);
      };
    }

    beforeAll(async () => {
      network = new TestNetwork();
      const command = await buildCommand(join(network.folder, 'package'));
      lans.push(await network.addPublicLan());
      for (const number of [1, 2]) lans.push(await network.addNatLan(lans[0]!, number, badLink));
      for (let at = 0; at < 12; at++) {
        all.push(new Machine(await network.addHost(lans[at >> 2]!, `h${at}`), network.folder, command));
        place(at, 10 + at);
        all[at]!.setClock(((at * 5) % 12) * 2 - 11);
      }
      network.checkClosed();
      const made = await all[0]!.run(
        'init',
        '--mesh',
        'lab',
        '--closed',
        '--address',
        `${publicIp4}.10,${publicIp6}10`,
        '--json',
      );
      await all[0]!.start('--config', 'ampmesh.yaml');
      // No node gets a head start while twelve processes load on few cores.
      const repair = cutOff(all[0]!.host);
      for (const machine of all.slice(1)) await machine.start('--join', JSON.parse(made.out).link);
      repair();
    }, 600_000);
    afterEach(() => {
      for (const { host, log } of all) keep(host.name, log);
    });
    afterAll(() => network.stop());

    test('everybody finds everybody', () => expectAllMeet('at the start'));

    test('a host that slept rejoins', async () => {
      const machine = all[sleeper]!;
      const repair = cutOff(machine.host);
      machine.signal('SIGSTOP');
      await sleep(90_000);
      machine.signal('SIGCONT');
      repair();
      await expectAllMeet('after a sleep of 90 s');
    });

    test('the first node stops permanently', async () => {
      cutOff(all[0]!.host);
      await all[0]!.kill();
      living = all.slice(1);
      await expectAllMeet('after the first host vanished');
    });

    test('of 10,000 messages each is delivered or named, through 50 kills with restarts on new addresses', async () => {
      const sending = sendMessages(10_000, 600_000);
      let moved: { machine: Machine; found: Promise<void> } | undefined;
      for (let kill = 0; kill < 50; kill++) {
        const machine = draw(living);
        // If all dialable nodes moved at once, no node could reach another. Each gets 30 s to be found.
        const isPublic = all.indexOf(machine) < 4;
        if (isPublic && machine !== moved?.machine) await moved?.found;
        const pause = sleep(8_000);
        // Change the address first, so that the other nodes do not see the connection close.
        place(all.indexOf(machine), 100 + kill);
        await machine.kill();
        await machine.start();
        if (isPublic) moved = { machine, found: sleep(30_000) };
        if (kill < 49) await pause;
      }
      await expectAllMeet('after the last of 50 kills');
      await (await sending)();
    });

    test.each(partitions ?? [])('a partition of %d minutes heals', async (minutes) => {
      const repairs = lans.slice(1).map(({ router }) => cutOff(router));
      tell(`a partition of ${minutes} min begins`);
      const expectSettled = await sendMessages(300, minutes * 60_000);
      for (const repair of repairs) repair();
      await expectAllMeet(`after a partition of ${minutes} min`);
      await expectSettled();
    });
  },
);
