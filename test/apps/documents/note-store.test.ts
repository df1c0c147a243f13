import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { keepNotes } from '../../../apps/documents/client/index.ts';
import { fromStore } from '../../../client.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';

test('only its author or the owner removes a note, and its text then leaves the owner’s files', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-notes-'));
  const database = openSqliteStore({ file: join(folder, 'agent.db') });
  onTestFinished(() => {
    database.close();
    rmSync(folder, { recursive: true });
  });
  const notes = keepNotes({
    owner: 'owner',
    store: { ...fromStore(database), compact: database.compact },
    files: { list: () => [], read: () => [], count: () => undefined, query: () => Promise.reject() },
    onNote: () => undefined,
  });
  const person = (name: string) => ({ agent: name, signer: name, person: name, groups: [] });
  const isOnDisk = () =>
    readdirSync(folder).some((name) => readFileSync(join(folder, name)).includes('91,000'));
  const note = { type: 'correction', anchors: [], question: 'Salary?', text: 'It is 91,000.' } as const;
  notes.answer({ kind: 'add-note', id: 'a', note }, person('ana'), false);
  expect(() => notes.answer({ kind: 'remove-note', id: 'a' }, person('bob'), false)).toThrow(
    /only its author/,
  );
  expect(isOnDisk()).toBe(true);
  notes.answer({ kind: 'remove-note', id: 'a' }, person('ana'), false);
  expect(isOnDisk()).toBe(false);
});
