/** Runs the program with an LLM in `docs/traces.md`. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { testMesh } from 'ampmesh/testing';
import { afterAll, expect, test } from 'vitest';
import { janitor } from '../../../examples/guides/rooms.ts';

const page = readFileSync(new URL('../../../docs/traces.md', import.meta.url), 'utf8');
// Inside the clone, the programs find the package by its name.
mkdirSync('.scratch', { recursive: true });
const folder = mkdtempSync(resolve('.scratch/traces-guide-'));
afterAll(() => rmSync(folder, { recursive: true }));

for (const [, name, text] of page.matchAll(/^```ts\n\/\/ (\S+)\n(.*?)^```$/gms)) {
  writeFileSync(join(folder, name!), text!);
}
const { desk, report } = await import(join(folder, 'desk.ts'));

test('two judgements of an LLM call the janitor, and one does not', () =>
  testMesh({ nodes: 1, llm: ({ prompt }) => (prompt.includes('crumbs') ? 'Yes.' : 'No.') }, async (mesh) => {
    await mesh.start(janitor, desk);
    for (const remark of ['I saw crumbs', 'Good coffee', 'More crumbs']) {
      await mesh.user.call(report, remark);
      await mesh.sleep(2_000);
    }
    expect(mesh.logs.map((line) => line.split(' ')[1])).toEqual(['ignores', 'cleans']);
  }));
