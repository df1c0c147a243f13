/** Real Codex and opencode on a shared model. `run-assistants.ts` has the steps. It needs root and npm's registry. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { buildCommand } from '../../../../scripts/build-command.ts';
import { installAgents } from '../../../apps/board/real-agents.ts';
import type { Json } from './replies.ts';

const home = mkdtempSync(join(tmpdir(), 'ampmesh-assistants-'));
const built = resolve(`.scratch/assistants-${process.pid}`);
let results: Json;

beforeAll(async () => {
  const PATH = installAgents(['@openai/codex@0.177.4', 'opencode-ai@1.19.5']);
  mkdirSync(built, { recursive: true });
  const env = {
    PATH,
    HOME: home,
    AMPMESH_TEST_COMMAND: process.env.AMPMESH_TEST_COMMAND ?? (await buildCommand(built)),
  };

  // The namespace has only loopback, and all its processes end with the script.
  const isolate = [
    '--net',
    '--pid',
    '--mount-proc',
    '--kill-child',
    'sh',
    '-ec',
    'ip link set lo up; node "$0"; exit',
  ];
  const script = join(import.meta.dirname, 'run-assistants.ts');
  const running = promisify(execFile)('unshare', [...isolate, script], {
    env,
    timeout: 1_200_000,
    killSignal: 'SIGKILL',
  });
  running.child.stderr!.pipe(process.stderr);
  results = JSON.parse((await running).stdout);
}, 1_800_000);

afterAll(() => {
  for (const folder of [home, built]) rmSync(folder, { recursive: true, force: true });
});

test.each(['codex', 'opencode with chat completions', 'opencode with messages'])(
  '%s finishes 30 tool calls despite limits and failures, and the ledger is within 2 percent of the bill',
  (name) => {
    const { steps, output, faultsLeft, ledger, bill } = results[name];
    expect(steps).toBe(Array.from({ length: 30 }, (_, at) => `${at}\n`).join(''));
    expect([output, faultsLeft]).toEqual([expect.stringContaining('All done'), 0]);
    expect(Math.abs(ledger / bill - 1)).toBeLessThan(0.02);
  },
);

test('opencode stays in Plan mode, with its model and permissions, when a message waits for it', () => {
  const prompt = { agent: 'plan', model: 'wren' };
  expect(results.plan).toEqual({ prompts: [prompt, prompt], hasWritten: false, keepsPermissions: true });
});
