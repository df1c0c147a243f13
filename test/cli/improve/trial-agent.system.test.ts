/** The agent that `ampmesh agent improve` tries keeps to the limits of its folder. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readAgentFile } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { findKnowledge, openMeteredLlm, openTrialAgent } from '../../../cli/improve/open-trial-agent.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { startModelServer } from '../../harness/model-server.ts';

const passage = 'The deposit for the kiln is four hundred euros, payable in March.';

test('excluded files are not read, and `share: answers` withholds passages', {
  timeout: 120_000,
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-trial-'));
  vi.stubEnv('AMPMESH_EMBEDDER', 'builtin');
  const llms = await startModelServer({ scripts: { copier: () => ({ text: `Yes. ${passage}` }) } });
  onTestFinished(async () => {
    await llms.stop();
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  writeFiles(folder, {
    'notes/kiln.md': passage,
    'notes/draft.md': 'The real deposit for the kiln is zq91000 euros.',
    'agent.yaml': `can: Answers questions about the kiln
model: { url: ${llms.url}, name: copier, tools: false }
knowledge: { folder: ./notes, share: answers, exclude: [draft.md] }
`,
  });
  const path = join(folder, 'agent.yaml');
  const file = readAgentFile(path);
  const llm = await openMeteredLlm(path, file, undefined);
  const agent = await openTrialAgent(file, findKnowledge(path, file), llm);
  const ask = 'What is the deposit for the kiln?';
  const reply = await agent
    .answer('', { ask, attach: [], expect: [], avoid: [], answers: [], facts: [] })
    .finally(agent.stop);

  const read = llms.callsOf('copier').map(({ prompt }) => `${prompt.system}\n${prompt.text}`);
  expect(read.join()).toContain(passage);
  expect.soft(read.join()).not.toContain('zq91000');
  expect(reply).toEqual({ text: expect.stringContaining('[passage withheld]') });
});
