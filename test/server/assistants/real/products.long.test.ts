/** Real assistants with scripted models. `run-products.ts` has the steps. It needs root, tmux and npm's registry. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { installAgents } from '../../../apps/board/real-agents.ts';
import { bin } from '../../../harness/command.ts';
import { isolate } from './isolate.ts';

test('opencode, Codex, Claude Code and Gemini CLI get lessons, warnings and mail, and all but the last are woken', async () => {
  const further = installAgents(['@google/gemini-cli@0.72.0', '@anthropic-ai/claude-code@2.1.358']).split(
    ':',
  )[1]!;
  const claude = join(further, `../@anthropic-ai/claude-code-${process.platform}-${process.arch}`);
  const PATH = [claude, further, installAgents(['@openai/codex@0.177.4', 'opencode-ai@1.19.5'])].join(':');
  const HOME = mkdtempSync(join(tmpdir(), 'ampmesh-products-'));
  onTestFinished(() => rmSync(HOME, { recursive: true, force: true }));

  const others = ['codex', 'claude', 'gemini'];
  const script = join(import.meta.dirname, 'run-products.ts');
  const options = {
    env: { PATH, HOME, AMPMESH_TEST_COMMAND: bin },
    timeout: 1_200_000,
    killSignal: 'SIGKILL',
  } as const;
  const { stdout } = await promisify(execFile)('unshare', [...isolate, script, ...others], options);

  for (const name of ['opencode', ...others]) expect(stdout).toContain(`${name}: lesson\n${name}: warning`);
  for (const name of others) expect(stdout).toContain(`${name}: mail`);
  for (const name of ['opencode', 'codex', 'claude']) expect(stdout).toContain(`${name}: wake`);
}, 1_800_000);
