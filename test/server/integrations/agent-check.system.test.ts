/** `ampmesh agent check` as a command. The long tier also runs it against a real Ollama, whose model has no tools. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ampmesh, isLong, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { startModelServer } from '../../harness/model-server.ts';
import { hasOwnLlm, startOwnLlm } from '../../harness/real-llm.ts';

const { mesh, launch, atEnd } = useIntegrationMesh();

async function check(fields: object) {
  writeFileSync(join(mesh.folder, 'agent.yaml'), JSON.stringify({ can: 'Answers questions', ...fields }));
  const { code, stdout } = await launch([...ampmesh, 'agent', 'check', 'agent.yaml', '--json']).ended;
  return { code, findings: JSON.parse(stdout).models[0].findings };
}

test('a model without tool calls fails only a file that needs tools', async () => {
  const server = await startModelServer();
  atEnd(server.stop);
  const model = { url: server.url, name: 'useless' };
  expect((await check({ model })).code).toBe(0);
  const { code, findings } = await check({ model, mesh: true });
  expect([code, findings[3].advice]).toEqual([1, expect.stringContaining('`mesh`')]);
});

test.runIf(isLong && hasOwnLlm())('it reports the limits of a real Ollama', async () => {
  const { url, name, stop } = await startOwnLlm();
  atEnd(stop);
  expect(await check({ model: { url, name, temperature: 0, maxTokens: 80, window: 100_000 } })).toMatchObject(
    {
      code: 0,
      findings: [
        { check: 'connection', status: 'ok' },
        { check: 'context', status: 'warning', advice: expect.stringMatching(/model\.window: \d+/) },
        { check: 'structured output', status: 'ok' },
        { check: 'tool calls', status: 'warning' },
      ],
    },
  );
});
