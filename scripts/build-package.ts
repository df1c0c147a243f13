/**
 * The npm pack hooks. `npm pack`, `npm publish` and `npm install git+…` build the package and point its exports at the
 * build, because Node.js does not strip types inside `node_modules`. In a clone, the exports point at the source.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildCommand, copyAssets } from './build-command.ts';

const root = fileURLToPath(new URL('..', import.meta.url));

const { npm_command: command = '', INIT_CWD: calledFrom = root, npm_lifecycle_event: event } = process.env;
// `npm ci` in a clone prepares as well, and needs no build. For a dependency npm was called elsewhere.
const isDependency = relative(root, realpathSync(calledFrom)).startsWith('..');
if (event === 'postpack') leadExports('source');
else if (event !== 'prepare' || isDependency || ['pack', 'publish'].includes(command)) {
  await buildPackage();
  if (event === 'prepare') leadExports('built');
}

async function buildPackage(): Promise<void> {
  rmSync(join(root, 'dist'), { recursive: true, force: true });
  await buildCommand(root);
  execFileSync(
    process.execPath,
    [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'tsconfig.build.json'],
    {
      cwd: root,
      stdio: 'inherit',
    },
  );
  copyAssets(root);
}

function leadExports(to: 'source' | 'built'): void {
  const file = join(root, 'package.json');
  const text = readFileSync(file, 'utf8');
  const led =
    to === 'built'
      ? text.replace(/"\.\/(client|node|server)\/([\w-]+)\.ts"/g, '"./dist/$1/$2.js"')
      : text.replace(/"\.\/dist\/(client|node|server)\/([\w-]+)\.js"/g, '"./$1/$2.ts"');
  writeFileSync(file, led);
}
