/** Runs one measurement of a swarm model in a process of its own, in the simulator or in Mesa. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export interface SwarmRunInit {
  readonly study: string;
  readonly peers: number;
  readonly seeds: number;
  /** Further parameters of the scenario. */
  readonly parameters?: Readonly<Record<string, number>>;
}

export interface SwarmRun {
  /** CPU time of all threads, without starting the process and loading modules. */
  readonly seconds: number;
  /** The study's first metric for each seed. */
  readonly results: readonly number[];
}

export type MesaRun = SwarmRun & { readonly version: string };

const run = promisify(execFile);
const locate = (path: string) => fileURLToPath(new URL(path, import.meta.url));

export async function runSwarm(init: SwarmRunInit): Promise<SwarmRun> {
  const script = locate(`./swarm-run${import.meta.url.slice(-3)}`);
  return JSON.parse((await run(process.execPath, [script, JSON.stringify(init)])).stdout);
}

/** Returns `undefined` unless Mesa is installed for the `python3` on the PATH. */
export async function runMesa({
  study,
  peers,
  seeds,
  parameters = {},
}: SwarmRunInit): Promise<MesaRun | undefined> {
  const words = [study, String(peers), String(seeds), JSON.stringify(parameters)];
  // Idle threads of NumPy's linear algebra would count as CPU time.
  const env = { ...process.env, OPENBLAS_NUM_THREADS: '1' };
  try {
    return JSON.parse(
      (await run('python3', [locate('./baseline/swarms_mesa.py'), ...words], { env })).stdout,
    );
  } catch (error) {
    if (/ENOENT|No module named 'mesa'/.test(String(error))) return undefined;
    throw error;
  }
}
