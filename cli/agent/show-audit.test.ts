import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { auditFileOf } from '../../apps/llm/agent-file/audit-log.ts';
import { showAudit } from './show-audit.ts';

test('an audit log without its key is not reported as valid', async () => {
  const home = mkdtempSync(join(tmpdir(), 'ampmesh-audit-'));
  vi.stubEnv('AMPMESH_HOME', home);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  });
  mkdirSync(folderOfAgent('scribe-0'), { recursive: true });
  writeFileSync(auditFileOf(folderOfAgent('scribe-0')), '{}\n');
  await expect(showAudit('scribe', {})).rejects.toMatchObject({ code: 'AMP-2105' });
});
