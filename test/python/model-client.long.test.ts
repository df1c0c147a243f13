/** `agent.model_client` with the real Pydantic AI, LangGraph and OpenAI Agents SDK, and a scripted provider. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { makeFolder } from '../apps/sources/local-share.ts';
import { ampmesh, fromRoot } from '../harness/integration-mesh.ts';
import { installWheel } from './venv.ts';

const frameworks = [
  'pydantic-ai-slim[openai]==2.85.0',
  'langchain==1.7.1',
  'langchain-openai==1.8.11',
  'openai-agents==0.30.0',
];

test('each framework is billed, shown, limited and recorded', { timeout: 1_800_000 }, async () => {
  const cwd = makeFolder();
  const venv = await installWheel(cwd);
  await venv.install('pytest', ...frameworks);

  const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
  const file = join(import.meta.dirname, 'play_frameworks.py');
  const words = ['-B', '-m', 'pytest', '-q', '--tb=short', '-p', 'no:cacheprovider', command, file];
  const env = { ...process.env, PYTHONPATH: fromRoot('python/tests') };

  const ended = await promisify(execFile)(venv.python, words, { cwd, env }).catch((error) => error);
  expect(ended.code, ended.stdout).toBeUndefined();
});
