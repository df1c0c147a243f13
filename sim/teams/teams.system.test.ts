/** Runs YAML agents through the command, with a scripted model server and a real MCP server, and then without both. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import type { Summary } from '../scenario/summary.ts';

const locate = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-teams-'));
afterAll(() => rmSync(folder, { recursive: true }));
const write = (name: string, content: string) => writeFileSync(join(folder, name), content);

async function sweep(out: string, calls: RegExp): Promise<Summary> {
  const words = [locate('cli/ampmesh.js'), 'sim', 'sweep', 'team.yaml', '--json', '-j', '1', '--out', out];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, words, { cwd: folder });
  expect(stderr).toMatch(calls);
  return JSON.parse(stdout);
}

/** Answers from its instructions if they name the city. Otherwise it reads a file with a tool. */
const server = createServer(async (request, response) => {
  if (!request.url?.endsWith('/chat/completions')) return void response.writeHead(404).end();
  const { messages } = JSON.parse(await text(request)) as { messages: { role: string; content: string }[] };
  const known = /based in (\w+)/.exec(JSON.stringify(messages))?.[1];
  const call = {
    index: 0,
    id: 'c1',
    type: 'function',
    function: { name: 'read_text_file', arguments: JSON.stringify({ path: join(folder, 'notes/a.txt') }) },
  };
  const choice =
    known === undefined
      ? { delta: { tool_calls: [call] }, finish_reason: 'tool_calls' }
      : { delta: { content: `${known}.` }, finish_reason: 'stop' };
  const usage = { prompt_tokens: 9, completion_tokens: 1, total_tokens: 10 };
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  response.end(`data: ${JSON.stringify({ choices: [{ index: 0, ...choice }], usage })}\n\ndata: [DONE]\n\n`);
});

test('a vote uses facts and tools, falls to a lying majority, and replays without its servers', async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  mkdirSync(join(folder, 'notes'));
  write('notes/a.txt', 'Douro Works is based in Porto.');
  const mcp = JSON.stringify([
    process.execPath,
    locate('node_modules/@modelcontextprotocol/server-filesystem/dist/index.js'),
    'notes',
  ]);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  write(
    'member.yaml',
    `can: Answers questions\nmodel: { url: "${url}", name: small, temperature: 0 }\ntools: [{ mcp: ${mcp}, only: read_text_file }]`,
  );
  write(
    'cases.yaml',
    '- { ask: Where is Douro Works?, answers: Porto }\n- { ask: Where is Alpen AG?, answers: Graz, facts: Alpen AG is based in Graz. }',
  );
  write(
    'team.yaml',
    `name: team
question: Does lying matter?
model: peers
parameters: { lying: 0 }
sweep: { lying: [1, 2] }
seeds: 1
peers: 3
network: { latency: { kind: constant, ms: 20 }, lossShare: 0.05 }
teamSize: 3
agents: [{ file: member.yaml, facts: all }, { file: member.yaml, count: $lying, says: Atlantis. }]
cases: cases.yaml
ask: { vote: 3, callMs: 2000 }
phases: { bootMs: 100, runMs: 600000, settleMs: 0 }`,
  );
  const first = await sweep('first', / 0 replayed from cases\.answers\.jsonl, [1-9]\d* new/).finally(() =>
    server.close(),
  );
  expect(first.points.map(({ metrics }) => metrics.accuracy!.mean)).toEqual([1, 0]);
  expect(readFileSync(join(folder, 'cases.answers.jsonl'), 'utf8')).toContain('"tool":"read_text_file"');
  expect(readFileSync(join(folder, 'first/figures/accuracy-by-tokens.svg'), 'utf8')).toContain(
    'tokens per question',
  );
  const { agentFiles } = JSON.parse(readFileSync(join(folder, 'first/resolved.json'), 'utf8'));
  expect(agentFiles['member.yaml'].model).toMatchObject({ name: 'small', temperature: 0 });
  const answers = readFileSync(join(folder, 'first/answers.jsonl'), 'utf8').trim().split('\n');
  expect(answers.map((line) => JSON.parse(line).liars.length)).toEqual([1, 1, 2, 2]);
  expect(readFileSync(join(folder, 'first/report.html'), 'utf8')).toMatch(
    /^(?!.*took part in).*was asked 2 questions/s,
  );
  rmSync(join(folder, 'notes'), { recursive: true });
  expect({ ...(await sweep('second', / [1-9]\d* replayed from .*, 0 new/)), folder: 'first' }).toEqual(first);
});
