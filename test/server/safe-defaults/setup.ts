/** What the tests of defaults add to a service, and how they use it. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, vi } from 'vitest';
import type { ServiceMachine } from '../../harness/service-machine.ts';

/** At the list price of `gpt-5`, which is 1.25 and 10 dollars for a million tokens, this costs 35 cents. */
const usage = { prompt_tokens: 200_000, completion_tokens: 10_000, total_tokens: 210_000 };

/** A stand-in for OpenAI's API, which `ampmesh add openai` finds through `env`. */
export async function startPaidProvider() {
  let callCount = 0;
  const server = createServer(async (request, response) => {
    const send = (value: object) =>
      response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(value));
    if (request.headers.authorization !== 'Bearer key-of-the-stand-in') return response.writeHead(401).end();
    if (request.url === '/v1/models') return send({ data: [{ id: 'gpt-5' }] });
    if (request.url !== '/v1/chat/completions') return response.writeHead(404).end();

    const { model } = (await json(request)) as { model: string };
    if (model !== 'gpt-5') return response.writeHead(404).end('{"error":{"code":"model_not_found"}}');

    const choice = { index: 0, finish_reason: 'stop', message: { role: 'assistant', content: 'Fine.' } };
    callCount++;
    return send({ id: 'chatcmpl-1', object: 'chat.completion', model, choices: [choice], usage });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');

  return {
    env: {
      OPENAI_API_KEY: 'key-of-the-stand-in',
      OPENAI_BASE_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`,
    },
    spentDollars: () => callCount * 0.35,
    stop: () => server[Symbol.asyncDispose](),
  };
}

/** Sends a request to the machine's node, as its agents would. */
export async function callNode(
  machine: ServiceMachine,
  path: string,
  init: RequestInit = {},
): Promise<Response> {
  const running = join(machine.home, '.ampmesh/running');
  const { httpUrl, agentTokenFile } = readdirSync(running)
    .map((name) => JSON.parse(readFileSync(join(running, name), 'utf8')))
    .toSorted((a, b) => b.startedAtMs - a.startedAtMs)[0];
  const authorization = `Bearer ${readFileSync(agentTokenFile, 'utf8').trim()}`;
  return fetch(`${httpUrl}${path}`, { ...init, headers: { authorization, ...init.headers } });
}

export function askModel(machine: ServiceMachine): Promise<Response> {
  const body = JSON.stringify({ model: 'gpt-5', messages: [{ role: 'user', content: 'Hello' }] });
  return callNode(machine, '/v1/chat/completions', {
    method: 'POST',
    body,
    headers: { 'content-type': 'application/json' },
  });
}

/** An agent whose skill of the same name returns the value of a variable. */
export const probeSource = (name: string) => `import { defineAgent, defineSkill } from 'ampmesh';
const probe = defineSkill({ name: '${name}', description: 'Reads a variable', readOnly: true });
export const agent = defineAgent({ name: '${name}', skills: [probe.handle((name) => process.env[name] ?? 'unset')] });`;

/** An agent whose skill of the same name returns all inputs that a key has had. */
export const chatSource = (name: string) => `import { defineAgent, defineSkill } from 'ampmesh';
const chat = defineSkill({ name: '${name}', description: 'Keeps turns', state: { name: '${name}', initial: { turns: [] } } });
const keep = (text, _self, { state }) => (state.turns.push(text), state.turns.join(' '));
export const agent = defineAgent({ name: '${name}', skills: [chat.handle(keep)] });`;

/** Waits until the skill is served, and returns its output. */
export function callSkill(machine: ServiceMachine, skill: string, input: string): Promise<string> {
  async function call(): Promise<string> {
    const response = await callNode(machine, `/skills/${skill}`, { method: 'POST', body: input });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return JSON.parse(text).output;
  }
  return vi.waitFor(call, { timeout: 120_000, interval: 500 });
}

/** Runs a command in a pseudo-terminal, answers each prompt once, and returns what it has shown. */
export async function answerInTerminal(
  machine: ServiceMachine,
  words: readonly string[],
  answers: Record<string, string>,
): Promise<string> {
  const terminal = ['python3', '-c', 'import pty, sys; pty.spawn(sys.argv[1:])'];
  const child = machine.spawnProgram([...terminal, process.execPath, machine.command, ...words]);
  const left = new Map(Object.entries(answers));
  let shown = '';

  for await (const chunk of child.stdout!) {
    shown += chunk;
    for (const [prompt, answer] of left) {
      if (shown.includes(prompt) && left.delete(prompt)) child.stdin!.write(`${answer}\n`);
    }
  }
  expect([...left.keys()], shown).toEqual([]);
  return shown;
}
