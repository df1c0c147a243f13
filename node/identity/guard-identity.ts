/** Stops a node whose key is a copy, and tells the mesh about it. */
import { hash, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { sealRecord } from '../../discovery/signed-record.ts';
import { toBase64Url } from '../../protocol/bytes.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Store } from '../../protocol/ports.ts';
import { restoreMarker } from '../../protocol/raft/index.ts';
import { createEd25519Keys } from '../adapters/ed25519-keys.ts';
import { createKnownPeers, isRelayed } from '../adapters/peers/index.ts';
import { createSecureRng } from '../adapters/secure-rng.ts';
import { openSqliteStore } from '../adapters/sqlite-store.ts';
import { unlessDiskFull } from '../local/disk-space.ts';
import { machineName } from '../local/home-folder.ts';
import {
  bindingFileOf,
  describeHost,
  isCopiedFolder,
  readBinding,
  renewBinding,
  saveBinding,
} from '../local/host-binding.ts';
import { nodeBucket, ownDid } from '../node-identity.ts';
import { type NodeInit, readSwarmKey } from '../node-init.ts';
import { markGraphRestored } from '../runtime/graph/index.ts';
import { type CopyNotice, copyForm } from '../runtime/roster/index.ts';

export type CopyInit = Pick<NodeInit, 'data' | 'bootstrap' | 'swarmKey'>;

/** How many members are told of a copy. Reaching one is enough, because that member tells the others. */
const peersToldMax = 4;
/** The store has the id of a copy too, which outlasts the deletion of `host.json`. */
const copyKey = 'copy';

/**
 * Returns the function to call when a running node turns out to be a copy.
 * @throws AmpError AMP-1305 if the data folder is another machine's
 */
export async function guardIdentity(store: Store, init: CopyInit & Pick<NodeInit, 'onFatal'>) {
  const { data } = init;
  // A node that has never had a neighbour simply moves with its folder.
  if (isCopiedFolder(data) && listMemberAddresses(store, init).length > 0) throw await standDown(store, init);

  if (store.get(nodeBucket, copyKey) !== undefined) {
    await sendNotice(store, init, true);
    unlessDiskFull(() => store.commit([{ bucket: nodeBucket, key: copyKey, value: null }]));
  }

  const host = renewBinding(data);
  if (!isDeepStrictEqual(readBinding(data), host)) unlessDiskFull(() => saveBinding(data, host));

  let isStandingDown = false;
  return (disconnect: () => Promise<void>): void => {
    if (isStandingDown) return;
    isStandingDown = true;
    // A regular stop would tell the mesh that the original has left.
    Promise.all([disconnect(), standDown(store, init)]).then(
      ([, error]) => init.onFatal(error),
      init.onFatal,
    );
  };
}

/** Tells the mesh that a stopped copy no longer has the key. */
export async function endCopy(init: CopyInit): Promise<void> {
  const store = openSqliteStore({ file: join(init.data, 'node.sqlite') });
  await sendNotice(store, init, true).finally(() => store.close());
}

async function standDown(store: Store, init: CopyInit): Promise<AmpError> {
  const { data } = init;
  const binding = readBinding(data) ?? describeHost(data);
  if (binding.copyId === undefined) {
    unlessDiskFull(() => {
      const copyId = randomUUID();
      // The original may have voted since. If this folder is accepted later, it counts as a restored backup.
      store.commit([restoreMarker(copyId), { bucket: nodeBucket, key: copyKey, value: copyId }]);
      markGraphRestored(store, Date.now());
      saveBinding(data, { ...binding, copyId });
    });
  }
  await sendNotice(store, init, false);

  const original = binding.name === machineName() ? 'another node' : `the node on ${binding.name}`;
  const file = bindingFileOf(data);
  return new AmpError(
    'AMP-1305',
    `This machine has a copy of the key of ${original}, so its node does not run. "ampmesh up LINK" joins it as a new machine. If the original will never run again, delete ${file} instead.`,
    { file },
  );
}

async function sendNotice(store: Store, init: CopyInit, hasEnded: boolean): Promise<void> {
  const keys = createEd25519Keys({ store, rng: createSecureRng() });
  const node = ownDid(store, keys.create);
  // An image may have been taken from a machine that was a copy already.
  const id = hash('sha256', `${store.get(nodeBucket, copyKey)} ${describeHost(init.data).machineId}`).slice(
    0,
    16,
  );
  const name =
    machineName()
      .replaceAll(/[^\w.-]/g, '-')
      .slice(0, 64) || 'node';
  const notice: Omit<CopyNotice, 'sig'> = { record: 'copy', node, id, name, at: Date.now(), hasEnded };
  const text = toBase64Url(sealRecord(copyForm, notice, keys, node).bytes);
  const addresses = listMemberAddresses(store, init);

  const { reportCopy } = await import('../adapters/redeem-invitation.ts');
  await reportCopy(addresses, readSwarmKey(init.swarmKey), node, text);
}

function listMemberAddresses(store: Store, { bootstrap }: CopyInit): string[] {
  const peers = createKnownPeers({ store, clock: { nowMs: Date.now } }).list();
  const known = peers.slice(0, peersToldMax).flatMap(({ addresses }) => addresses);
  return [...bootstrap, ...known].filter((address) => !isRelayed(address));
}
