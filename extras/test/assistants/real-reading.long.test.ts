/** Real assistants read the sources of the incident demo. `run-reading.ts` has the steps. It needs root and npm's registry. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { installAgents } from '../../../test/apps/board/real-agents.ts';
import { bin } from '../../../test/harness/command.ts';
import { isolate } from '../../../test/server/assistants/real/isolate.ts';

test('sandboxed Codex reads the sources without an approval, and Claude Code with one for each tool', async () => {
  const path = installAgents(['@anthropic-ai/claude-code@2.1.358', '@openai/codex@0.177.4']);
  const claude = join(
    path.split(':')[1]!,
    `../@anthropic-ai/claude-code-${process.platform}-${process.arch}`,
  );
  const HOME = mkdtempSync(join(tmpdir(), 'ampmesh-reading-'));
  onTestFinished(() => rmSync(HOME, { recursive: true, force: true }));

  const { stdout } = await promisify(execFile)(
    'unshare',
    [...isolate, join(import.meta.dirname, 'run-reading.ts')],
    {
      env: { PATH: `${claude}:${path}`, HOME, AMPMESH_TEST_COMMAND: bin },
      timeout: 600_000,
      killSignal: 'SIGKILL',
    },
  );
  for (const name of ['codex', 'claude']) expect(stdout).toContain(`${name}: from 9000 to 1400`);
}, 1_800_000);
