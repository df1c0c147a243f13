/** What a replica gets from its host: a home folder of its own, the way to the node, and its variables. */
import { lstatSync, mkdirSync, readlinkSync, rmSync, symlinkSync, unlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { readHostVariables } from '../../../apps/deploy/bundle/install.ts';
import type { ReplicaLaunch } from '../../../apps/deploy/host/replica.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { listLocalNodes, type NodeAccess, relocateNode } from '../../../node/local/local-nodes.ts';
import { writePrivateFile } from '../../../node/local/private-file.ts';
import type { LocalNode } from '../../../protocol/machines/local-node.ts';
import { attachPartRule } from '../../../protocol/privacy/index.ts';

/** Creates the replica's home folder, and returns the variables of its processes. */
export function prepareReplica(replica: ReplicaLaunch, node: NodeAccess): NodeJS.ProcessEnv {
  const { home, secrets } = replica;
  mkdirSync(home, { recursive: true, mode: 0o700 });
  linkModelFolder(home);
  registerNode(home, relocateNode(withAudience(node, replica)));

  return {
    ...readHostVariables(),
    ...secrets,
    AMPMESH_HOME: home,
    AMPMESH_NODE: node.name,
    AMPMESH_SECRETS: Object.keys(secrets).join(),
  };
}

/** The node applies the rule that is attached to a token. Another node of this machine would be used without it. */
export function withAudience(node: NodeAccess, { audience }: ReplicaLaunch): NodeAccess {
  if (audience === undefined) return node;
  return { ...node, token: attachPartRule(node.token, { with: audience }), foundAmong: undefined };
}

/**
 * The node's own record holds the join link, so the replica gets one without it. It has the id of this process, which
 * outlives a restart of the node, and starts the replicas again if the node's port changes.
 */
function registerNode(home: string, { name, agentUrl, httpUrl, token, keyFile }: NodeAccess): void {
  const running = join(home, 'running');
  if (lstatSync(running, { throwIfNoEntry: false })?.isSymbolicLink()) unlinkSync(running);

  const agentTokenFile = join(home, 'agent-token');
  const { mesh = '', startedAtMs = 0 } =
    listLocalNodes().find(({ tokenFile }) => tokenFile === keyFile) ?? {};
  const record = {
    name,
    pid: process.pid,
    mesh,
    agentUrl,
    httpUrl,
    tokenFile: keyFile!,
    agentTokenFile,
    startedAtMs,
  };
  writePrivateFile(agentTokenFile, token);
  writePrivateFile(join(running, 'node.json'), JSON.stringify(record satisfies LocalNode));
}

function linkModelFolder(home: string): void {
  const folder = homeFolder('model');
  mkdirSync(folder, { recursive: true, mode: 0o700 });

  // After the service's home folder has moved, a link still names the old place.
  const link = join(home, 'model');
  const found = lstatSync(link, { throwIfNoEntry: false });
  if (found?.isSymbolicLink() && resolve(readlinkSync(link)) === resolve(folder)) return;

  if (found?.isSymbolicLink()) unlinkSync(link);
  else rmSync(link, { recursive: true, force: true });
  symlinkSync(folder, link, 'junction');
}
