import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';

/** Loads a copy of the module, in a package with this manifest. */
async function loadIn(manifest: object): Promise<typeof import('./optional-libraries.ts')> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-libraries-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const root = join(folder, 'packages/ampmesh');

  mkdirSync(root, { recursive: true });
  writeFileSync(join(root, 'package.json'), JSON.stringify({ type: 'module', ...manifest }));
  symlinkSync(join(import.meta.dirname, '../protocol'), join(root, 'protocol'), 'junction');
  for (const file of ['optional-libraries.ts', 'package-info.ts']) {
    cpSync(join(import.meta.dirname, file), join(root, 'node', file));
  }

  return import(pathToFileURL(join(root, 'node/optional-libraries.ts')).href);
}

// `ampmesh-slim` lists the libraries as its peers.
test.for(['dependencies', 'optionalDependencies', 'peerDependencies'])(
  'the command that installs a library has its version from %s',
  async (field) => {
    const { writeInstallCommand } = await loadIn({ [field]: { esbuild: '1.2.3' } });
    expect(writeInstallCommand(['esbuild'])).toBe('npm install --global esbuild@1.2.3');
  },
);
