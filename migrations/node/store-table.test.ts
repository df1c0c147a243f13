import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, test } from 'vitest';
import { openSqliteStore } from '../../node/adapters/sqlite-store.ts';
import { hasEarlierTable } from './store-table.ts';

test('a store of 0.13.0 gets the current table when it is opened, and keeps each row', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-table-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'node.sqlite');
  const rows = [
    { key: '1', value: '007' },
    { key: 'bytes', value: Uint8Array.of(0, 255) },
    { key: 'long', value: 'é'.repeat(50_000) },
  ];

  const earlier = new DatabaseSync(file);
  earlier.exec(`
    CREATE TABLE kv (bucket TEXT NOT NULL, key TEXT NOT NULL, value NOT NULL, PRIMARY KEY (bucket, key)) WITHOUT ROWID;
    PRAGMA application_id = ${0x61_6d_70_6d};
    PRAGMA user_version = 1`);
  for (const { key, value } of rows) earlier.prepare("INSERT INTO kv VALUES ('rows', ?, ?)").run(key, value);
  expect(hasEarlierTable(earlier)).toBe(true);
  earlier.close();

  const store = openSqliteStore({ file });
  expect(store.scan('rows', '', '', 10)).toEqual(rows);
  store.commit([{ bucket: 'rows', key: '1', value: 'changed' }]);
  expect([store.get('rows', '1'), store.scan('rows', '', '', 10).length]).toEqual(['changed', 3]);
  store.close();

  using later = new DatabaseSync(file);
  expect(hasEarlierTable(later)).toBe(false);
});
