/** A closed mesh as `ampmesh up` creates it, on loopback, and what each of its processes holds. It needs Linux. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { DatabaseSync } from 'node:sqlite';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { onTestFailed, onTestFinished } from 'vitest';
import { reservePort } from '../../harness/reserve-port.ts';
import { openSharedVenv } from '../../python/venv.ts';
import type { Holdings, ProbeOrder } from './probe.ts';

export type Language = 'typescript' | 'python';
/** How often each outcome has occurred. */
export type Outcomes = Record<string, number>;
/** By process. */
export type Samples = ReadonlyMap<string, Holdings>;
export type WatchedMesh = ReturnType<typeof createWatchedMesh>;
export type Machine = Awaited<ReturnType<WatchedMesh['up']>>;

interface Watched {
  readonly name: string;
  readonly pid: number;
  tell(order: ProbeOrder): Promise<Holdings>;
  /** What a node has beside its process. */
  inspect?(): Promise<Holdings>;
}

/** The probe names collections by their source files, so this is never the built command. */
const bin = join(import.meta.dirname, '../../../cli/ampmesh.js');
/** The timers that a jump has fired have ended by then. */
const settleMs = 2_000;
/** A test that fails prints the end of the services' output. */
const logLinesMax = 20;
/** To find what has grown, compare a process's two snapshots in Chrome's DevTools. */
const snapshotFolder = process.env.WEAR_SNAPSHOTS;

export function createWatchedMesh(settings: readonly string[] = []) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-wear-'));
  const watched: Watched[] = [];
  const children: ChildProcess[] = [];
  const probe = {
    NODE_OPTIONS: `--no-warnings --import ${join(import.meta.dirname, 'probe.ts')}`,
    PROBE_FOLDER: folder,
  };
  const log: string[] = [];
  const aheadFile = join(folder, 'ahead-ms');
  let aheadMs = 0;
  writeFileSync(aheadFile, '0');
  onTestFailed(() => console.log(log.join('\n')));

  onTestFinished(() => {
    for (const { pid, exitCode, signalCode } of children) {
      if (exitCode === null && signalCode === null) killTree(pid!);
    }
    rmSync(folder, { recursive: true, force: true, maxRetries: 9 });
  });

  function start(program: string, words: readonly string[], home: string, more: object = {}) {
    mkdirSync(home, { recursive: true });
    const own = { HOME: home, AMPMESH_HOME: join(home, '.ampmesh') };
    const child = spawn(program, words, { cwd: home, env: { ...process.env, ...own, ...probe, ...more } });
    children.push(child);
    return child;
  }

  async function tellProbe(pid: number, order: ProbeOrder): Promise<Holdings> {
    const socket = connect(join(folder, `${pid}.sock`));
    socket.write(JSON.stringify(order));
    return (await json(socket)) as Holdings;
  }

  function watch(name: string, pid: number, more: Partial<Watched> = {}): void {
    watched.push({ name, pid, tell: (order) => tellProbe(pid, order), ...more });
  }

  /** With a link, the machine joins that mesh. */
  async function up(name: string, link?: string, more: readonly string[] = []) {
    const home = join(folder, name);
    const data = join(home, '.ampmesh/node');
    const port = (await reservePort()).port;
    const peerPort = (await reservePort()).port;
    const own = [`port=${port}`, `listen=/ip4/127.0.0.1/tcp/${peerPort}`, 'mdns=false', 'embedder=builtin'];
    const values = new Map([...own, ...settings, ...more].map((setting) => [setting.split('=')[0], setting]));
    const flags = ['--foreground', '--name', name, '--address', '127.0.0.1'];
    const words = [
      bin,
      'up',
      link ?? '--mesh=wear',
      ...flags,
      ...values.values().flatMap((value) => ['--set', value]),
    ];
    const service = start(process.execPath, words, home);
    const ready = Promise.withResolvers<void>();
    service.once('exit', () => ready.reject(new Error(`The service of ${name} has ended.`)));
    for (const input of [service.stdout, service.stderr]) {
      createInterface({ input }).on('line', (line) => {
        if (log.push(`${name}: ${line}`) > logLinesMax) log.shift();
        if (line.includes('node: ready')) ready.resolve();
      });
    }
    await ready.promise;

    const origin = `http://127.0.0.1:${port}`;
    const [token, agentToken] = ['token', 'agent-token'].map((file) =>
      readFileSync(join(data, file), 'utf8').trim(),
    );
    const request = (path: string) => fetch(origin + path, { headers: { authorization: `Bearer ${token}` } });
    const isNode = (pid: number) => / node\b|\0node\0/.test(readFileSync(`/proc/${pid}/cmdline`, 'utf8'));
    const pid = listChildren(service.pid!).find(isNode)!;

    async function inspect(): Promise<Holdings> {
      const series = (await (await request('/metrics')).text())
        .split('\n')
        .filter((line) => /^\w/.test(line));
      const files = globSync('.ampmesh/**', { cwd: home });
      const entries = countRows(data);
      const shapes = [
        ...series.map((line) =>
          /12D3Koo|did:key/.test(line) ? 'series with an id' : `series ${/^\w+/.exec(line)}`,
        ),
        ...files.map((file) => `files in ${dirname(file)}`),
      ];
      for (const shape of shapes) entries[shape] = (entries[shape] ?? 0) + 1;
      return entries;
    }
    // Some series begin with the first scrape.
    await (await request('/metrics')).text();
    watch(name, pid, { inspect });
    if (link === undefined) watch('service', service.pid!);

    async function run(...words: string[]): Promise<string> {
      const child = start(process.execPath, [bin, ...words], home);
      const [output, errors] = await Promise.all([child.stdout.toArray(), child.stderr.toArray()]);
      if (child.exitCode === null) await new Promise((resolve) => child.once('exit', resolve));
      if (child.exitCode !== 0) {
        throw new Error(`ampmesh ${words[0]} failed: ${errors.concat(output).join('')}`);
      }
      return output.join('');
    }

    const url = `ws://127.0.0.1:${port}/amp/mesh`;
    const launch = (...words: string[]) => start(process.execPath, [bin, ...words], home);
    return {
      pid,
      home,
      port,
      peerPort,
      origin,
      url,
      token: token!,
      agentToken: agentToken!,
      request,
      run,
      launch,
    };
  }

  /** Starts `cycle-agent.ts` or `cycle_agent.py`, and returns a function that has it repeat some life cycles. */
  async function startAgent(
    name: 'worker' | 'caller',
    node: { url: string; agentToken: string },
    language: Language,
  ) {
    const env = { AGENT: JSON.stringify({ name, url: node.url, token: node.agentToken }) };
    const home = join(folder, name);
    const child =
      language === 'python'
        ? start(
            (await openSharedVenv()).python,
            ['-B', join(import.meta.dirname, 'cycle_agent.py')],
            home,
            env,
          )
        : start(process.execPath, [join(import.meta.dirname, 'cycle-agent.ts')], home, env);
    let errors = '';
    child.stderr.on('data', (text) => {
      errors = `${errors}${text}`.slice(-2_000);
    });

    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    async function ask(order?: object) {
      if (order !== undefined) child.stdin.write(`${JSON.stringify(order)}\n`);
      for (let line = await lines.next(); !line.done; line = await lines.next()) {
        if (line.value.startsWith('{')) return JSON.parse(line.value);
      }
      throw new Error(`The ${name} has ended: ${errors}`);
    }

    await ask();
    watch(name, child.pid!, language === 'python' ? { tell: ask } : {});
    return (cycle: string, count: number, atOnce: number): Promise<Outcomes> =>
      ask({ op: 'run', cycle, count, atOnce });
  }

  async function sample(target: Watched): Promise<Holdings> {
    const own = await target.tell({ op: 'sample' });
    const beside = await target.inspect?.();
    const descriptors = readdirSync(`/proc/${target.pid}/fd`).length;
    return { ...own, ...beside, descriptors, children: listChildren(target.pid).length };
  }

  const askAll = async (ask: (target: Watched) => Promise<Holdings>): Promise<Samples> =>
    new Map(await Promise.all(watched.map(async (target) => [target.name, await ask(target)] as const)));

  return {
    folder,
    up,
    startAgent,
    watch,
    sampleAll: () => askAll(sample),
    /** Measures each process's memory, after cutting these collections back to their first sizes. The heap takes seconds. */
    weighAll: (withHeap: boolean, trimmed: readonly string[] = []) =>
      askAll(async ({ name, tell }) => {
        const file = join(snapshotFolder ?? folder, `${name}-${aheadMs}.heapsnapshot`);
        rmSync(file, { force: true });
        const bytes = await tell({
          op: 'weigh',
          trimmed,
          file: withHeap ? file : undefined,
        });
        return existsSync(file) ? { ...bytes, heap: weighSnapshot(file) } : bytes;
      }),
    /**
     * Lets time pass at once. No process moves on before all stand still, or one would refuse the messages of another as
     * dated in the future. Only the service's wall clock moves, because it would take its node for hung.
     */
    async age(ms: number): Promise<void> {
      aheadMs += ms;
      const isWatched = (pid: number) => watched.some((target) => target.pid === pid);
      const hosts = watched
        .filter(({ name }) => name === 'service')
        .flatMap(({ pid }) => listChildren(pid))
        .filter((pid) => !isWatched(pid) && existsSync(join(folder, `${pid}.sock`)));
      await Promise.all([
        ...watched.map(({ name, tell }) => tell({ op: 'age', ms, aheadMs, isWallOnly: name === 'service' })),
        ...hosts.map((pid) => tellProbe(pid, { op: 'age', ms, aheadMs, isWallOnly: true })),
      ]);
      writeFileSync(aheadFile, String(aheadMs));
      await sleep(settleMs);
    },
  };
}

/** Returns the PEM file that has both a certificate and its key. */
export async function createCertificate(folder: string): Promise<string> {
  const file = join(folder, 'tls.pem');
  const words = 'req -x509 -newkey ed25519 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1'.split(
    ' ',
  );
  await promisify(execFile)('openssl', [...words, '-keyout', file, '-out', file]);
  return file;
}

function listChildren(pid: number): number[] {
  const file = `/proc/${pid}/task/${pid}/children`;
  return existsSync(file) ? readFileSync(file, 'utf8').split(' ').filter(Boolean).map(Number) : [];
}

function killTree(pid: number): void {
  const below = listChildren(pid);
  if (existsSync(`/proc/${pid}`)) process.kill(pid, 'SIGKILL');
  below.forEach(killTree);
}

/** By bucket. It reads copies, because the node locks its databases. */
function countRows(data: string): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const name of ['node.sqlite', 'doors.sqlite'].filter((name) => existsSync(join(data, name)))) {
    const copy = mkdtempSync(join(tmpdir(), 'ampmesh-rows-'));
    for (const file of globSync(`${name}{,-wal}`, { cwd: data })) {
      copyFileSync(join(data, file), join(copy, file));
    }

    const database = new DatabaseSync(join(copy, name));
    for (const { bucket, count } of database
      .prepare('SELECT bucket, count(*) AS count FROM kv GROUP BY bucket')
      .all()) {
      const key = `rows of ${String(bucket).replace(/did:key:\w+|[0-9a-f-]{16,}.*/g, '*')}`;
      counts[key] = (counts[key] ?? 0) + Number(count);
    }
    database.close();
    rmSync(copy, { recursive: true });
  }
  return counts;
}

/** The bytes of a heap without what V8 keeps for running code, which grows with each function that becomes hot. */
function weighSnapshot(file: string): number {
  const { snapshot, nodes } = JSON.parse(readFileSync(file, 'utf8'));
  const fields: string[] = snapshot.meta.node_fields;
  const types: string[] = snapshot.meta.node_types[0];
  const isCounted = types.map((type) => !['code', 'object shape', 'hidden', 'native'].includes(type));
  const typeAt = fields.indexOf('type');
  const sizeAt = fields.indexOf('self_size');

  let bytes = 0;
  for (let at = 0; at < nodes.length; at += fields.length) {
    if (isCounted[nodes[at + typeAt]]) bytes += nodes[at + sizeAt];
  }
  return bytes;
}
