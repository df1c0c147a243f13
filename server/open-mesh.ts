/** A node without a swarm key trusts every node that reaches it, so it listens beyond loopback only if its owner has said so. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { unlessDiskFull } from '../node/local/disk-space.ts';
import { writePrivateFile } from '../node/local/private-file.ts';
import { AmpError } from '../protocol/errors.ts';
import { isLoopbackAddress } from './join-link.ts';
import type { NodeSettings } from './settings.ts';

const hostAddress = /^\/(ip[46]|dns[46]?(?!\/localhost\/))\//;
const grantsFileOf = (data: string) => join(data, 'inherited-grants.json');

/** Whether an upgrade has let the node in this folder stay open. */
export function isInheritedOpen(data: string): boolean {
  const file = grantsFileOf(data);
  return existsSync(file) && JSON.parse(readFileSync(file, 'utf8')).open === true;
}

/** @throws AmpError AMP-1501 */
export function refuseOpenNode({
  data,
  swarmKey,
  listen,
  open,
}: Pick<NodeSettings, 'data' | 'swarmKey' | 'listen' | 'open'>): void {
  const outer = listen.filter(
    (address) =>
      hostAddress.test(address) && !isLoopbackAddress(address) && !address.includes('/p2p-circuit'),
  );
  const isOpen = swarmKey === '' && outer.length > 0;

  // A node that has run and lacks this file is of release 0.12.0 or earlier. A key would change the id of its mesh.
  const isUpgraded = !existsSync(grantsFileOf(data)) && existsSync(join(data, 'token'));
  const mayBeOpen = () => open || isUpgraded || isInheritedOpen(data);
  if (isOpen && !mayBeOpen()) {
    throw new AmpError(
      'AMP-1501',
      `This node has no swarm key, so every node that reaches ${outer[0]} could read all work.`,
      { name: 'listen' },
      undefined,
      'Create a mesh with "ampmesh up" or "ampmesh init", or set a swarm key. To allow every node, add --open, or for a service --set open=true.',
    );
  }

  // With the setting, the grant is the owner's own.
  if (!existsSync(grantsFileOf(data)) || (open && isInheritedOpen(data))) {
    const grants = { open: isUpgraded && isOpen && !open };
    unlessDiskFull(() => writePrivateFile(grantsFileOf(data), JSON.stringify(grants)));
  }
}
