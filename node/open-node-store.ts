/** Opens a node's database, and decides which of its writes may wait in memory while the disk is full. */
import { join } from 'node:path';
import type { Write } from '../protocol/ports.ts';
import { deferWhenFull } from './adapters/defer-when-full.ts';
import { openSqliteStore, type SqliteStore } from './adapters/sqlite-store.ts';
import { nodeBucket } from './node-identity.ts';
import type { NodeInit } from './node-init.ts';

const logs = [
  'file-uses-1',
  'events',
  'trail',
  'access-log-1',
  'job-heads',
  'job-notes',
  'pass-rates-1',
  'work-history-1',
  'pool-history-1',
];
/** Agents and neighbours send these again after a restart. */
const directories = [
  ...['instance', 'instance-grant', 'discovery/outcome', 'discovery/playbook', 'private-kinds-1'],
  ...['agents', 'keys', 'session-keys-1', 'own', 'model-vector-1', 'reserved-names-1', 'manifests-1'],
  ...['discovery/capability', 'discovery/annex', 'discovery/sequence', 'discovery/beacon'],
  ...[
    'known-peers',
    'seen-nodes',
    'older-nodes-1',
    'roster-1',
    'roster-overflow-1',
    'copy-notices-1',
    'unreachable-machines-1',
    'serving-nodes-1',
  ],
];
/** If these deletions are lost, the node repeats them. */
const expiring = [
  'writer',
  'memory-vector',
  'blob-audiences-1',
  'seen',
  'tokens',
  'mail',
  'blob-senders',
  'model-usage-1',
  'model-details-1',
];
/** Other operators' records may wait in memory, so that a revocation applies on a full disk. It is not acknowledged. */
const operatorRecords = ['tokens', 'admissions', 'people-1', 'operators-1'];

export function openNodeStore({ data, onFatal }: Pick<NodeInit, 'data' | 'onFatal'>): SqliteStore {
  const store = openSqliteStore({
    file: join(data, 'node.sqlite'),
    onDamage: onFatal,
    survivesFullDisk: true,
  });

  function mayWait({ bucket, key, value }: Write): boolean {
    if (logs.includes(bucket) || directories.includes(bucket)) return true;
    // A stored message that is delivered or expires now would do so again.
    if (bucket === 'dead' || (bucket === 'mail' && key.startsWith('marks-'))) return true;
    if (value === null) return expiring.includes(bucket);
    return (
      operatorRecords.includes(bucket) && JSON.parse(String(value)).signer !== store.get(nodeBucket, 'did')
    );
  }
  return deferWhenFull(store, mayWait);
}
