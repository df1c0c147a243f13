/** Makes a copied data folder that of a new node. */
import { globSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '../../protocol/brand.ts';
import { bindingFileOf } from '../local/host-binding.ts';
import { openNodeKey } from '../local/node-key.ts';
import { type CopyInit, endCopy } from './guard-identity.ts';

/** The folder may also hold settings, or a container's home folder. */
const nodeEntries = ['*.sqlite*', 'token', 'agent-token', 'blobs', 'graph', 'removed-from-mesh'];

/**
 * Moves the original's data into a subfolder `copied-*`. Nothing moves unless `admit` succeeds for the new key. The node
 * must not run.
 */
export async function replaceCopiedKey<Result>(
  init: CopyInit,
  admit: (node: NodeId) => Promise<Result>,
): Promise<Result> {
  const { data } = init;
  // After a failure, the next attempt has the same key, and spends no second use of the invitation.
  const draft = join(data, 'new-key');
  const result = await admit(openNodeKey(draft));
  await endCopy(init);

  const aside = mkdtempSync(join(data, 'copied-'));
  for (const name of globSync(nodeEntries, { cwd: data })) renameSync(join(data, name), join(aside, name));
  renameSync(join(draft, 'node.sqlite'), join(data, 'node.sqlite'));
  rmSync(bindingFileOf(data));
  rmSync(draft, { recursive: true });
  return result;
}
