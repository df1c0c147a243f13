import { expect, test } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';
import { draft } from './slow-llm.ts';

test.each([
  [{ maxTokens: 20 }, 'Raise `maxTokens`, which is 20.'],
  [{}, 'Ask for a shorter reply.'],
])('the caller of a skill learns the remedy for a reply that is cut off with %j', (init, remedy) =>
  testMesh({ llm: () => ({ text: 'bil', isCutOff: true }) }, async (mesh) => {
    const choosing = draft.handle((text, self) =>
      self.llm(text, { ...init, choices: ['billing', 'account'] }),
    );
    await mesh.start(defineAgent({ name: 'classifier', skills: [choosing] }));

    await expect(mesh.user.call(draft, 'I paid twice')).rejects.toThrow(remedy);
  }),
);
