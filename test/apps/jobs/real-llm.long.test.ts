/** A real, small LLM answers through the mesh about as well as it does alone. */
import { expect, onTestFinished, test } from 'vitest';
import { ask, composeAnswer } from '../../../client.ts';
import { hasRealLlm, startRealLlm } from '../../harness/real-llm.ts';
import { openWorkshop } from '../llm/workshop.ts';

test.runIf(hasRealLlm())(
  'a real LLM answers alone in two calls, and combines what two agents know',
  { timeout: 600_000 },
  async () => {
    const { url, name, stop } = await startRealLlm();
    const shop = await openWorkshop([{}]);
    onTestFinished(() => shop.stop().then(stop));
    const model = { url, name, temperature: 0, maxTokens: 100 };
    await shop.start('geography', { can: 'Answers questions about geography', model });
    await shop.start('parts', {
      can: 'Knows parts',
      instructions: 'The valve P-4 is made by the company Douro Works.',
      model,
    });
    await shop.start('makers', {
      can: 'Knows makers',
      instructions: 'The company Douro Works is based in the city of Porto.',
      model,
    });
    const simple = await ask(shop.asker, { query: 'What is the capital of Italy?', firstOfferMs: 60_000 });
    expect([simple.end, simple.spent?.calls]).toEqual(['complete', 2]);
    expect(composeAnswer(simple).text.slice(0, 300)).toContain('Rome');
    const joint = await ask(shop.asker, {
      query: 'In which city is the company based that makes the valve P-4?',
    });
    expect(composeAnswer(joint).text).toMatch(/Porto.*Sources: \[1\]/s);
  },
);
