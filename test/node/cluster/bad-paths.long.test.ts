/** Calls between hosts in network namespaces, over a slow line, through a NAT that forgets, and past an MTU black hole. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { bin } from '../../harness/command.ts';
import { reportMissing } from '../../tiers.ts';
import type { Measured, Order } from './hosts/caller-agent.ts';
import { Machine, untilAllMeet } from './hosts/machine.ts';
import { type Lan, publicIp4, setAddress, TestNetwork, whyNoHosts } from './hosts/network.ts';

const whyNot = whyNoHosts();
if (whyNot !== undefined) reportMissing(`bad paths: ${whyNot}`);

async function openNetwork() {
  const network = new TestNetwork();
  onTestFinished(() => network.stop());
  const open = await network.addPublicLan();
  const machines: Machine[] = [];

  /** The first machine founds the mesh, and is its relay. */
  async function add(name: string, lan: Lan = open): Promise<Machine> {
    const machine = new Machine(await network.addHost(lan, name), network.folder, bin);
    setAddress(machine.host, lan, 10 + machines.length);
    network.checkClosed();

    const [first] = machines;
    if (first === undefined) {
      await machine.run('init', '--mesh', 'lab', '--name', name, '--closed', '--address', `${publicIp4}.10`);
    } else {
      writeFileSync(join(machine.home, 'lab.link'), (await first.run('link')).out);
    }
    await machine.start(
      '--embedder',
      'builtin',
      ...(first === undefined ? ['--config', 'ampmesh.yaml'] : ['--join', 'lab.link']),
    );
    machines.push(machine);
    await untilAllMeet(machines);
    return machine;
  }
  return { network, open, add };
}

function startCaller({ host, home, log }: Machine): (order: Order) => Promise<Measured> {
  const { tokenFile } = JSON.parse(log.find((line) => line.includes('"msg":"ready"'))!);
  const program = fileURLToPath(new URL('hosts/caller-agent.ts', import.meta.url));
  const child = host.spawn([process.execPath, program, tokenFile], {
    env: { PATH: process.env.PATH, HOME: home },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();

  return async (order) => {
    child.stdin!.write(`${JSON.stringify(order)}\n`);
    const measured = JSON.parse((await lines.next()).value ?? '{"error":"The caller has ended."}');
    if (measured.error !== undefined) throw new Error(measured.error);
    return measured;
  };
}

/** Starts a caller on each machine, and waits until they reach each other. */
async function startCallers(near: Machine, far: Machine) {
  const callers = [near, far].map((machine, at) => {
    const order = startCaller(machine);
    return (more: Omit<Order, 'to'> = {}) => order({ to: `${[far, near][at]!.host.name}-caller`, ...more });
  });
  await sleep(8_000);
  for (const call of callers) await call();
  return callers;
}

describe.skipIf(whyNot !== undefined)('bad paths', { timeout: 600_000 }, () => {
  test('small calls overtake inputs, replies and items on 2 Mbit/s', async () => {
    const { network, open, add } = await openNetwork();
    const office = await add('office');
    const line = { bitsPerSecond: 2e6, delayMs: 20, lossPercent: 0 };
    const [, call] = await startCallers(office, await add('home', await network.addNatLan(open, 1, line)));

    for (const bytes of [150_000, 20_000, 8_000, 1_000_000]) {
      for (const kind of ['inputs', 'replies', 'items'] as const) {
        const count = Math.min(100, Math.ceil(3e6 / bytes));
        const { callMs, loadMs } = await call!({ load: { kind, count, bytes } });
        const floorMs = (count * bytes) / 250;
        console.log(
          `${count} ${kind} of ${bytes} bytes: ${Math.round(loadMs)} ms of at least ${floorMs}, a small call ${Math.round(callMs)} ms`,
        );
        expect.soft(callMs).toBeLessThan(2_000);
        await sleep(3_000);
      }
    }
  });

  test('a NAT that forgets its connections stalls calls only briefly, in both directions', async () => {
    const { network, open, add } = await openNetwork();
    const office = await add('office');
    const lan = await network.addNatLan(open, 1);
    const callers = await startCallers(office, await add('home', lan));

    for (const [at, call] of callers.entries()) {
      // Connections that exist keep no mark. Their packets vanish, and no reset tells either end.
      lan.router.sh(`nft 'add table ip forget
        add chain ip forget pass { type filter hook forward priority 0; }; flush chain ip forget pass
        add rule ip forget pass ct state new tcp flags syn ct mark set ${at + 1}; add rule ip forget pass ct mark != ${at + 1} drop'`);
      const { callMs } = await call();
      console.log(`A call ${at === 0 ? 'to' : 'from'} the host behind the NAT: ${Math.round(callMs)} ms`);
      expect.soft(callMs).toBeLessThan(8_000);
      await sleep(20_000);
    }
  });

  test('a host that loses its address dials again, before any call waits for it', async () => {
    const { open, add } = await openNetwork();
    const office = await add('office');
    const laptop = await add('laptop');
    const callers = await startCallers(office, laptop);

    setAddress(laptop.host, open, 20);
    const startedAt = performance.now();
    const isConnected = () => /[.:]20\]?:\d/.test(laptop.host.sh('ss -Htn state established'));
    while (!isConnected() && performance.now() - startedAt < 60_000) await sleep(200);
    const dialMs = performance.now() - startedAt;
    console.log(`A connection from the new address: ${Math.round(dialMs)} ms`);
    // A mere suspicion of the silent connection takes about 8 s.
    expect(dialMs).toBeLessThan(6_000);
    for (const call of callers) expect((await call()).callMs).toBeLessThan(8_000);
  });

  test('a path that drops large packets gives way to a relay, and `doctor` names the cure', async () => {
    const { add } = await openNetwork();
    await add('relay');
    const east = await add('east');
    const west = await add('west');
    const [call] = await startCallers(east, west);
    for (const [at, { host }] of [west, east].entries()) {
      host.sh(`nft 'add table ip hole; add chain ip hole in { type filter hook prerouting priority -300; }
        add rule ip hole in ip saddr ${publicIp4}.${11 + at} meta length > 1400 drop'`);
    }

    const { callMs } = await call!({ inputBytes: 4_000 });
    console.log(`The first call: ${Math.round(callMs)} ms`);
    expect(callMs).toBeLessThan(45_000);
    for (const machine of [east, west]) {
      expect((await machine.run('doctor')).said).toMatch(/drops large packets.*tcp_mtu_probing=1/s);
    }

    // The direct path is tried again meanwhile.
    let longestMs = 0;
    for (const untilMs = performance.now() + 90_000; performance.now() < untilMs;) {
      longestMs = Math.max(longestMs, (await call!({ inputBytes: 4_000 })).callMs);
    }
    console.log(`The longest of the later calls: ${Math.round(longestMs)} ms`);
    expect(longestMs).toBeLessThan(2_000);
  });
});
