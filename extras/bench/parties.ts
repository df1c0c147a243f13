/** Starts and measures the callers and workers of `bench calls` and `bench operations`. */
import { spawn } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../analysis/statistics.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readCpuMs } from './report.ts';

export interface Party {
  readonly pid: number;
  readonly address?: string;
  measure(count: number, concurrency: number, order?: object): Promise<readonly number[]>;
}

export interface Way {
  readonly caller: Party;
  /** The other processes whose CPU time counts. */
  readonly pids: readonly number[];
}

export type Endings = (() => unknown)[];

/** Receipts follow a reply within this time. */
const settleMs = 200;

export type Round = Awaited<ReturnType<typeof measureRound>>;

export async function measureRound(
  { caller, pids }: Way,
  count: number,
  concurrency: number,
  order?: object,
) {
  const cpuBeforeMs = readCpuMs([caller.pid, ...pids]);
  const startedMs = performance.now();
  const medianMs = medianOf(await caller.measure(count, concurrency, order));
  const perSecond = (1_000 * count) / (performance.now() - startedMs);
  await sleep(settleMs);
  return { cpuMs: (readCpuMs([caller.pid, ...pids]) - cpuBeforeMs) / count, medianMs, perSecond };
}

export async function startParty(
  endings: Endings,
  command: string | { readonly program: string; readonly env: NodeJS.ProcessEnv },
  ...args: string[]
): Promise<Party> {
  const child =
    typeof command === 'string' ? spawn(command, args) : spawn(command.program, args, { env: command.env });
  endings.push(() => child.kill('SIGKILL'));
  let tail = '';
  child.stderr.on('data', (chunk) => {
    tail = `${tail}${chunk}`.slice(-1_000);
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  async function readLine() {
    const { value, done } = await lines.next();
    if (done) throw new AmpError('AMP-1503', `A process of the benchmark ended: ${tail.trim()}`);
    return JSON.parse(value);
  }
  return {
    ...(await readLine()),
    pid: child.pid!,
    async measure(count, concurrency, order) {
      child.stdin.write(`${JSON.stringify([count, concurrency, order])}\n`);
      return (await readLine()).timesMs;
    },
  };
}

/** Another project's server may contact the internet when it starts, even without telemetry. @throws AmpError AMP-1502 */
export function requireLoopbackOnly(server: string): void {
  const addresses = Object.values(networkInterfaces()).flatMap((some) => some ?? []);
  if (addresses.every(({ internal }) => internal)) return;

  const todo = `Run it as: unshare -rn sh -c 'ip link set lo up && ampmesh bench …'`;
  throw new AmpError(
    'AMP-1502',
    `${server} runs only on a network with nothing but loopback.`,
    {},
    undefined,
    todo,
  );
}
