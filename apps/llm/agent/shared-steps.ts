/**
 * Checkpoints of a model's part in the job's space, for whichever agent makes the part next. Any member can write them, so
 * they reach the model as quoted text, never as its own turns, and no tool is called because of them.
 */
import * as z from 'zod';
import { type GrantedCall, withCheckpoints } from '../../jobs/job/index.ts';
import type { JobCallContext } from './job-call-context.ts';
import { type Block, clipToTokens } from './prompt.ts';

const savedSchema = z.object({
  format: z.literal(1),
  steps: z.array(z.string()),
  /** The text that the model has generated since the last step. */
  draft: z.string(),
});

/**
 * Each checkpoint holds all steps, so their size and number are limited. The step limit is twice the default
 * `budget.steps`.
 */
const stepTokensMax = 2_000;
const stepsMax = 50;
const goOn =
  'Your part was begun before, and interrupted. Use what is quoted of it above, do not repeat those steps, and write the whole text.';

/**
 * Calls `write` with a context that saves each step immediately and the draft every 60 s, and with prompt blocks for
 * what was saved earlier.
 */
export function withSharedSteps(
  { granted, part, callContext }: { granted: GrantedCall; part: string; callContext: JobCallContext },
  write: (callContext: JobCallContext, earlier: readonly Block[]) => Promise<string>,
): Promise<string> {
  return withCheckpoints<unknown, string>(granted, part, (kept) => {
    const before = savedSchema.safeParse(kept.state).data;
    const saved = { format: 1, steps: before?.steps.slice(-stepsMax) ?? [], draft: '' };
    const earlier = [
      ...saved.steps.map((text, at) => ({ label: `earlier step ${at + 1}`, text })),
      ...(before?.draft ? [{ label: 'earlier draft', text: before.draft }] : []),
    ];
    const saving: JobCallContext = {
      ...callContext,
      onText(piece) {
        callContext.onText(piece);
        saved.draft += piece;
        kept.state = saved;
      },
      onStep(text) {
        saved.steps = [...saved.steps, clipToTokens(text, stepTokensMax).toWellFormed()].slice(-stepsMax);
        saved.draft = '';
        return kept.checkpoint(saved);
      },
    };
    return write(saving, earlier.length === 0 ? [] : [...earlier, goOn]);
  });
}
