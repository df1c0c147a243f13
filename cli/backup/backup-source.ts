/** Finds the node that `ampmesh backup` copies: a running one, or else that of the stopped service. */
import { randomUUID } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { copyStore } from '../../node/adapters/sqlite-store.ts';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { toNodeVariables } from '../../server/service/node-settings.ts';
import { askService, serviceFile } from '../../server/service/service-client.ts';
import { readServiceState, readServiceVariables } from '../../server/service/service-file.ts';
import { resolveSettings } from '../../server/settings.ts';
import { callAsOperator, type OperatorFlags } from '../connect/operator-calls.ts';
import { findOwnNode } from '../connect/own-node.ts';
import type { BackupSource } from './backup-folder.ts';

export async function findBackupSource(flags: OperatorFlags): Promise<BackupSource> {
  const service = await askService();
  const isNamed = (flags.node ?? process.env.AMPMESH_NODE) !== undefined;
  const stopped = service || isNamed || listLocalNodes().length > 0 ? undefined : findStoppedService();
  if (stopped !== undefined) return stopped;

  const { name, httpUrl, tokenFile, config } = findOwnNode(flags);
  async function snapshot() {
    type Snapshots = { file: string; files?: Record<string, string> };
    const made = await callAsOperator<Snapshots>({ ...flags, node: httpUrl }, 'POST /upkeep', {
      chore: 'snapshot',
    });
    // Release 5c722ab copies only its main store.
    return made.files ?? { 'node.sqlite': made.file };
  }
  const isOfService = service?.node.httpUrl === httpUrl && existsSync(serviceFile());
  return {
    name,
    data: dirname(tokenFile),
    config,
    service: isOfService ? serviceFile() : undefined,
    snapshot,
  };
}

function findStoppedService(): BackupSource | undefined {
  if (!existsSync(serviceFile())) return undefined;
  const environment: NodeJS.ProcessEnv = {
    ...readServiceVariables(),
    ...toNodeVariables(readServiceState().node),
  };
  const config = environment.AMPMESH_CONFIG;
  const { name, data } = resolveSettings({ flags: {}, environment, file: config }).values;
  if (!existsSync(join(data, 'node.sqlite'))) return undefined;
  async function snapshot() {
    const copies: Record<string, string> = {};
    for (const file of globSync('*.sqlite', { cwd: data }).filter((name) => !name.startsWith('snapshot-'))) {
      copies[file] = join(data, `snapshot-${randomUUID()}.sqlite`);
      copyStore(join(data, file), copies[file]);
    }
    return copies;
  }
  return { name, data, config, service: serviceFile(), snapshot };
}
