/** The commands about memory, against a real node and then against its files. */

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { main } from '../../../cli/main.ts';
import { type Agent, ask, composeAnswer, openMemory } from '../../../client.ts';
import { commandFlags } from '../../../node/local/spawn-node.ts';
import { bin as command } from '../../harness/command.ts';
import { type NodesAsProcesses, nodesAsProcesses, nodesInProcess } from '../../harness/nodes.ts';

interface Ended {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** In a process of its own, as people run it. */
function runAlone(...args: string[]): Promise<Ended> {
  return new Promise((resolve) => {
    execFile(process.execPath, [...commandFlags(), command, ...args], (error, out, err) => {
      resolve({ code: error === null ? 0 : Number(error.code), out, err });
    });
  });
}

/** The same command in this process: starting one takes a second. */
async function run(...args: string[]): Promise<Ended> {
  const said = { out: '', err: '' };
  const spies = (['out', 'err'] as const).map((to) =>
    vi.spyOn(process[`std${to}`], 'write').mockImplementation((text) => {
      said[to] += String(text);
      return true;
    }),
  );
  try {
    await main(args);
    return { code: Number(process.exitCode ?? 0), ...said };
  } finally {
    process.exitCode = undefined;
    for (const spy of spies) spy.mockRestore();
  }
}

let mesh: NodesAsProcesses;
let ann: Agent;
const claims: string[] = [];

beforeAll(async () => {
  mesh = await nodesAsProcesses().startSome(1);
  ann = await mesh.attach(0, 'ann');
  const memory = openMemory(ann, 'commons');
  claims.push(await memory.claim({ type: 'question', text: 'Is "a < b" & why?' }));
  claims.push(await memory.claim({ type: 'solution', text: 'Line one\nline two' }));
  await memory.relate('answers', claims[1]!, claims[0]!);
  await memory.deposit({ location: 'tasks/1', kind: 'done', amount: 3, halfLifeMs: 3_600_000 });
});
afterAll(() => mesh.stop());

const atNode = () => [
  '--space',
  'commons',
  '--node',
  mesh.nodes[0]!.httpUrl,
  '--token',
  mesh.nodes[0]!.token,
];

describe('the knowledge graph on the command line', () => {
  test('query, show, history and traces tell what the agents wrote', async () => {
    const found = await run('graph', 'query', '--status', 'closed', ...atNode(), '--json');
    expect(JSON.parse(found.out).items).toMatchObject([{ id: claims[0], status: 'closed' }]);
    const shown = await run('graph', 'show', claims[1]!, ...atNode(), '--json');
    expect(JSON.parse(shown.out)).toMatchObject({ id: claims[1], author: ann.did, provenance: { seq: 1 } });
    const history = await run('graph', 'history', claims[0]!, ...atNode(), '--json');
    expect(JSON.parse(history.out).map((edit: { key: string }) => edit.key.slice(0, 2))).toEqual([
      'e/',
      'r/',
    ]);
    const known = await run('graph', 'known', 'Line one, line two', ...atNode(), '--min', '0.5', '--json');
    expect(JSON.parse(known.out).items[0]).toMatchObject({ id: claims[1] });
    const unknown = await run('graph', 'known', 'How do bananas ripen', ...atNode(), '--json');
    expect([unknown.code, JSON.parse(unknown.out).items]).toEqual([1, []]);
    expect((await run('graph', 'query', '--status', 'facts', ...atNode())).err).toContain('not a status');
    expect((await run('graph', 'open', ...atNode())).out.trim()).toBe('none');
    const traces = await run('traces', 'tasks/', ...atNode(), '--json');
    expect(JSON.parse(traces.out)).toMatchObject([{ location: 'tasks/1', kind: 'done', authors: [ann.did] }]);
    expect((await run('graph', 'show', 'nobody/1', ...atNode())).err).toContain('AMP-1706');
  });

  test('an export holds entities and relations, with what XML and Turtle would misread escaped', async () => {
    const json = JSON.parse((await run('graph', 'export', ...atNode())).out);
    expect(json.entities).toHaveLength(2);
    expect(json.relations).toMatchObject([{ kind: 'answers', from: claims[1], to: claims[0] }]);
    const graphml = (await run('graph', 'export', '--format', 'graphml', ...atNode())).out;
    expect(graphml).toContain('Is &quot;a &lt; b&quot; &amp; why?');
    expect(graphml.match(/<edge /g)).toHaveLength(1);
    const turtle = (await run('graph', 'export', '--format', 'turtle', ...atNode())).out;
    expect(turtle).toContain('amp:text "Line one\\nline two"');
    expect(turtle).toContain(`<urn:ampmesh:entity:${encodeURIComponent(claims[1]!)}> amp:answers`);
  });

  test('a question finds the claim that has its serial number, without any other source', async () => {
    const other = await nodesInProcess().startSome(1);
    onTestFinished(() => other.stop());
    const asker = await other.attach(0, 'asker');
    for (const text of ['ZT-90417 runs a faulty firmware.', 'ZT-90471 has no paper.']) {
      await openMemory(asker, 'commons').claim({ type: 'fact', text });
    }

    const { text } = composeAnswer(
      await ask(asker, { query: 'What is wrong with ZT-90417?', firstOfferMs: 200 }),
    );
    expect(text).toMatch(/^(?!.*no paper).*faulty firmware.*knowledge graph: hypothesis/s);
  });

  test('a stopped node verifies and replays from its files; one changed byte is found', async () => {
    await mesh.nodes[0]!.stop();
    const data = join(mesh.folder, 'n0');
    const verified = await run('log', 'verify', '--data', data, '--json');
    expect(JSON.parse(verified.out)).toMatchObject({
      ok: true,
      spaces: [{ space: 'commons', frames: 4, chains: 1, problems: [] }],
    });
    const replayed = await run('log', 'replay', '--data', data, '--json');
    expect(JSON.parse(replayed.out)).toMatchObject({ ok: true, spaces: [{ frames: 4 }] });
    const database = new DatabaseSync(join(data, 'node.sqlite'));
    const row = database
      .prepare("SELECT key, value FROM kv WHERE bucket = 'frame' ORDER BY key LIMIT 1 OFFSET 1")
      .get()!;
    const bytes = new Uint8Array(row.value as Uint8Array);
    bytes[Math.floor(bytes.length / 2)]! ^= 1;
    database
      .prepare("UPDATE kv SET value = ? WHERE bucket = 'frame' AND key = ?")
      .run(bytes, row.key as string);
    database.close();
    const rotten = await runAlone('log', 'verify', '--data', data, '--json');
    expect(rotten.code).toBe(1);
    const { problems } = JSON.parse(rotten.out).spaces[0];
    expect(problems[0]).toContain(row.key);
    expect(problems[1]).toContain('is out of sequence');
  });
});

test('the commands of docs/memory.md work', async () => {
  const own = nodesInProcess();
  onTestFinished(() => own.stop());
  const { httpUrl, token } = await own.start();

  const blocks = [...readFileSync('docs/memory.md', 'utf8').matchAll(/```sh\n([^`]+)\n```/g)];
  const lines = blocks.slice(0, 2).flatMap(([, block]) => block!.split('\n'));
  const files = new Map<string | undefined, string>();
  const printed: string[] = [];
  for (const line of lines) {
    const [typed, file] = line.replace(/ +#.*/, '').split(' > ');
    const words = typed!.replaceAll(/\$\(cat (\S+)\)/g, (_, name) => files.get(name)!).match(/"[^"]*"|\S+/g)!;
    const ended = await run(
      ...words.slice(1).map((word) => word.replaceAll('"', '')),
      '--node',
      httpUrl,
      '--token',
      token,
    );

    expect(ended.code, ended.err).toBe(0);
    files.set(file, ended.out.trim());
    printed.push(ended.out);
  }

  expect(printed[2]).toMatch(/db\W+state\W+"down"\W+hypothesis\W+person\W+20\d\d-/);
  expect(printed[3]).toMatch(/"down".*duty\W+person\W+"Ida"/s);
  expect(printed.join('')).toMatch(/score.*U-10012.*Ida.*looks-after.*none\nerased did:/s);
});

test("a query lists a fact's current value before its retracted ones", async () => {
  const own = await nodesInProcess().startSome(1);
  onTestFinished(() => own.stop());
  const memory = openMemory(await own.attach(0, 'meter'), 'commons');
  for (const id of ['a', 'b', 'c']) {
    await memory.retract(await memory.claim({ id, type: 'fact', text: 'valve' }));
  }
  await memory.claim({ id: 'd', type: 'fact', text: 'The valve is shut now' });

  const { httpUrl, token } = own.nodes[0]!;
  for (const words of [[], ['valve']]) {
    const { out } = await run(
      'graph',
      'query',
      ...words,
      '--limit',
      '2',
      '--node',
      httpUrl,
      '--token',
      token,
    );
    expect(out.match(/shut now|retracted/g)).toEqual(['shut now', 'retracted']);
  }
});

test('`graph set` stores JSON as JSON, and `graph get` names both sides', async () => {
  const own = await nodesInProcess().startSome(1);
  onTestFinished(() => own.stop());
  const { httpUrl, token } = own.nodes[0]!;
  const graph = (...words: string[]) => run('graph', ...words, '--node', httpUrl, '--token', token);

  const values = {
    '5': 5,
    '1.10': '1.10',
    '"5"': '5',
    '{"a":[null]}': { a: [null] },
    'two words': 'two words',
  };
  for (const [typed, value] of Object.entries(values)) {
    const { id } = JSON.parse((await graph('set', 'db', 'port', typed, '--json')).out);
    expect(JSON.parse((await graph('get', 'db', 'port', '--json')).out)).toMatchObject({
      value,
      claim: { id },
    });
  }

  const rival = { type: 'fact', text: 'Port', subject: 'db', predicate: 'port', value: '\u001b[2J' } as const;
  await openMemory(await own.attach(0, 'rival'), 'commons').claim(rival);
  const { out } = await graph('get', 'db');
  expect(out).toMatch(/contested\W+rival\W+person.*"two words"/);
  expect(out).not.toContain('\u001b[2J');

  expect(await graph('get', 'cache', 'port', '--json')).toMatchObject({ code: 1, out: 'null\n' });
  expect((await graph('set', 'db', 'port', '{a: 1}')).err).toContain('AMP-1502');
});
