/**
 * Hosts and networks made of Linux network namespaces. None has a name or a wire to the machine's own network, and each
 * ends with the process that made it. Needs root, and Debian's iproute2, nftables, faketime, vde-switch and vde-wirefilter.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, type SpawnOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readlinkSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../../../harness/nodes.ts';

/** Why there can be no hosts here; `undefined` when there can. */
export function whyNoHosts(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) {
    return 'network namespaces need root on Linux';
  }
  const tools = ['ip', 'nft', 'faketime', 'vde_switch', 'wirefilter', 'nsenter', 'setpriv'];
  const missing = tools.filter((tool) => spawnSync('sh', ['-c', `command -v ${tool}`]).status !== 0);
  if (missing.length > 0) return `${missing.join(', ')} not installed`;
  return spawnSync('unshare', ['-n', 'true']).status === 0
    ? undefined
    : 'this machine allows no network namespaces';
}

export interface Namespace {
  readonly name: string;
  /** The process that holds it. */
  readonly pid: number;
  sh(script: string): string;
  spawn(command: readonly string[], options?: SpawnOptions): ChildProcess;
}

/** The same in each direction. */
export interface BadLink {
  readonly bitsPerSecond: number;
  readonly delayMs: number;
  readonly lossPercent: number;
}

export interface Lan {
  readonly router: Namespace;
  /** The first three numbers of its addresses. */
  readonly prefix: string;
}

/** Addresses for documentation (RFC 5737, RFC 3849) stand for the public ones. */
export const publicIp4 = '198.51.100';
export const publicIp6 = '2001:db8::';

export class TestNetwork {
  readonly folder = mkdtempSync(join(tmpdir(), 'ampmesh-hosts-'));
  readonly #namespaces: Namespace[] = [];
  readonly #children = new Set<ChildProcess>();
  #wireCount = 0;

  /** The LAN that all others reach. It routes nowhere. */
  async addPublicLan(): Promise<Lan> {
    const router = await this.#addNamespace('public');
    router.sh('ip link add lan type bridge mcast_snooping 0; ip link set lan up');
    return { router, prefix: publicIp4 };
  }

  /** Adds a LAN behind a NAT router that blocks inbound connections. A symmetric one takes a new port for each destination. */
  async addNatLan(outer: Lan, number: number, link?: BadLink, isSymmetric = false): Promise<Lan> {
    const router = await this.#addNamespace(`nat${number}`);
    if (link === undefined) this.#wire(outer, router);
    else await this.#wireBadly(outer, router, link);
    router.sh(`ip addr add ${outer.prefix}.${250 + number}/24 dev eth0; ip link set eth0 up
      ip link add lan type bridge mcast_snooping 0; ip addr add 10.${number}.0.1/24 dev lan; ip link set lan up
      ip route add blackhole default; echo 1 > /proc/sys/net/ipv4/ip_forward
      nft 'add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }; add rule ip nat out oifname eth0 masquerade ${isSymmetric ? 'fully-random' : ''}'
      nft 'add chain ip nat in { type filter hook input priority 0; }; add rule ip nat in iifname eth0 drop'`);
    return { router, prefix: `10.${number}.0` };
  }

  async addHost(lan: Lan, name: string): Promise<Namespace> {
    const host = await this.#addNamespace(name);
    this.#wire(lan, host);
    host.sh('ip link set eth0 up');
    return host;
  }

  /** Throws unless every wire has both its ends in these namespaces: then no packet can leave them. */
  checkClosed(): void {
    const ends = this.#namespaces.flatMap((namespace) => {
      assert.notEqual(readlinkSync(`/proc/${namespace.pid}/ns/net`), readlinkSync('/proc/self/ns/net'));
      const links: { ifname: string; linkinfo?: { info_kind: string } }[] = JSON.parse(
        namespace.sh('ip -j -d link show up'),
      );
      return links.filter(({ ifname, linkinfo }) => ifname !== 'lo' && linkinfo?.info_kind !== 'bridge');
    });
    for (const { ifname, linkinfo } of ends) assert.match(linkinfo?.info_kind ?? ifname, /^(veth|tun)$/);
    assert.equal(ends.length, 2 * this.#wireCount, 'a wire leads out');
    assert.equal(
      this.#namespaces[0]!.sh('ip route; ip -6 route show default'),
      '',
      'the public LAN has a route',
    );
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#children].map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }

  #spawn(command: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], options);
    this.#children.add(child.once('exit', () => this.#children.delete(child)));
    return child;
  }

  async #addNamespace(name: string): Promise<Namespace> {
    const holder = this.#spawn([
      'unshare',
      '-n',
      '-u',
      '-m',
      'sh',
      '-ec',
      `hostname ${name}; ip link set lo up; echo; exec cat`,
    ]);
    await once(holder.stdout!, 'data');
    const enter = ['-n', '-u', '-m', '-t', String(holder.pid)];
    const namespace: Namespace = {
      name,
      pid: holder.pid!,
      sh: (script) => execFileSync('nsenter', [...enter, 'sh', '-ec', script], { encoding: 'utf8' }),
      spawn: (command, options) =>
        this.#spawn(['nsenter', ...enter, `--wdns=${options?.cwd ?? process.cwd()}`, ...command], options),
    };
    this.#namespaces.push(namespace);
    return namespace;
  }

  #wire({ router }: Lan, to: Namespace): void {
    const end = `wire${this.#wireCount++}`;
    router.sh(
      `ip link add ${end} type veth peer name eth0 netns ${to.pid}; ip link set ${end} master lan up`,
    );
  }

  async #wireBadly(
    { router }: Lan,
    to: Namespace,
    { bitsPerSecond, delayMs, lossPercent }: BadLink,
  ): Promise<void> {
    const end = `wire${this.#wireCount++}`;
    const socket = join(this.folder, end);
    const options: SpawnOptions = { stdio: ['pipe', 'ignore', 'ignore'] };
    to.sh('ip tuntap add eth0 mode tap');
    router.sh(`ip tuntap add ${end} mode tap; ip link set ${end} master lan up`);
    to.spawn(['vde_switch', '--hub', '--tap', 'eth0', '--sock', socket], options);
    await until(() => existsSync(join(socket, 'ctl')));
    // The queue holds one second, as that of a cheap router.
    const shape = ['-b', bitsPerSecond / 8, '-c', bitsPerSecond / 8, '-d', delayMs, '-l', lossPercent].map(
      String,
    );
    router.spawn(['wirefilter', '-v', `${socket}:tap://${end}`, ...shape], options);
    await until(() => router.sh(`ip link show ${end}`).includes('LOWER_UP'));
  }
}

/** Give a host this number in its LAN, in place of any it had. */
export function setAddress(host: Namespace, { prefix }: Lan, number: number, isIp6Only = false): void {
  const isPublic = prefix === publicIp4;
  host.sh('ip addr flush dev eth0 scope global');
  if (isPublic) host.sh(`ip addr add ${publicIp6}${number}/64 dev eth0 nodad`);
  if (isIp6Only) return;
  host.sh(`ip addr add ${prefix}.${number}/24 dev eth0; ip route replace default via ${prefix}.1`);
  // The public gateway does not exist, so packets to a private address are dropped silently, as on the Internet.
  if (isPublic) host.sh(`ip neigh replace ${prefix}.1 lladdr 02:00:00:00:00:01 dev eth0`);
}

/** Drop all that a host, or a router and its LAN, exchanges with the outside, until the answer is called. */
export function cutOff(namespace: Namespace): () => void {
  namespace.sh(`nft 'add table inet cut
    add chain inet cut in { type filter hook prerouting priority -300; }; add rule inet cut in iifname eth0 drop
    add chain inet cut out { type filter hook postrouting priority 0; }; add rule inet cut out oifname eth0 drop'`);
  return () => void namespace.sh('nft delete table inet cut');
}
