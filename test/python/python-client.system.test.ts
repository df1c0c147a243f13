/** An agent in another language: the Python guide's script, as it stands there, takes part in a job of a real node. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Agent, connectAgent, createAgentKey, requestTask } from '../../client.ts';
import type { NodeProcess } from '../../node/local/spawn-node.ts';
import type { Did } from '../../protocol/brand.ts';
import { bin as command, spawnNode } from '../harness/command.ts';
import { reportMissing } from '../tiers.ts';

const run = promisify(execFile);
const python = '/usr/bin/python3';
const script = new URL('../../examples/python/agent.py', import.meta.url).pathname;
const readme = new URL('../../docs/reference/python.md', import.meta.url).pathname;
const source = readFileSync(script, 'utf8').trim();
const missing = findMissing();
if (missing !== undefined) reportMissing(`python client: ${missing}`);

function findMissing(): string | undefined {
  if (!existsSync(python)) return `there is no ${python}`;
  try {
    execFileSync(python, ['-c', 'import websockets'], { stdio: 'ignore' });
    return undefined;
  } catch {
    return 'install the package python3-websockets';
  }
}

describe.skipIf(missing !== undefined)('a plain Python client', () => {
  let folder: string;
  let node: NodeProcess;
  let agent: ChildProcess;
  let asker: Agent;

  const startAgent = (token: string) =>
    spawn(python, [script, node.agentUrl, token], { stdio: 'inherit', cwd: folder });

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'ampmesh-python-'));
    node = await spawnNode({ name: 'node', data: folder, mesh: `python-test-${process.pid}` });
    // The path that the node prints.
    agent = startAgent(join(folder, 'agent-token'));
    const nodes = [{ url: node.agentUrl, token: node.agentToken }];
    asker = await connectAgent({ nodes, name: 'asker', key: await createAgentKey() });
  });

  afterAll(async () => {
    agent.kill();
    asker.close();
    await node.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('joins, offers what it can do, is given the task, and answers with the result', async () => {
    const offer = Promise.withResolvers<{ from: string; confidence: number; offer?: unknown }>();
    asker.on('message', (message) => {
      if (message.type === 'capability_match') offer.resolve(message);
    });
    await joined(asker, 'python-counter');
    await asker.broadcast('Who counts the words of my text?');
    const { from, confidence, offer: said } = await offer.promise;
    expect([confidence, said]).toEqual([0.8, 'I count the words']);
    const { content } = await requestTask(asker, from as Did, 'one two three four', { deadlineMs: 10_000 });
    expect(content).toEqual({ words: 4 });
  });

  it('delivers its part to `ampmesh ask`, as the same agent when it was started again', async () => {
    const before = await joined(asker, 'python-counter');
    expect(await askCommand('Count the words of: one two three')).toBe('- words: 7');
    const isOver = new Promise((resolve) => agent.once('exit', resolve));
    agent.kill();
    await isOver;
    // The token as it stands in its file, line feed and all.
    agent = startAgent(`${node.agentToken}\n`);
    expect(await askCommand('Count the words of: one two')).toBe('- words: 6');
    expect(await joined(asker, 'python-counter')).toBe(before);
  });

  it('counts an attached file, also when that is one of many things that are asked for', async () => {
    writeFileSync(join(folder, 'notes.txt'), 'Brakes first,\nthen tyres.\n');
    const query =
      'Write requirements, privacy risks and a test plan for our bike repair booking site, and count the words of my notes';
    expect(await askCommand(query, '--attach', 'notes.txt')).toBe('- words: 4');
  });

  /** What the command prints. */
  async function askCommand(...args: readonly string[]): Promise<string> {
    const env = {
      ...process.env,
      AMPMESH_NODE: node.httpUrl,
      AMPMESH_TOKEN: node.token,
      AMPMESH_HOME: folder,
    };
    const { stdout } = await run(process.execPath, [command, 'ask', ...args], { env, cwd: folder });
    return stdout.trim();
  }
});

describe('the script in the guide', () => {
  it('has at most 20 lines', () => {
    expect(source.split('\n').length).toBeLessThanOrEqual(20);
  });

  const text = existsSync(readme) ? readFileSync(readme, 'utf8') : '';
  const [, shown = ''] = text.split(/<!-{2} \/?python -{2}>/);
  it('is the one that this test runs', () => {
    expect(shown).toContain(source);
  });
});

/** Until the node lists an agent of this name as attached. */
async function joined(agent: Agent, name: string): Promise<Did> {
  for (;;) {
    const { items } = await agent.query('agents');
    const agents = items as { did: Did; name: string; isOnline: boolean }[];
    const found = agents.find((agent) => agent.name === name && agent.isOnline);
    if (found !== undefined) return found.did;
  }
}
