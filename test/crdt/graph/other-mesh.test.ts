import { expect, onTestFinished, test } from 'vitest';
import { nodesInProcess } from '../../harness/nodes.ts';

test('starting with a mistyped mesh name loses nothing of the knowledge graph', async () => {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  /** Starts in a mesh, adds a claim, and returns the claims known there. */
  async function visit(name: string, text: string) {
    const node = await mesh.restart(0, { mesh: name });
    const agent = await mesh.host(node, text, []);
    await agent.askNode({ type: 'claim', space: 'commons', claim: { type: 'hypothesis', text } });
    const { items } = await agent.query('graph', undefined, { space: 'commons' });
    agent.close();
    await node.stop();
    return [...new Set(JSON.stringify(items).match(/note-\d/g))].sort();
  }
  expect(await visit('lab', 'note-1')).toEqual(['note-1']);
  expect(await visit('lba', 'note-2')).toEqual(['note-2']);
  expect(await visit('lab', 'note-3')).toEqual(['note-1', 'note-3']);
});
