/**
 * The npm pack hooks. `npm pack`, `npm publish` and `npm install git+…` build the package and point its exports at the
 * build, because Node.js does not strip types inside `node_modules`. In a clone, the exports point at the source.
 */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { browserFolders } from './browser-folders.ts';
import { entryPoints } from './entry-points.ts';
import { isGlobalGitInstall, prepareGlobalGitInstall } from './global-git-install.ts';

const root = fileURLToPath(new URL('..', import.meta.url));

const { npm_command: command = '', INIT_CWD: calledFrom = root, npm_lifecycle_event: event } = process.env;
// `npm ci` in a clone prepares as well, and needs no build. For a dependency npm was called elsewhere.
const isDependency = relative(root, realpathSync(calledFrom)).startsWith('..');
if (event === 'postpack') {
  await leadExports('source');
} else if (event === 'prepare' && isGlobalGitInstall(root)) {
  await prepareGlobalGitInstall(root, () => buildPackage().then(() => leadExports('built')));
} else if (event !== 'prepare' || isDependency || ['pack', 'publish'].includes(command)) {
  await buildPackage();
  if (event === 'prepare') await leadExports('built');
}

async function buildPackage(): Promise<void> {
  rmSync(join(root, 'dist'), { recursive: true, force: true });
  const tsc = [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'tsconfig.build.json'];
  execFileSync(process.execPath, tsc, { cwd: root, stdio: 'inherit' });
  // Only the client also runs unbundled: in browsers and in the simulator. The other layers keep their types.
  for (const file of globSync('dist/*/**/*.js', { cwd: root })) {
    if (!browserFolders.some((folder) => file.replaceAll('\\', '/').startsWith(`dist/${folder}/`))) {
      rmSync(join(root, file));
    }
  }
  const { buildCommand, copyAssets } = await import('./build-command.ts');
  await buildCommand(root, true);
  copyAssets(root);
  execFileSync(process.execPath, ['scripts/build-client.ts', 'dist/ampmesh-client.tgz'], {
    cwd: root,
    stdio: 'inherit',
  });
}

async function leadExports(to: 'source' | 'built'): Promise<void> {
  const file = join(root, 'package.json');
  const manifest = JSON.parse(readFileSync(file, 'utf8'));
  for (const { subpath, bundle, source, isForBrowsers } of entryPoints) {
    manifest.exports[subpath] =
      to === 'source'
        ? `./${source}.ts`
        : {
            types: `./dist/${source}.d.ts`,
            // Bundlers read `module`, and Node.js does not.
            ...(isForBrowsers && { module: `./dist/${source}.js` }),
            node: `./dist/lib/${bundle}.js`,
            default: isForBrowsers ? `./dist/${source}.js` : `./dist/lib/${bundle}.js`,
          };
  }
  // npm runs `prepare` in a folder that a project links to, but the packed package has no sources to build.
  if (['pack', 'publish'].includes(command)) {
    manifest.scripts.prepare = to === 'source' ? manifest.scripts.postpack : '';
  }
  writeFileSync(file, `${JSON.stringify(manifest, null, 2)}\n`);
}
