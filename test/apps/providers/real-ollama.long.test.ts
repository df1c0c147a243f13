/** `self.llm` on a real Ollama at `AMPMESH_TEST_LLM`, whose model has a window of 4,096 tokens at most. */

import { beforeAll, describe, expect, test } from 'vitest';
import { namedLlm } from '../../harness/real-llm.ts';
import { useScene } from '../../node/model-sharing/scene.ts';
import { type Askers, startAskers } from './askers.ts';

const url = namedLlm?.url;
const scene = useScene();
let askers: Askers;

describe.skipIf(url === undefined).for(['ts', 'py'])('%s', (name) => {
  beforeAll(async () => {
    if (askers !== undefined) return;
    await scene.start(1, []);
    scene.share(0, 'ollama', { url: url!, only: [namedLlm!.name] });
    await scene.untilListed(namedLlm!.name.includes(':') ? namedLlm!.name : `${namedLlm!.name}:latest`, 1);
    askers = await startAskers(scene);
  }, 300_000);

  test('a schema with a date and a pattern gives a checked value', async () => {
    const order = await askers.ask(
      name,
      'order',
      'The order is due on 2026-03-01, and its zip is 10115. Give its due and zip.',
    );
    console.log(name, order);
    expect(JSON.parse(order)).toEqual({
      due: expect.stringMatching(/^\d{4}-\d\d-\d\d$/),
      zip: expect.stringMatching(/^\d{5}$/),
    });
  });

  test('a prompt beyond the window is refused', () => {
    const prompt = `Is there an error in this log?\nERROR disk full\n${'INFO the request was served\n'.repeat(900)}`;
    return expect(askers.ask(name, 'choice', prompt)).rejects.toThrow(/prompt is too long/);
  });
});
