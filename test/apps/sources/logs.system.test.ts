/** Logs as real machines have them, through every operation. All data is invented. */
import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, chmodSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openCommandShare } from '../../../apps/sources/kinds/command/command-share.ts';
import { createCommandRunner } from '../../../apps/sources/kinds/command/run-command.ts';
import { openExit } from '../../../apps/sources/serve/open-exit.ts';
import { createMemoryStore } from '../../../client/connection/index.ts';
import { reportMissing } from '../../tiers.ts';
import { writeFiles } from '../documents/owners.ts';
import { askExit, makeFolder, openLocalShare } from './local-share.ts';

const stamp = '2026-03-10T08:14:07.000Z';
const at = Date.parse(stamp);
const window = { since: at - 60_000 };
const pack = (program: string, input: string) => execFileSync(program, ['-c'], { input });
const docker = (log: string) =>
  `${JSON.stringify({ log, stream: 'stdout', time: stamp }).replaceAll('<', '\\u003c')}\n`;
const cri = (log: string) => `${stamp} stdout ${log.endsWith('\n') ? `F ${log}` : `P ${log}\n`}`;

test('every form of a generated log has the lines that rg -z finds, in every operation', async () => {
  const message = fc.tuple(
    fc.integer({ min: 70_000, max: 70_020 }),
    fc.constantFrom('Köln', 'to=<a/b>', '"x"'),
  );
  const messages = (await fc.sample(message, { seed: 1, numRuns: 60 })).map(
    ([id, word]) => `${word} ord-${id} password=Kettle93x\n`,
  );
  const plain = messages.map((message) => `${stamp} ${message}`).join('');
  const colour = (text: string) => text.replaceAll('password=', '\x1b[36mpassword=\x1b[0m');
  const pieces = messages
    .map(colour)
    .flatMap((message, position) => [message.slice(0, position % 35), message.slice(position % 35)]);
  const files = {
    'a.log': plain,
    'a.log.old': `${stamp} started\n${plain}`,
    'b.log.1.gz': pack('gzip', plain),
    'c.log.1.xz': pack('xz', plain),
    'd.log.1.zst': pack('zstd', plain),
    'e.log.1.bz2': pack('bzip2', plain),
    'f.log.1.lz4': pack('lz4', plain),
    'mail.info': colour(plain),
    'log.smbd': plain.replaceAll('\n', '\r\n'),
    'train.o48211': 'a setting\n'.repeat(120) + plain,
    'kubelet.web1.root.log.INFO.20260310-081407.311': plain,
    'slurm-48212.out': ' 10%|#  |\r 90%|###|\n'.repeat(120) + plain,
    'mac.log': plain.replaceAll('\n', '\r'),
    'wide.log': Buffer.from(plain, 'utf16le'),
    'wide-crashed.log': Buffer.from(plain.replace('\n', `\n${'\0'.repeat(500)}`), 'utf16le'),
    'truncated.log': '\0'.repeat(40_000) + plain,
    'crashed.log': plain.replace('\n', `\n${'\0'.repeat(500)}`),
    'postgresql.csv': plain.replaceAll(stamp, '2026-03-10 08:14:07.000 UTC,'),
    'postgresql.json': messages
      .map((msg) => `${JSON.stringify({ time: stamp, msg }).replace('ö', '\\u00f6').replace('/', '\\/')}\n`)
      .join(''),
    'docker-json.log': pieces.map(docker).join(''),
    'pods/shop_web_1/web/0.log': pieces.map(cri).join(''),
  };
  const folder = makeFolder(files);
  const share = openLocalShare(folder, ['logs']);
  const followed = await share.operate({ kind: 'follow', ...window });
  expect(JSON.stringify(followed)).not.toContain('93x');

  for (const word of ['ord-70001', 'Köln', '<a/b>']) {
    const count = Number(execFileSync('rg', ['-zcF', word, join(folder, 'c.log.1.xz')]));
    const expected = Object.keys(files)
      .map((file) => `${file}|${count}`)
      .sort();
    const found = await share.lookUp(word, window);
    const byFile = Map.groupBy(
      followed.records.filter(({ text }) => text.includes(word)),
      ({ file }) => file,
    );
    const sql = `SELECT file, count(*) FROM lines WHERE contains(text, '${word}') AND text NOT LIKE '%93x%' GROUP BY file`;

    expect([...new Set(found.map((record) => `${record.file}|${record.count}`))].sort()).toEqual(expected);
    expect(found.filter((record) => record.at !== at || record.text.includes('93x'))).toEqual([]);
    expect((await share.query(sql, window)).rows!.sort()).toEqual(expected);
    expect([...byFile].map(([file, own]) => `${file}|${own.length}`).sort()).toEqual(expected);
    for (const { file = '', line, text } of new Map(found.map((record) => [record.file, record])).values()) {
      expect((await share.operate({ kind: 'open', file, line, context: 0 })).records, file).toMatchObject([
        { text },
      ]);
    }
  }
});

test("a container's long messages and stack traces stay whole, across chunks and for a follower", async () => {
  const long = [`${'x '.repeat(8_000)}ord-7`, `0003 ${'y '.repeat(3_000)}\n`].map(docker).join('');
  const trace = [
    'ERROR ord-70006\n',
    'java.lang.IllegalStateException: no\n',
    '\tat a.B(B.java:1)\n',
    'Caused by: 10.9.8.7\n',
    'INFO next\n',
  ];
  const folder = makeFolder({
    'a.log': long.repeat(400) + docker('ord-70004\n'),
    'b.log': [...trace, `${'x '.repeat(600)}\n`, 'password=Ket'].map(cri).join(''),
  });
  const share = openLocalShare(folder, ['logs']);

  expect((await share.lookUp('ord-70003'))[0]).toMatchObject({ count: 400 });
  expect((await share.query("SELECT count(*) FROM lines WHERE text LIKE '%x ord-7%'")).rows).toEqual(['400']);
  expect((await share.lookUp('ord-70004'))[0]).toMatchObject({ place: `byte ${400 * long.length}` });
  expect((await share.lookUp('ord-70006'))[0]!.text).toMatch(/ERROR.*10\.9\.8\.7$/s);

  const { cursor } = await share.operate({ kind: 'follow' });
  appendFileSync(join(folder, 'b.log'), cri('tle93x\n'));
  expect((await share.operate({ kind: 'follow', cursor })).records).toMatchObject([
    { text: `${stamp} stdout F password=[credential]` },
  ]);
});

test('an identifier is found inside a name, below whole matches, and in the name of a log', async () => {
  const lines = [
    'invoice_ord-70008.pdf',
    'paid ord-70008',
    'ord-700089',
    '%2Ford-70007',
    'JobId=4821133_7',
    'traceparent=00-5c1d7e92ab3f4c60b8e1d2a4f6970c35-11a2b3c4d5e6f708-01',
  ];
  const share = openLocalShare(
    makeFolder({
      'a.log': lines.map((line) => `${stamp} ${line}\n`).join(''),
      'slurm-4821777.out': `error: no memory\n${'step\n'.repeat(9)}`,
    }),
    [],
  );
  for (const [identifier, numbers] of Object.entries({
    'ord-70008': [2, 1],
    'ord-70007': [4],
    4821133: [5],
    '5c1d7e92ab3f4c60b8e1d2a4f6970c35': [6],
    4821777: [1, 8, 9, 10],
  })) {
    expect((await share.lookUp(identifier)).map(({ line }) => line)).toEqual(numbers);
  }
});

test("times follow a change of format, the owner's zone and format, and a table's titles", async () => {
  const rows = `${stamp};ord-1;open sesame\n${stamp};ord-2;open sesame\n`;
  const files = {
    'switch.log': `${'2026-03-09T02:00:00Z ok\n'.repeat(120)}{"level":50,"time":${at},"msg":"ord-1"}\n`,
    'java.log': 'Mar 10, 2026 4:14:07 AM shop.Main run\nSEVERE: ord-1\n',
    'own.log': '10|03|26 04h14m07 ord-1\n',
    'title.csv': `Orders of March;;\n\ntime;order;password\n${rows}`,
    'sep.csv': `sep=;\ntime;order;password\n${rows}`,
    'two.csv': `time;order;login\nUTC;id;password\n${rows}`,
  };
  const share = openLocalShare(makeFolder(files), [], {
    zone: 'America/New_York',
    timeFormats: ['%d|%m|%y %Hh%Mm%S'],
  });
  const found = await share.lookUp('ord-1', window);
  expect(found.map((record) => [record.file, record.at]).sort()).toEqual(
    Object.keys(files)
      .map((file) => [file, at])
      .sort(),
  );
  expect(JSON.stringify(found)).not.toContain('sesame');
  expect(
    (await share.query(`SELECT count(*) FROM lines WHERE text LIKE '%ord-1%' AND epoch_ms(time) = ${at}`))
      .rows,
  ).toEqual(['3']);
});

test('a link out of the folder needs consent and leads only to a log, and a damaged log is named', async () => {
  const line = `${stamp} ord-1\n`;
  const outside = makeFolder({ '0.log': line, notes: line });
  const folder = makeFolder({ 'cut.log.xz': pack('xz', line).subarray(0, 20) });
  symlinkSync(join(outside, '0.log'), join(folder, 'web.log'));
  symlinkSync(join(outside, 'notes'), join(folder, 'other.log'));

  const without = await openLocalShare(folder, ['logs']).ask({ kind: 'lookup', identifiers: ['ord-1'] });
  expect(without).toMatchObject({
    records: [],
    notices: [expect.stringContaining('--include links'), expect.stringContaining('cut.log.xz')],
  });
  expect(await openLocalShare(folder, ['links']).lookUp('ord-1')).toMatchObject([{ file: 'web.log' }]);
});

test("a command's reply has its masked warning, and the times that it printed", async () => {
  const words = ['sh', '-c', `echo ${stamp} ready; echo Hint: password=Kettle93x sees few messages >&2`];
  const share = openCommandShare(
    { words, run: createCommandRunner('.'), timeoutMs: 60_000 },
    createMemoryStore(),
    () => undefined,
  );
  onTestFinished(share.close);
  const { notices } = await askExit(openExit(share, { cursorKey: Buffer.alloc(32) })).ask({
    kind: 'lookup',
    identifiers: ['ord-1'],
    ...window,
  });
  expect(notices!.join()).toMatch(/warned: Hint: password=\[credential\].*08:14:07/);
});

/** Root may read everything. */
function withoutRoot(run: () => unknown): void {
  const own = process.geteuid!();
  vi.stubEnv('AMPMESH_HOME', makeFolder());
  chmodSync(process.env.AMPMESH_HOME!, 0o755);
  process.seteuid!(own || 65_534);
  try {
    run();
  } finally {
    process.seteuid!(own);
    vi.unstubAllEnvs();
  }
}

test('a log and a folder without read permission are named with the remedy, and are read after chmod', async () => {
  const folder = makeFolder();
  const share = openLocalShare(folder, ['logs']);
  const log = `${'2026-03-09T02:00:00Z ready\n'.repeat(2_000)}${stamp} ERROR ord-1\n`;
  writeFiles(folder, { 'app.log': log, 'db/error.log': log.replace('ready', 'started') });
  chmodSync(folder, 0o755);

  for (const name of ['app.log', 'db']) chmodSync(join(folder, name), 0);
  withoutRoot(share.refresh);
  const { records, notices = [] } = await share.ask({ kind: 'lookup', identifiers: ['ord-1'] });
  expect(records).toEqual([]);
  for (const part of ['app.log', 'db', 'group']) expect(notices.join()).toContain(part);

  for (const name of ['app.log', 'db']) chmodSync(join(folder, name), 0o755);
  share.refresh();
  const changes = await share.ask({ kind: 'changes', ...window });
  expect(changes.records.filter(({ text }) => text.includes('ord-1'))).toHaveLength(2);
  expect(changes.notices).toEqual([]);
});

const hasJournalctl = spawnSync('journalctl', ['--version']).status === 0;
if (!hasJournalctl) reportMissing('logs: journalctl is not installed');

test.runIf(hasJournalctl)(
  'a journal needs consent, and then has the entries and times that journalctl finds',
  async () => {
    // systemd-journal-remote 252 wrote it from three invented entries.
    const journal = execFileSync('xz', ['-dc', join(import.meta.dirname, 'shop.journal.xz')], {
      maxBuffer: 2 ** 24,
    });
    const folder = makeFolder({ 'system.journal': journal });
    expect(
      await openLocalShare(folder, ['logs']).ask({ kind: 'lookup', identifiers: ['ord-70001'] }),
    ).toMatchObject({
      records: [],
      notices: [expect.stringContaining('--include journal')],
    });

    const entries = execFileSync('journalctl', ['-D', folder, '-o', 'json', '-g', 'ord-70001'], {
      encoding: 'utf8',
    });
    const times = entries
      .trim()
      .split('\n')
      .map((entry) => JSON.parse(entry).__REALTIME_TIMESTAMP / 1_000);
    const share = openLocalShare(folder, ['journal']);
    const found = await share.lookUp('ord-70001', window);
    expect(found.map((record) => record.at).sort()).toEqual(times);
    expect(JSON.stringify(found)).toContain('password=[credential]');
    expect(
      (await share.query("SELECT epoch_ms(time) FROM lines WHERE text LIKE '%ord-70001%' ORDER BY 1")).rows,
    ).toEqual(times.map(String));
  },
);

test('an unread log is named first, however many logs have routine notices', async () => {
  const routine = Array.from({ length: 20 }, (_, index) => [
    `app-${index}x.log`,
    '2026-03-10 08:14:07 ready\n',
  ]);
  const folder = makeFolder({
    'web.log.xz': pack('xz', stamp).subarray(0, 20),
    ...Object.fromEntries(routine),
  });
  const { notices } = await openLocalShare(folder, ['logs']).ask({
    kind: 'lookup',
    identifiers: ['ord-1'],
    ...window,
  });
  expect(notices![0]).toContain('web.log.xz');
});
