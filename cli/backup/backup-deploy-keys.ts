/** The files of the home folder without which deployments can be neither managed nor hosted. Hosts fetch their bundles again. */
import { existsSync, globSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { homeFolder } from '../../node/local/home-folder.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';

/** The folder that holds the deploy keys in a backup. */
export const deployKeysFolder = 'home-deploy';

/** The user's key, and for each allowed deployer this host's pass, key and last plan. */
export function listDeployKeys(home = homeFolder()): readonly string[] {
  return existsSync(home) ? globSync(['key', 'deployers/*/{pass,host.key,state.json}'], { cwd: home }) : [];
}

/** Moves them from the restored data folder to the home folder. It replaces no file, and returns a warning for each that differs. */
export function restoreDeployKeys(data: string, backup: string): readonly string[] {
  const source = join(data, deployKeysFolder);
  const warnings: string[] = [];

  for (const path of listDeployKeys(source)) {
    const target = homeFolder(path);
    const text = readFileSync(join(source, path), 'utf8');
    mkdirSync(dirname(target), { recursive: true, mode: 0o700 });
    if (!existsSync(target)) writePrivateFile(target, text);

    // A host must never go back to an older plan.
    if (!path.endsWith('state.json') && readFileSync(target, 'utf8') !== text) {
      warnings.push(
        `${target} differs from the backup, and was not replaced. The backup's deployments need ${join(backup, deployKeysFolder, path)} in its place.`,
      );
    }
  }

  rmSync(source, { recursive: true, force: true });
  return warnings;
}
