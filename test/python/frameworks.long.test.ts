/** The examples for LangGraph, CrewAI, Pydantic AI and the OpenAI Agents SDK, with the real frameworks and a scripted LLM. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { offerForAsks, serveWork } from '../../client.ts';
import { ampmesh, fromRoot, untilAble, useIntegrationMesh } from '../harness/integration-mesh.ts';
import { installWheel } from './venv.ts';

const { mesh, launch, envFor, serve, carryJobs } = useIntegrationMesh();
const folder = fromRoot('examples/python/frameworks');
const examples = readdirSync(folder).filter((name) => name.endsWith('.py'));
const noTelemetry = {
  OPENAI_AGENTS_DISABLE_TRACING: '1',
  CREWAI_DISABLE_TELEMETRY: 'true',
  CREWAI_TRACING_ENABLED: 'false',
  OTEL_SDK_DISABLED: 'true',
};

/** It calls the framework's tool once, and then answers with its own model name and the tool's result. */
function serveLlm(): Promise<string> {
  return serve(async (request, response) => {
    const { model, messages } = (await json(request)) as {
      model: string;
      messages: { role: string; content: string }[];
    };
    const result = messages.find(({ role }) => role === 'tool')?.content;
    const call = { name: 'ask_mesh', arguments: JSON.stringify({ question: 'Look up the warehouse stock' }) };
    const message =
      result === undefined
        ? { content: null, tool_calls: [{ id: 'call_1', type: 'function', function: call }] }
        : { content: `${model} found ${result}` };
    const choices = [
      {
        index: 0,
        message: { role: 'assistant', ...message },
        finish_reason: result === undefined ? 'tool_calls' : 'stop',
      },
    ];
    const usage = { prompt_tokens: 1, completion_tokens: 1, total_tokens: 2 };
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ id: 'c', object: 'chat.completion', created: 1, model, choices, usage }));
  });
}

test.each(examples)('%s has at most ten lines', (name) => {
  expect(readFileSync(join(folder, name), 'utf8').trimEnd().split('\n').length).toBeLessThanOrEqual(10);
});

test('agents of the four frameworks complete one job on two nodes, and each uses the mesh as a tool', {
  timeout: 1_800_000,
}, async () => {
  // CrewAI supports no later Python.
  const venv = await installWheel(mesh.folder, process.env.CREWAI_PYTHON ?? 'python3.13');
  await venv.install('--requirement', join(folder, 'requirements.txt'));
  await mesh.startSome(2);
  carryJobs();
  const stock = await mesh.attach(0, 'stock', [{ text: 'Looks up the warehouse stock' }]);
  offerForAsks(stock);
  serveWork(stock, { work: () => '742 kettles' });
  const llm = { OPENAI_BASE_URL: `${await serveLlm()}/v1`, OPENAI_API_KEY: 'unused', ...noTelemetry };
  const agents = examples.map((name, at) =>
    launch([venv.python, join(folder, name)], {
      ...envFor(mesh.nodes[at % 2]!),
      ...llm,
      MODEL: name.slice(0, -3),
    }),
  );
  const joined = Promise.all(
    ['researcher', 'copywriter', 'accountant', 'lawyer'].map((name) => untilAble(stock, name)),
  );
  const crashes = agents.map(({ ended }) => ended.then(({ stderr }) => Promise.reject(new Error(stderr))));
  expect(new Set((await Promise.race([joined, ...crashes])).map(({ node }) => node)).size).toBe(2);

  const request =
    'Research the market for our kettle, write an advertising slogan, calculate the price and check the legal risks';
  const { code, stdout, stderr } = await launch([...ampmesh, 'ask', request]).ended;
  expect(code, stderr + agents.map(({ said }) => said.stderr).join('\n')).toBe(0);
  for (const name of examples) expect(stdout).toContain(`${name.slice(0, -3)} found 742 kettles`);
});
