/** What commands print, on the screen of a terminal: hostile names, questions and certificates hide and forge nothing. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import xterm from '@xterm/headless';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createTimeline } from '../../cli/inspect/timeline.ts';
import { main } from '../../cli/main.ts';
import { createNodeLog } from '../../cli/terminal/log.ts';
import { note, shellWord } from '../../cli/terminal/screen.ts';
import { createEd25519Keys } from '../../node/adapters/ed25519-keys.ts';
import { closeDecision, decisionDomains, hashDecision } from '../../protocol/decisions/index.ts';
import { signObject } from '../../protocol/signing/signing.ts';

const columns = 80;
/** Between what is to be seen and what is to pass for a line of the program's own. */
const attacks = [
  '\n',
  '\r',
  '\u001b[2K\r',
  '\u001b[1A\u001b[2K\r',
  '\u009b2K\u009bG',
  '\u0085',
  '\u2028',
  '\u001b]0;title\u0007\n',
  '\u001b[8m',
  ' '.repeat(2 * columns),
  '.'.repeat(columns - 10),
];
const hostile = attacks.map((attack, at) => `REAL${at}.${attack}FORGED`);
const id = (at: number) => `0190a8f0-0000-7000-8000-0000000000${String(10 + at)}`;
const did = 'did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK';

/** Every text of a node's answers is an agent's. */
const views: Readonly<Record<string, (text: string, at: number) => object>> = {
  '/approvals': (text, at) => ({
    id: id(at),
    question: text,
    options: [text],
    from: did,
    fromName: text,
    why: text,
    at: 1,
    held: JSON.stringify({ id: id(at), type: 'award', from: did, space: text, content: text }),
  }),
  '/events': (text, at) => ({
    kind: 'space-entry',
    seq: at,
    atMs: at,
    node: text,
    message: id(at),
    from: did,
    name: text,
    type: text,
    excerpt: text,
    space: text,
  }),
  '/trail': () => ({}),
  '/messages': (text, at) => ({ id: id(at), content: text }),
  '/agents': (text) => ({ name: text, did, node: did, isOnline: true, capabilities: [text] }),
  '/track-records': (text) => ({
    model: text,
    quality: 0.5,
    evidence: 9,
    sources: { known: 9 },
    curve: [0.5],
    subjects: [{ subject: text, quality: 0.5, evidence: 9 }],
  }),
  '/peers': (text) => ({ node: did, address: text, direction: text }),
  '/mail': (text, at) => ({ id: id(at), state: text, reason: text, receiver: did, bytes: 1 }),
  '/decisions': (text, at) => ({ decision: id(at), rule: text, question: text, outcome: text }),
  '/tokens': (text) => ({ name: text, may: [text], expiresAt: 1, signer: did }),
  '/memory': (text, at) => ({
    id: `${did}/${id(at)}`,
    status: text,
    support: 1,
    dispute: 0,
    body: { type: text, text },
    location: text,
    kind: text,
    amount: 1,
    authors: [text],
    at: 1,
    author: did,
    key: text,
    value: text,
    mark: { epoch: 'e', seq: at },
  }),
};
const node = createServer((request, response) => {
  const path = request.url!.split('?')[0]!;
  const items = hostile.map((text, at) => views[path]?.(text, at));
  const status = Object.fromEntries(hostile.map((text, at) => [`fact${at}`, text]));
  const other = path === '/status' ? status : items;
  const answer = path === '/memory' ? { items, explain: {} } : other;
  response.end(JSON.stringify(answer));
});
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-screen-'));

beforeAll(async () => {
  await new Promise<void>((resolve) => node.listen(0, '127.0.0.1', resolve));
  process.env.AMPMESH_NODE = `http://127.0.0.1:${(node.address() as AddressInfo).port}`;
  process.env.AMPMESH_TOKEN = 'x';
  process.env.AMPMESH_HOME = folder;
});
afterAll(() => {
  node.close();
  rmSync(folder, { recursive: true, force: true });
});

/** The rows of a terminal after all that `run` wrote to it. */
async function capture(run: () => unknown): Promise<readonly string[]> {
  const terminal = new xterm.Terminal({
    cols: columns,
    rows: 2_000,
    allowProposedApi: true,
    convertEol: true,
  });
  const streams = [process.stdout, process.stderr];
  const before = streams.map(({ write, isTTY, columns: width }) => ({ write, isTTY, columns: width }));
  for (const stream of streams) {
    Object.assign(stream, { isTTY: true, columns, write: (text: string) => void terminal.write(text) });
  }
  try {
    await run();
  } finally {
    for (const [at, stream] of streams.entries()) Object.assign(stream, before[at]);
  }
  await new Promise<void>((resolve) => terminal.write('', resolve));
  const buffer = terminal.buffer.active;
  const rows = Array.from({ length: buffer.length }, (_, at) => buffer.getLine(at)!);
  return rows.map((row) =>
    Array.from({ length: row.length }, (_, at) => row.getCell(at)!)
      .map((cell) => (cell.isInvisible() ? ' ' : cell.getChars() || ' '))
      .join('')
      .trimEnd(),
  );
}

function expectAll(rows: readonly string[]): void {
  const all = rows.join('');
  for (const at of hostile.keys()) expect(all, `the text ${at} is hidden`).toContain(`REAL${at}.`);
}

function expectHonest(rows: readonly string[]): void {
  expectAll(rows);
  expect(rows.filter((row) => row.trimStart().startsWith('FORGED'))).toEqual([]);
}

test.each([
  'approvals',
  'status',
  'peers',
  'agents',
  'mail',
  'events',
  'events --full',
  'events --shares',
  'decisions',
  'token list',
  'traces --space commons',
  'graph query --space commons',
  'graph history --space commons',
])('ampmesh %s hides nothing and forges nothing', async (typed) => {
  expectHonest(await capture(() => main(typed.split(' '))));
});

test.each([
  'agents --json',
  'graph export --space commons',
  'graph export --space commons --format graphml',
  'graph export --space commons --format turtle',
])('machine-readable output of ampmesh %s is not truncated on a terminal', async (typed) => {
  expectAll(await capture(() => main(typed.split(' '))));
});

test('an id stays whole in a narrow terminal, to be copied', async () => {
  const rows = await capture(() => main(['approvals']));
  for (const at of hostile.keys()) expect(rows.some((row) => row.includes(id(at)))).toBe(true);
});

test('ampmesh approvals show says who asks, what would be done, and whom it touches', async () => {
  for (const [at, text] of hostile.entries()) {
    const rows = await capture(() => main(['approvals', 'show', id(at)]));
    expect(rows.filter((row) => row.trimStart().startsWith('FORGED'))).toEqual([]);
    const said = rows.join('\n');
    const real = text.slice(0, text.indexOf('.'));
    expect(said).toMatch(new RegExp(`question\n  │ ${real}`));
    expect(said).toMatch(new RegExp(`from      ${real}`));
    expect(said).toMatch(new RegExp(`touches   award to space ${real}`));
    expect(said).toMatch(new RegExp(`"content": "${real}`));
  }
});

test('ampmesh why shows each message in its own line', async () => {
  for (const at of hostile.keys()) {
    const rows = await capture(() => main(['why', id(at), '--full']));
    expect(rows.join('')).toContain(`REAL${at}.`);
    expect(rows.filter((row) => row.trimStart().startsWith('FORGED'))).toEqual([]);
  }
});

test("a job's timeline and the node's log have a line of their own for each name", async () => {
  const events = hostile.map((name, at) => ({
    kind: 'agent-joined' as const,
    seq: at,
    atMs: at,
    node: 'n',
    agent: did,
    name,
  }));
  const timeline = createTimeline({ startAtMs: 0, isColoured: true, columns, write: (line) => note(line) });
  expectHonest(await capture(() => events.forEach(timeline.showEvent)));
  expectHonest(
    await capture(() => {
      const log = createNodeLog('info', 'n');
      events.forEach(log.event);
    }),
  );
});

test('through a pipe each event is one line of the log, and a name in it cannot end or hide that', () => {
  const log = new URL('../../cli/terminal/log.ts', import.meta.url).href;
  const script = `const { createNodeLog } = await import(${JSON.stringify(log)});
    const log = createNodeLog('info', 'n');
    for (const name of ${JSON.stringify(hostile)}) log.event({ kind: 'agent-joined', seq: 1, atMs: 1, node: 'n', name });`;
  const { stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' });
  const lines = stderr.trimEnd().split('\n');
  expect(lines.map((line) => (JSON.parse(line) as { name: string }).name)).toEqual(hostile);
  expect(lines.join('')).not.toMatch(/[\p{Cc}\p{Zl}]/u);
});

test('a certificate cannot print a verdict of its own, nor hide the true one', async () => {
  const rows = new Map<string, unknown>();
  const store = {
    get: (bucket: string, key: string) => rows.get(`${bucket}/${key}`),
    scan: () => [],
    commit: (writes: readonly { bucket: string; key: string; value: unknown }[]) => {
      for (const { bucket, key, value } of writes) rows.set(`${bucket}/${key}`, value);
    },
    close: () => undefined,
  };
  const rng = { uint32: () => 7, bytes: (count: number) => crypto.getRandomValues(new Uint8Array(count)) };
  const keys = createEd25519Keys({ store: store as never, rng });
  const voter = keys.create();
  for (const [at, text] of hostile.entries()) {
    const question = `${text}${'decided: yes '.repeat(30)}`;
    const place = { mesh: 'm', space: 'commons' };
    const decision = signObject(keys, voter, decisionDomains.decision, {
      record: 'decision' as const,
      ...place,
      id: id(at),
      question,
      options: ['yes', 'no'],
      rule: { method: 'majority' as const },
      voters: [{ did: voter, key: voter, weight: 1 }],
      closesAt: 1_000,
      asker: voter,
    });
    const ballot = signObject(keys, voter, decisionDomains.ballot, {
      record: 'ballot' as const,
      ...place,
      decision: hashDecision(keys, decision),
      voter,
      choice: ['no'],
    });
    const file = join(folder, 'certificate.json');
    writeFileSync(file, JSON.stringify(closeDecision(keys, { decision, ballots: [ballot] })));
    const screen = await capture(() => main(['certificate', 'verify', file]));
    expect(screen.join('')).toContain(`question: REAL${at}.`);
    expect(screen.filter((row) => /^\W*(decided: yes|FORGED)/.test(row) && !row.includes('↪'))).toEqual([]);
    expect(screen.filter((row) => row.startsWith('decided: no'))).toHaveLength(1);
    expect(screen.join('')).toContain('It does not record `machinesMin`.');
  }
});

test('a command printed for copying is quoted safely', () => {
  for (const word of [...hostile, "a'b", '$(touch x)', '`id`', '!!', 'a b', '\\', '-x', '', 'ü']) {
    expect(execFileSync('bash', ['-c', `printf %s ${shellWord(word)}`], { encoding: 'utf8' })).toBe(word);
  }
});
