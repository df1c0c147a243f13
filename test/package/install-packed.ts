/** Installs the package as people get it: packed from a clean copy, and unpacked beside its dependencies. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';

const root = join(import.meta.dirname, '../..');
const run = promisify(execFile);

/** Leaves the packed file in `folder`, and a project in its subfolder `home`. Returns the installed package's folder. */
export async function installPacked(folder: string): Promise<string> {
  const copy = join(folder, 'copy');
  const modules = join(folder, 'home/node_modules');
  const installed = join(modules, 'ampmesh');
  const { version, dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

  const isOurs = (path: string) =>
    !/^(node_modules|dist|coverage|\.git|\.scratch|\.ampmesh|ampmesh-out)$/.test(basename(path));
  cpSync(root, copy, { recursive: true, filter: isOurs });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  await run('npm', ['pack', '--offline', '--pack-destination', folder], { cwd: copy, maxBuffer: 2 ** 26 });

  mkdirSync(installed, { recursive: true });
  writeFileSync(join(folder, 'home/package.json'), '{"type":"module"}');
  await run('tar', ['-xzf', join(folder, `ampmesh-${version}.tgz`), '-C', installed, '--strip-components=1']);

  // What npm puts beside it, from what is installed here: no development dependency can help out.
  for (const name of [...Object.keys(dependencies), 'onnxruntime-node', 'node-datachannel', '@types/node']) {
    mkdirSync(dirname(join(modules, name)), { recursive: true });
    symlinkSync(join(root, 'node_modules', name), join(modules, name));
  }
  return installed;
}
