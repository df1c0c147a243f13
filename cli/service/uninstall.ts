/** `ampmesh uninstall`. */
import {
  existsSync,
  globSync,
  lstatSync,
  readdirSync,
  realpathSync,
  rmdirSync,
  rmSync,
  unlinkSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { isInstalledRelease, removeReleases } from '../../apps/cluster/install/installed-releases.ts';
import { releaseModels } from '../../node/adapters/embedders/release-models.ts';
import { homeFolder, hostFolder, machineName } from '../../node/local/home-folder.ts';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { readMachineMesh } from '../../node/local/machine-mesh.ts';
import { hostMarkFile } from '../../node/local/shared-home.ts';
import { AmpError } from '../../protocol/errors.ts';
import { describeNode } from '../../protocol/machines/local-node.ts';
import { confirm } from '../terminal/confirm.ts';
import { print } from '../terminal/screen.ts';
import { retireAndStop } from './retire.ts';

/** `AMPMESH_HOME` may be a folder with other files, so only these are deleted. */
const ownEntries = [
  ...['agents', 'answers', 'flows', 'key', 'last-mesh.json', 'machine', 'model', 'node', 'running'],
  ...['service', 'service.env', 'service.yaml', 'starting', 'tables', 'copied-??????'],
];

export async function uninstall({ yes }: { readonly yes?: boolean }): Promise<void> {
  const home = homeFolder();
  const question = `Delete this machine's keys, queues, indexes, corrections and access logs in ${home}? Shared folders stay as they are.`;
  if (yes !== true && !(await confirm(question))) {
    throw new AmpError('AMP-1502', 'Nothing was deleted.', {}, undefined, 'Answer "y", or add --yes.');
  }
  const { data } = readMachineMesh() ?? {};
  const hadData = globSync(ownEntries, { cwd: home }).length > 0;
  const { hadService, warnings } = await retireAndStop();
  const [other] = listLocalNodes();
  if (other !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `Nothing was deleted, because the node ${describeNode(other)} still runs.`,
      {},
      undefined,
      'Stop it, and run this command again.',
    );
  }
  await releaseModels(home);
  for (const entry of globSync(ownEntries, { cwd: home })) {
    rmSync(join(home, entry), { recursive: true, maxRetries: 3 });
  }
  if (home === hostFolder()) rmSync(hostMarkFile(), { force: true });
  const alias = join(dirname(hostFolder()), machineName());
  if (alias !== hostFolder()) unlinkSync(alias);
  const kept = existsSync(home) ? readdirSync(home).map((entry) => join(home, entry)) : [];
  if (kept.length === 0 && existsSync(home) && !lstatSync(home).isSymbolicLink()) {
    rmdirSync(realpathSync(home));
  }
  if (data !== undefined && existsSync(data)) kept.push(data);
  const releases = removeReleases();
  print(
    hadService || hadData
      ? `The service is removed, and its data in ${home} is deleted.`
      : `Nothing was deleted: this machine has no service, and no data in ${home}.`,
    ...(hadData ? warnings : []),
    ...(releases === undefined ? [] : [releases]),
    ...(kept.length === 0
      ? []
      : [
          'These were kept. Delete them yourself if you no longer need them:',
          ...kept.map((path) => `  ${path}`),
        ]),
    'To finish:',
    ...(isInstalledRelease()
      ? []
      : [
          '  ampmesh mcp install --undo        # if your assistants use ampmesh',
          process.env.AMPMESH_PYTHON
            ? '  pip uninstall ampmesh-node ampmesh'
            : '  npm uninstall --global ampmesh',
        ]),
    '  ampmesh mesh remove MACHINE       # on an operator node, to end its membership',
  );
}
