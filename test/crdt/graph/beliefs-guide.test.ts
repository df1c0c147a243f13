/** Runs the recipes for checkers in `docs/memory.md`. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { testMesh } from 'ampmesh/testing';
import { afterAll, expect, test } from 'vitest';

const page = readFileSync(new URL('../../../docs/memory.md', import.meta.url), 'utf8');
const [, ...recipes] = [...page.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, text]) => text!);
// Inside the clone, the programs find the package by its name.
mkdirSync('.scratch', { recursive: true });
const folder = mkdtempSync(resolve('.scratch/beliefs-guide-'));
afterAll(() => rmSync(folder, { recursive: true }));

function load(name: string, text: string) {
  writeFileSync(join(folder, name), text);
  return import(join(folder, name));
}

const [late, pooled] = await Promise.all(
  recipes.map((recipe, at) =>
    load(
      `recipe${at}.ts`,
      `import { defineAgent } from 'ampmesh';
      export const probes = [];
      const probe = (subject) => new Promise((done) => setTimeout(done, 2_000, probes.push(subject) && 'up'));
      export const define = (name) => defineAgent({ name, ${recipe} });`,
    ),
  ),
);

test('checkers that start late confirm a standing report', () =>
  testMesh(async (mesh) => {
    await mesh.user.graph.set('db', 'state', 'up');
    for (const node of [1, 2]) await mesh.startOn(node, late.define(`checker${node}`));
    await mesh.sleep(5_000);

    expect((await mesh.user.graph.get('db', 'state'))?.status).toBe('fact');
  }));

test('in a pool that sleeps, only a few check a claim', () =>
  testMesh(async (mesh) => {
    await mesh.start(...Array.from({ length: 21 }, (_, at) => pooled.define(`checker${at}`)));
    await mesh.user.graph.set('db', 'state', 'up');
    await mesh.sleep(105_000);

    expect((await mesh.user.graph.get('db', 'state'))?.status).toBe('fact');
    expect(pooled.probes.length).toBeLessThan(10);
  }));
