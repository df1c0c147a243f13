/** A real LLM for the system tier: SmolLM2-360M, served by Ollama on a free loopback port. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { isLong, reportMissing } from '../tiers.ts';
import { until } from './nodes.ts';
import { reservePort } from './reserve-port.ts';

const script = join(import.meta.dirname, '../../scripts/serve-test-model.sh');
const cache = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'ampmesh-test-models');

export const hasRealLlm = existsSync(join(cache, '360M/ollama/manifests'));
if (isLong && !hasRealLlm) reportMissing('real LLM: run "scripts/serve-test-model.sh prepare" first');

export interface RealLlm {
  /** The base URL of the OpenAI-compatible API. */
  readonly url: string;
  readonly name: string;
  stop(): Promise<void>;
}

export async function startRealLlm(): Promise<RealLlm> {
  const { port } = await reservePort();
  const server = spawn(script, [String(port)], { stdio: 'ignore' });
  const exited = once(server, 'exit');
  const url = `http://127.0.0.1:${port}/v1`;
  await until(() => {
    if (server.exitCode !== null) throw new Error(`The model server exited with code ${server.exitCode}.`);
    return fetch(`${url}/models`).then(
      ({ ok }) => ok,
      () => false,
    );
  });
  return {
    url,
    name: 'smollm2',
    async stop() {
      server.kill();
      await exited;
    },
  };
}
