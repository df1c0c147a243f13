import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import fs, { mkdtempSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openSqliteStore } from '../../../node/adapters/index.ts';
import type { Store } from '../../../protocol/ports.ts';
import { createSharedRows, createSimDisk, createSimRng, SimCrash } from '../../../sim/shell/index.ts';
import { isLong } from '../../tiers.ts';
import { describeStoreContract } from './store-contract.ts';

/** Kill cycles; each starts a process.  */
const killCount = isLong ? 1_000 : 30;

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ampmesh-store-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

let nextFile = 0;
describeStoreContract('SQLite', () => {
  const file = join(folder, `contract-${nextFile++}.sqlite`);
  let store: Store | undefined;
  return {
    open() {
      const opened = openSqliteStore({ file });
      store = opened;
      return opened;
    },
    // A process cannot be killed from within; what is closed without a word is as near as it gets here.
    crash: () => store?.close(),
    dispose: () => store?.close(),
  };
});

describeStoreContract('sim', () => {
  const disk = createSimDisk();
  return { open: () => disk.open(), crash: () => disk.crash(createSimRng(1)), dispose: () => undefined };
});

describeStoreContract('sim, rows kept in the shared form', () => {
  const disk = createSimDisk({ form: createSharedRows() });
  return { open: () => disk.open(), crash: () => disk.crash(createSimRng(1)), dispose: () => undefined };
});

describe('SqliteStore', () => {
  it(`loses nothing that was acknowledged in ${killCount} kills, and tears no commit`, async () => {
    const file = join(folder, 'killed.sqlite');
    const rng = createSimRng('kills');
    let acknowledged = -1;
    for (let cycle = 0; cycle < killCount; cycle++) {
      acknowledged = await writeUntilKilled(file, acknowledged + 1, 1 + rng.below(40));
      const store = openSqliteStore({ file });
      const left = store.scan('left', '', '', 1e9);
      expect(store.scan('right', '', '', 1e9)).toEqual(left);
      const expected = Array.from({ length: left.length }, (_, number) => String(number).padStart(8, '0'));
      expect(left.map((row) => row.key)).toEqual(expected);
      // One commit may be on disk whose acknowledgement died with the process.
      expect(left.length - 1).toBeGreaterThanOrEqual(acknowledged);
      acknowledged = left.length - 1;
      store.close();
    }
  }, 600_000);

  it('names the process that holds the file', async () => {
    const file = join(folder, 'held.sqlite');
    const { child, lines } = startWriter(file, 0);
    await lines.next();
    expect(() => openSqliteStore({ file })).toThrow(
      expect.objectContaining({ code: 'AMP-1302', facts: { file, pid: child.pid } }),
    );
    await kill(child);
    openSqliteStore({ file }).close();
  });

  it('keeps its lock when this process tries to open the file a second time', () => {
    const file = join(folder, 'twice.sqlite');
    const store = openSqliteStore({ file });
    expect(() => openSqliteStore({ file })).toThrow(expect.objectContaining({ code: 'AMP-1302' }));
    const script = `new (require('node:sqlite').DatabaseSync)(process.argv[1]).exec('SELECT * FROM kv')`;
    expect(String(spawnSync(process.execPath, ['-e', script, file]).stderr)).toContain('database is locked');
    store.close();
  });

  it('opens on Windows, where a folder cannot be synced', () => {
    const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
    const fsync = vi.spyOn(fs, 'fsyncSync').mockImplementation(() => {
      throw Object.assign(new Error('EPERM: operation not permitted, fsync'), { code: 'EPERM' });
    });
    syncBuiltinESMExports();
    onTestFinished(() => {
      for (const spy of [platform, fsync]) spy.mockRestore();
      syncBuiltinESMExports();
    });
    expect(() => openSqliteStore({ file: join(folder, 'windows.sqlite') }).close()).not.toThrow();
  });

  it('asks macOS to flush the cache of the drive', () => {
    const exec = vi.spyOn(DatabaseSync.prototype, 'exec');
    onTestFinished(() => exec.mockRestore());
    const store = openSqliteStore({ file: join(folder, 'mac.sqlite') });
    const database = exec.mock.contexts[0] as DatabaseSync;
    expect(database.prepare('PRAGMA fullfsync').get()?.fullfsync).toBe(1);
    store.close();
  });

  it('refuses every commit after the first that the disk refused, and keeps what was acknowledged', async () => {
    const file = join(folder, 'full.sqlite');
    // 200 blocks of 1,024 bytes: the write-ahead log hits the limit after some commits.
    const { child, lines } = startWriter(file, 0, 'ulimit -f 200;');
    let acknowledged = -1;
    let refusal = '';
    for await (const line of lines) {
      if (line.startsWith('refused')) refusal = line;
      else acknowledged = Number(line);
    }
    expect(refusal).toBe('refused AMP-1301');
    expect(acknowledged).toBeGreaterThan(5);
    await kill(child);
    const store = openSqliteStore({ file });
    expect(store.scan('left', '', '', 1e9).length).toBe(acknowledged + 1);
    store.close();
  });

  it('keeps the file and its log from other users', () => {
    const file = join(folder, 'deep', 'er', 'node.sqlite');
    const store = openSqliteStore({ file });
    store.commit([{ bucket: 'b', key: 'k', value: 'v' }]);
    for (const name of [file, `${file}-wal`]) expect(statSync(name).mode & 0o777).toBe(0o600);
    store.close();
  });

  it('checks a large file only if it has changed since it was closed', () => {
    const file = join(folder, 'large.sqlite');
    const store = openSqliteStore({ file });
    store.commit([{ bucket: 'b', key: 'k', value: new Uint8Array(17 * 2 ** 20) }]);
    const passing = vi.fn();
    const failing = () => expect.unreachable('refused');
    store.checkOnce('passing', passing);
    expect(() => store.checkOnce('failing', failing)).toThrow('refused');
    store.close();
    const prepare = vi.spyOn(DatabaseSync.prototype, 'prepare');
    onTestFinished(() => prepare.mockRestore());
    const reopened = openSqliteStore({ file });
    expect(prepare).not.toHaveBeenCalledWith(expect.stringContaining('quick_check'));
    reopened.checkOnce('passing', passing);
    expect(passing).toHaveBeenCalledOnce();
    expect(() => reopened.checkOnce('failing', failing)).toThrow('refused');
    // A crash now would leave no mark of a clean stop.
    expect(fs.existsSync(`${file}.closed`)).toBe(false);
    reopened.close();

    writeFileSync(file, fs.readFileSync(file).fill(0xff, 2 ** 20, 2 ** 21));
    expect(() => openSqliteStore({ file })).toThrow(/AMP-1303/);
    expect(prepare).toHaveBeenCalledWith(expect.stringContaining('quick_check'));
  });

  it.each([false, true])(
    'after a crash, opens a large file at once and checks it meanwhile (damaged: %s)',
    async (isDamaged) => {
      const file = join(folder, `crashed-${isDamaged}.sqlite`);
      const onDamage = vi.fn();
      const store = openSqliteStore({ file, onDamage });
      const write = (key: string, mebibytes: number) => [
        { bucket: 'b', key, value: new Uint8Array(mebibytes * 2 ** 20) },
      ];
      store.commit(Array.from({ length: 4_500 }, (_, at) => write(`k${at}`, 2 ** -8)).flat());
      const check = vi.fn();
      store.checkOnce('rows', check);
      const marks = fs.globSync(`${file}.*`).map((path) => [path, fs.readFileSync(path)] as const);
      store.close();
      fs.rmSync(`${file}.closed`);
      for (const [path, content] of marks) writeFileSync(path, content);
      if (isDamaged) writeFileSync(file, fs.readFileSync(file).fill(0xff, 2 ** 20, 2 ** 21));

      const prepare = vi.spyOn(DatabaseSync.prototype, 'prepare');
      const exec = vi.spyOn(DatabaseSync.prototype, 'exec');
      for (const spy of [prepare, exec]) onTestFinished(() => spy.mockRestore());
      const reopened = openSqliteStore({ file, onDamage });
      reopened.checkOnce('rows', check);
      expect(prepare).not.toHaveBeenCalledWith(expect.stringContaining('quick_check'));
      reopened.startDueCheck();
      expect(check).toHaveBeenCalledOnce();
      if (isDamaged) {
        await vi.waitUntil(() => onDamage.mock.calls.length > 0, 30_000);
        expect(() => reopened.commit(write('small', 0))).toThrow(/AMP-1303/);
      } else {
        reopened.commit(write('new', 8));
        await vi.waitUntil(
          () => exec.mock.calls.some(([sql]) => sql.endsWith('wal_autocheckpoint = 1000')),
          30_000,
        );
        expect(prepare).not.toHaveBeenCalledWith(expect.stringContaining('quick_check'));
      }
      reopened.close();
      if (isDamaged) expect(() => openSqliteStore({ file, onDamage })).toThrow(/AMP-1303/);
      expect(onDamage).toHaveBeenCalledTimes(Number(isDamaged));
    },
  );

  it("refuses a damaged file, a stranger's database and one of a later version", () => {
    const damaged = join(folder, 'damaged.sqlite');
    const store = openSqliteStore({ file: damaged });
    const rows = Array.from({ length: 200 }, (_, i) => ({
      bucket: 'b',
      key: `${i}`,
      value: 'v'.repeat(500),
    }));
    store.commit(rows);
    store.close();
    truncateSync(damaged, 40_960);
    expect(() => openSqliteStore({ file: damaged })).toThrow(/AMP-1303/);

    const text = join(folder, 'text.sqlite');
    writeFileSync(text, 'no database at all, but long enough to be read as one'.repeat(40));
    expect(() => openSqliteStore({ file: text })).toThrow(/AMP-1303/);

    const foreign = join(folder, 'foreign.sqlite');
    const database = new DatabaseSync(foreign);
    database.exec('CREATE TABLE theirs (x)');
    database.close();
    expect(() => openSqliteStore({ file: foreign })).toThrow(/AMP-1303/);

    const later = join(folder, 'later.sqlite');
    openSqliteStore({ file: later }).close();
    const upgraded = new DatabaseSync(later);
    upgraded.exec('PRAGMA user_version = 2');
    upgraded.close();
    expect(() => openSqliteStore({ file: later })).toThrow(/AMP-1303/);
  });

  it('says which path cannot be used', () => {
    writeFileSync(join(folder, 'a-file'), '');
    expect(() => openSqliteStore({ file: join(folder, 'a-file', 'node.sqlite') })).toThrow(
      /AMP-1301.*a-file/,
    );
  });
});

describe('SimDisk', () => {
  const put = (store: Store, key: string) =>
    store.commit([
      { bucket: 'b', key, value: 'x' },
      { bucket: 'b', key: `${key}'`, value: 'x' },
    ]);
  const keys = (store: Store) => store.scan('b', '', '', 99).map((row) => row.key);

  it('drops a torn commit and keeps one that was synced before the crash', () => {
    for (const [fault, kept] of [
      ['crash-before', []],
      ['crash-torn', []],
      ['crash-after', ['two', "two'"]],
    ] as const) {
      const disk = createSimDisk();
      const store = disk.open();
      put(store, 'one');
      disk.injectFault(fault);
      expect(() => put(store, 'two')).toThrow(SimCrash);
      disk.crash(createSimRng(1));
      expect(keys(disk.open())).toEqual(['one', "one'", ...kept]);
    }
  });

  it('refuses for as long as the process lives once it has refused', () => {
    const disk = createSimDisk();
    const store = disk.open();
    disk.injectFault('refuse', 1);
    put(store, 'one');
    expect(() => put(store, 'two')).toThrow(/AMP-1301/);
    expect(() => put(store, 'three')).toThrow(/AMP-1301/);
    disk.crash(createSimRng(1));
    const reopened = disk.open();
    put(reopened, 'four');
    expect(keys(reopened)).toEqual(['four', "four'", 'one', "one'"]);
  });

  it('loses only whole commits from the end when sync is unreliable, within the limit', () => {
    const lostCounts = new Set<number>();
    for (let seed = 0; seed < 40; seed++) {
      const disk = createSimDisk({ unsyncedCommitsMax: 3 });
      const store = disk.open();
      for (const key of ['a', 'b', 'c', 'd', 'e']) put(store, key);
      store.commit([{ bucket: 'b', key: 'a', value: null }]);
      const { lostCommitCount } = disk.crash(createSimRng(seed));
      lostCounts.add(lostCommitCount);
      const names = ['a', 'b', 'c', 'd', 'e'].slice(0, 5 - Math.max(0, lostCommitCount - 1));
      const expected = names.flatMap((name) => [name, `${name}'`]);
      expect(keys(disk.open())).toEqual(lostCommitCount === 0 ? expected.slice(1) : expected);
    }
    expect([...lostCounts].sort()).toEqual([0, 1, 2, 3]);
  });

  it('the shared encoding round-trips names, numbers, any text and any bytes', async () => {
    const form = createSharedRows();
    const name = `did:key:z6Mk${'k7'.repeat(22)}`;
    const hex = '0123456789abcdef0123456789abcdef';
    const piece = fc.oneof(
      fc.constantFrom(
        name,
        `{"agent":"${name}","agents":[{"name":`,
        hex,
        hex.slice(1),
        ',"kind":"',
        '"',
        '\n',
      ),
      fc.uuid(),
      fc.uuid().map((uuid) => uuid.toUpperCase()),
      fc.string({ unit: 'binary' }),
      fc.string({ unit: 'binary-ascii' }),
    );
    await fc.assert(
      fc.property(fc.array(piece), (pieces) => {
        const text = pieces.join('').toWellFormed();
        expect(form.read(form.keep(text))).toBe(text);
        expect(form.keepKey(text)).toBe(text);
        const bytes = new TextEncoder().encode(text);
        expect(form.read(form.keep(bytes))).toEqual(bytes);
        expect(form.read(form.keep(bytes))).not.toBe(bytes);
      }),
      { seed: 7, numRuns: 300 },
    );
  });

  it.each([
    ['as it is', undefined],
    ['in the shared form', createSharedRows()],
  ])('does not let a caller change what is stored, %s', (_, form) => {
    const store = createSimDisk(form === undefined ? {} : { form }).open();
    const bytes = Uint8Array.of(1);
    store.commit([{ bucket: 'b', key: 'k', value: bytes }]);
    bytes[0] = 9;
    store.commit([{ bucket: 'b', key: 'other', value: bytes }]);
    expect(store.get('b', 'other')).toEqual(Uint8Array.of(9));
    (store.get('b', 'k') as Uint8Array)[0] = 9;
    expect(store.get('b', 'k')).toEqual(Uint8Array.of(1));
  });
});

function startWriter(
  file: string,
  first: number,
  prelude = '',
): { child: ChildProcess; lines: AsyncIterator<string> & AsyncIterable<string> } {
  const script = join(import.meta.dirname, 'store-writer.ts');
  const command = `${prelude} exec "$0" "$@"`;
  const child = spawn('bash', ['-c', command, process.execPath, script, file, String(first)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]() as AsyncIterator<string> &
    AsyncIterable<string>;
  return { child, lines };
}

/** Kill the writer after so many acknowledgements; the answer is the last number that it acknowledged. */
async function writeUntilKilled(file: string, first: number, count: number): Promise<number> {
  const { child, lines } = startWriter(file, first);
  let acknowledged = first - 1;
  for (let i = 0; i < count; i++) acknowledged = Number((await lines.next()).value);
  child.kill('SIGKILL');
  for await (const line of lines) acknowledged = Number(line);
  await kill(child);
  return acknowledged;
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  child.once('exit', () => resolve());
  child.kill('SIGKILL');
  await promise;
}
