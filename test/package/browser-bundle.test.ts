/** What a bundler keeps of `ampmesh` and `ampmesh/client` for an agent that uses only the core. */
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import * as client from '../../client.ts';
import * as root from '../../index.ts';

async function listBundled(names: string): Promise<string[]> {
  const { metafile } = await build({
    stdin: { contents: `export { ${names} } from '../../client.ts';`, resolveDir: import.meta.dirname },
    bundle: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform: 'browser',
  });
  const inputs = Object.values(metafile.outputs).flatMap((output) => Object.entries(output.inputs));
  return inputs.filter(([, { bytesInOutput }]) => bytesInOutput > 0).map(([path]) => path);
}

test('a plain agent’s browser bundle has no application code', async () => {
  const isApplication = (path: string) => /^apps\/|node_modules\/(marked|n2words|croner)\//.test(path);
  const plain = await listBundled('connectAgent, defineAgent, defineSkill, startAgents');
  expect(plain).toContain('client/define/agent/define-agent.ts');
  expect(plain.filter(isApplication)).toEqual([]);
  expect((await listBundled('ask')).some(isApplication)).toBe(true);
});

test('a plain agent’s browser bundle has at most 335 kB gzipped', async () => {
  const { outputFiles } = await build({
    stdin: {
      contents: "export { defineAgent, defineSkill, startAgents } from 'ampmesh';",
      resolveDir: import.meta.dirname,
    },
    bundle: true,
    minify: true,
    write: false,
    format: 'esm',
    platform: 'browser',
  });
  expect(gzipSync(outputFiles[0]!.contents).length).toBeLessThanOrEqual(335_000);
});

test('the root exports at most 25 values, which `ampmesh/client` has too', () => {
  expect(Object.keys(root).length).toBeLessThanOrEqual(25);
  expect(Object.entries(client).filter(([name]) => name in root)).toEqual(Object.entries(root));
});

test('the root loads in a browser, and of the applications imports only what reads and starts stored work', async () => {
  const { metafile } = await build({
    stdin: { contents: "export * from 'ampmesh';", resolveDir: import.meta.dirname },
    bundle: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform: 'browser',
  });
  const paths = Object.keys(metafile.inputs);
  const folders = paths.flatMap((path) => /^(apps\/)?\w+(?=\/)/.exec(path)?.[0] ?? []);
  const storedWork = ['apps/runs', 'apps/batches', 'apps/workflows', 'apps/jobs'];
  expect(new Set(folders)).toEqual(new Set(['client', 'crdt', 'node_modules', 'protocol', ...storedWork]));
  expect(paths.filter((path) => /(carry-batch|-runner)\.ts$/.test(path))).toEqual([]);
});
