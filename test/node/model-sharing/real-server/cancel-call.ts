/** Cancels `self.llm` while llama.cpp writes its reply. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { until } from '../../../harness/nodes.ts';
import { countingPrompt, type RealScene } from './real-scene.ts';

const cancelAfterTokens = 10;
/** llama.cpp notices that the caller of a whole reply has gone only after a second in which it has answered nobody. */
const quietMs = 2_000;

/** Resolves with the tokens that the server has written, once its slot is free. */
export async function cancelCall({ caller, chat, readSlot }: RealScene): Promise<number> {
  // The slot shows the count of its last call until the next one writes.
  await (await chat({ max_tokens: 1 })).text();

  const cancelled = new AbortController();
  const refused = expect(caller.llm(countingPrompt, { signal: cancelled.signal })).rejects.toThrow();
  await until(async () => (await readSlot())!.writtenCount >= cancelAfterTokens);
  cancelled.abort();
  await refused;

  do {
    await sleep(quietMs);
  } while ((await readSlot())!.isBusy);

  // Without the cancellation, it would fill the window of 1,024 tokens.
  const { writtenCount } = (await readSlot())!;
  expect(writtenCount).toBeLessThan(900);
  return writtenCount;
}
