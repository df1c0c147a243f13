/** Completes a streamed answer, whether it came from a lead's draft, from other agents or from the cache. */
import { composeAnswer } from '../answer/index.ts';
import type { AskInit, JobResult } from '../job/index.ts';

/** After `run`, the pieces that `init.onText` got since the last `onTextReset` add up to the final answer. */
export async function streamAnswer<
  Init extends Pick<AskInit, 'onText' | 'onTextReset'>,
  Result extends JobResult,
>(init: Init, run: (init: Init) => Promise<Result>): Promise<Result> {
  if (init.onText === undefined) return run(init);
  let shown = '';
  function onText(piece: string): void {
    shown += piece;
    init.onText!(piece);
  }
  function onTextReset(): void {
    shown = '';
    init.onTextReset?.();
  }
  const result = await run({ ...init, onText, onTextReset });
  const { text } = composeAnswer(result);
  if (!text.startsWith(shown)) onTextReset();
  if (text !== shown) onText(text.slice(shown.length));
  return result;
}
