import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { publicKeyOfInvitation } from '../node/adapters/invitation-protocol.ts';
import { openSqliteStore } from '../node/adapters/sqlite-store.ts';
import { toNodeVariables } from '../server/service/node-settings.ts';
import { resolveSettings } from '../server/settings.ts';
import { makeFolder } from '../test/apps/sources/local-share.ts';
import { migrateNodeRows } from './node/node-rows.ts';

test('the rows of earlier releases are rewritten once, and current rows stay', () => {
  const store = openSqliteStore({ file: join(makeFolder(), 'node.sqlite') });
  onTestFinished(() => store.close());
  const reason = 'withdrawn: the work that asked has ended, and nothing was done';
  const denied = { id: 'denied', answer: { verdict: 'deny', reason: 'too much', at: 7 } };
  store.commit([
    { bucket: 'node', key: 'did', value: 'did:key:self' },
    { bucket: 'invitations-1', key: 'a', value: JSON.stringify({ id: 'a', secret: 'word', uses: [] }) },
    {
      bucket: 'approvals',
      key: 'left',
      value: JSON.stringify({ answer: { verdict: 'deny', reason, at: 5 } }),
    },
    { bucket: 'approvals', key: 'denied', value: JSON.stringify(denied) },
    ...Array.from({ length: 2_001 }, (_, at) => ({ bucket: 'memory-vector', key: String(at), value: '1' })),
  ]);
  const read = (bucket: string, key: string) => JSON.parse(String(store.get(bucket, key)));

  migrateNodeRows(store);
  expect(read('invitations-1', 'a')).toEqual({
    id: 'a',
    secret: 'word',
    uses: [],
    issuer: 'did:key:self',
    transfers: {},
    publicKey: publicKeyOfInvitation('word'),
  });
  expect(read('approvals', 'left').answer).toMatchObject({ verdict: 'deny', isWithdrawn: true, at: 5 });
  expect(read('approvals', 'left').answer.reason).not.toContain('nothing was done');
  expect(read('approvals', 'denied')).toEqual(denied);
  expect(store.scan('memory-vector', '', '', 1)).toEqual([]);

  const commit = vi.spyOn(store, 'commit');
  migrateNodeRows(store);
  expect(commit).not.toHaveBeenCalled();
});

test('a removed setting is ignored in a file, in the environment and in the state of a service', () => {
  const file = join(makeFolder(), 'ampmesh.yaml');
  writeFileSync(file, 'plainClaims: true\nname: pump\n');

  const { values } = resolveSettings({ flags: {}, environment: { AMPMESH_PLAIN_CLAIMS: 'false' }, file });
  expect(values).toMatchObject({ name: 'pump' });
  expect(values).not.toHaveProperty('plainClaims');
  expect(toNodeVariables({ plainClaims: true, name: 'pump' })).toEqual({ AMPMESH_NAME: 'pump' });
});
