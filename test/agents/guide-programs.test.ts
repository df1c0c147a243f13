/** Runs the TypeScript programs of the guides in virtual time. `guide-programs.system.test.ts` runs the others. */
import type { AgentDefinition } from 'ampmesh';
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { listGuidePrograms, shortenLike, withoutName } from './guide-programs.ts';

const llm = ({ prompt }: { prompt: string }) => (prompt.includes('invoice') ? 'billing' : 'repairs');

test.for(listGuidePrograms('ts'))('$file prints what its guide shows', async ({ path, shown }) => {
  const agents = Object.values<AgentDefinition | AgentDefinition[]>(await import(path)).flat();

  await testMesh({ llm }, async (mesh) => {
    await mesh.start(...agents);
    const printed = () => mesh.logs.map(withoutName);
    // After a timeout, the comparison below shows what is wrong.
    await mesh.until(() => printed().includes(shown.at(-1)!), 240_000).catch(() => undefined);
    await mesh.sleep(5_000);

    expect(shortenLike(shown, printed())).toEqual(shown);
  });
});
