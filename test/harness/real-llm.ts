/** A real LLM: the one that `AMPMESH_TEST_LLM="URL NAME"` names, or else SmolLM2 on a free loopback port. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { reportMissing } from '../tiers.ts';
import { until } from './nodes.ts';
import { reservePort } from './reserve-port.ts';

export interface RealLlmInit {
  /** @default '360M' */
  readonly size?: '135M' | '360M';
  /** @default 'ollama' */
  readonly server?: 'ollama' | 'llama.cpp';
}

export interface RealLlm {
  /** The base URL of the OpenAI-compatible API. */
  readonly url: string;
  readonly name: string;
  /** Kills the server, and starts it on the same port once `during` has resolved. A named server has none. */
  restart?(during: () => Promise<unknown>): Promise<void>;
  stop(): Promise<void>;
}

const script = join(import.meta.dirname, '../../scripts/serve-test-model.sh');
const cache = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'ampmesh-test-models');
const [namedUrl, namedModel = 'smollm2'] = process.env.AMPMESH_TEST_LLM?.split(' ') ?? [];

/** The server that the variable names. Tests that need a stronger model than SmolLM2 run only with it. */
export const namedLlm = namedUrl ? { url: namedUrl, name: namedModel } : undefined;

/** Whether `scripts/serve-test-model.sh` has downloaded it. Otherwise this reports the test as skipped. */
export function hasOwnLlm({ size = '360M', server = 'ollama' }: RealLlmInit = {}): boolean {
  const isPrepared = [join(size, 'ollama/manifests'), server].every((path) => existsSync(join(cache, path)));
  if (!isPrepared) {
    reportMissing(`real LLM: run "scripts/serve-test-model.sh prepare ${size} ${server}" first`);
  }
  return isPrepared;
}

export const hasRealLlm = (init?: RealLlmInit) => namedLlm !== undefined || hasOwnLlm(init);

export async function startRealLlm(init?: RealLlmInit): Promise<RealLlm> {
  return namedLlm === undefined ? startOwnLlm(init) : { ...namedLlm, stop: async () => undefined };
}

export async function startOwnLlm({ size = '360M', server = 'ollama' }: RealLlmInit = {}): Promise<RealLlm> {
  const { port, release } = await reservePort();
  const url = `http://127.0.0.1:${port}/v1`;

  /** Resolves with a function that ends the server. */
  async function start() {
    const child = spawn(script, [String(port), size, server], { stdio: 'ignore' });
    const exited = once(child, 'exit');
    await until(() => {
      if (child.exitCode !== null) throw new Error(`The model server exited with code ${child.exitCode}.`);
      return fetch(`${url}/models`).then(
        ({ ok }) => ok,
        () => false,
      );
    });

    return (signal: NodeJS.Signals) => child.kill(signal) && exited;
  }

  let end = await start();
  return {
    url,
    name: 'smollm2',
    async restart(during) {
      await end('SIGKILL');
      await during();
      end = await start();
    },
    async stop() {
      // Ollama stops its runners only on SIGTERM.
      await end('SIGTERM');
      release();
    },
  };
}
