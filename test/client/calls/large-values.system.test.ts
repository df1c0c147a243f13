/** Inputs, outputs and items above 192 KiB on real nodes: they arrive, and nothing of them stays. */
import { spawn } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../client.ts';
import { LineSpeed } from '../../../node/runtime/messaging/line-speed.ts';
import { untilAble } from '../../harness/integration-mesh.ts';
import { nodesAsProcesses, nodesInProcess, until } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { openSharedVenv } from '../../python/venv.ts';

interface Node {
  readonly agentUrl: string;
  readonly httpUrl: string;
  readonly token: string;
}

const twiceIn = (language: string) =>
  defineSkill({ name: `twice_${language}`, description: 'Repeats its input twice' });
const pagesIn = (language: string) =>
  defineSkill({ name: `pages_${language}`, description: 'Streams three large pages', stream: true });
const pagesOf = (text: string) => [0, 1, 2].map((at) => `${text}${at}`.repeat(150_000));
const worker = defineAgent({
  name: 'typescript',
  skills: [twiceIn('typescript').handle((text) => text.repeat(2)), pagesIn('typescript').handle(pagesOf)],
});
const user = defineAgent({ name: 'user' });
const languages = ['typescript', 'python'];

async function start(definition: typeof worker, { agentUrl: url, token }: Node): Promise<RunningAgent> {
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  return (await startAgents([definition], { connect, onWarning: () => undefined }))[0]!;
}

async function readUnreadBytes({ httpUrl, token }: Node): Promise<number> {
  const response = await fetch(`${httpUrl}/doctor`, { headers: { authorization: `Bearer ${token}` } });
  return (await response.json()).valueBytes.unread;
}

/** Some inputs are equal, and so share one transfer. */
async function callAtOnce(caller: RunningAgent, language: string): Promise<void> {
  const texts = Array.from({ length: 8 }, (_, at) => String(at % 3).repeat(300_000));
  const outputs = await Promise.all(texts.map((text) => caller.call(twiceIn(language), text)));
  expect(outputs.every((output, at) => output === texts[at]!.repeat(2))).toBe(true);
}

/** No text is too large for a message, and neither is its reply. */
async function callInBurst(caller: RunningAgent, language: string): Promise<void> {
  const texts = Array.from({ length: 40 }, (_, at) => `${language} ${at}`.padEnd(50_000));
  const outputs = await Promise.all(texts.map((text) => caller.call(twiceIn(language), text)));
  expect(outputs.every((output, at) => output === texts[at]!.repeat(2))).toBe(true);
}

/** The nodes of this process give that verdict on their lines until the test ends. */
function slowLinesDown(): void {
  const isSlow = vi.spyOn(LineSpeed.prototype, 'isSlow', 'get').mockReturnValue(true);
  onTestFinished(() => isSlow.mockRestore());
}

describe('two nodes whose file stores hold no such value', () => {
  const mesh = nodesInProcess({ blobStoreBytesMax: 100_000 });
  const stops: (() => unknown)[] = [];
  let caller: RunningAgent;

  beforeAll(async () => {
    const [{ python }] = await Promise.all([openSharedVenv(), mesh.startSome(2)]);
    const [near, far] = mesh.nodes;
    const env = { AMPMESH_NODE: far!.httpUrl, AMPMESH_TOKEN: far!.token, AMPMESH_HOME: mesh.folder };
    const child = spawn(python, [join(import.meta.dirname, 'large_values.py')], {
      env: { ...process.env, ...env },
    });
    const serving = await start(worker, far!);
    caller = await start(user, near!);
    stops.push(() => child.kill('SIGKILL'), serving.stop, caller.stop);
    for (const language of languages) await untilAble(caller.agent, language);
  });

  afterAll(async () => {
    for (const stop of stops) await stop();
    await mesh.stop();
  });

  async function expectNothingLeft(): Promise<void> {
    for (const node of mesh.nodes) await until(async () => (await readUnreadBytes(node)) === 0);
    expect(globSync('n*/{blobs,values}/*', { cwd: mesh.folder })).toEqual([]);
  }

  /** It runs first, because calls that have just ended earn their agents more room. */
  test('on a slow line, a single long call travels in messages, and most of a burst as values', async () => {
    slowLinesDown();
    let valueCount = 0;
    mesh.nodes[1]!.peer.events.watch(({ kind }) => void (kind === 'blob-fetched' && valueCount++));
    await caller.call(twiceIn('typescript'), 'a'.repeat(90_000));
    expect(valueCount).toBe(0);

    await callInBurst(caller, 'python');
    expect(valueCount).toBeGreaterThan(20);
    await expectNothingLeft();
  });

  test('on a quick line, most of a burst travels in messages', async () => {
    let valueCount = 0;
    mesh.nodes[1]!.peer.events.watch(({ kind }) => void (kind === 'blob-fetched' && valueCount++));
    // Its report replaces the verdict of the previous test.
    await caller.call(twiceIn('typescript'), 'a'.repeat(20_000));

    await callInBurst(caller, 'python');
    expect(valueCount).toBeLessThan(10);
  });

  test.each(languages)('a worker in %s gets inputs, and returns outputs and items', async (language) => {
    await callAtOnce(caller, language);
    expect(
      String(await Array.fromAsync(caller.stream(pagesIn(language), 'a'))) === String(pagesOf('a')),
    ).toBe(true);
    await expectNothingLeft();
  });

  test('a burst of calls to and from Python starts in its order on a slow line', async () => {
    slowLinesDown();
    const appendIn = (language: string) =>
      defineSkill({ name: `append_${language}`, description: 'Appends a page, and returns its position' });
    const positions = Array.from({ length: 60 }, (_, at) => String(at));
    const [first, ...rest] = positions.map((at) => () => caller.call(appendIn('python'), at.padEnd(50_000)));
    expect([await first!(), ...(await Promise.all(rest.map((call) => call())))]).toEqual(positions);

    let count = 0;
    const append = appendIn('typescript').handle(() => String(count++), { concurrency: 1 });
    stops.push((await start(defineAgent({ name: 'log', skills: [append] }), mesh.nodes[0]!)).stop);
    const sendPages = defineSkill({ name: 'send_pages', description: 'Calls' });
    expect(await caller.call(sendPages, '60')).toBe(positions.join());
  });

  test('a caller in Python sends inputs, and gets outputs', async () => {
    expect(await caller.call(defineSkill({ name: 'send', description: 'Calls' }), '8')).toBe('equal');
    await expectNothingLeft();
  });

  test('a worker uploads its unread items again after its node has restarted', async () => {
    const readers = languages.map((language) =>
      caller.stream(pagesIn(language), language[0]!)[Symbol.asyncIterator](),
    );
    const pages = await Promise.all(readers.map(async (reader) => [(await reader.next()).value]));
    const far = mesh.nodes[1]!;
    await until(async () => (await readUnreadBytes(far)) > 600_000);

    await far.stop();
    await mesh.restart(1, { port: Number(new URL(far.httpUrl).port) });
    for (const [at, reader] of readers.entries()) {
      for (let item = await reader.next(); !item.done; item = await reader.next()) {
        pages[at]!.push(item.value);
      }
      expect(String(pages[at]) === String(pagesOf(languages[at]![0]!))).toBe(true);
    }
  });
});

test('large values pass in both directions between this release and a node of 0.13.0', async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const nodes = [
    await mesh.start({ command: unpackRelease('0.13.0', join(mesh.folder, 'release')) }),
    await mesh.start(),
  ];

  for (const [near, far] of [nodes, nodes.toReversed()]) {
    const listFiles = () => globSync('n0/blobs/*', { cwd: mesh.folder });
    const before = listFiles();
    const caller = await start(user, near!);
    const serving = await start(worker, far!);
    await until(async () => (await caller.agent.listAgents([serving.did]))[0]?.capabilities.length === 2);
    await callInBurst(caller, 'typescript');
    expect(listFiles()).toEqual(before);
    await callAtOnce(caller, 'typescript');
    await Promise.all([caller.stop(), serving.stop()]);
  }
  expect(globSync('n1/{blobs,values}/*', { cwd: mesh.folder })).toEqual([]);
});
