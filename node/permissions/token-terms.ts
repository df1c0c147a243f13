/**
 * The skills and the budget of an issued token. Its record has them as words among its permissions. A node of an earlier
 * release ignores those words, so there a token for skills may do nothing.
 */
import * as z from 'zod';
import { limits } from '../../protocol/limits.ts';
import type { BudgetLimit } from '../../protocol/models/model-budgets.ts';
import { sizeKinds } from '../../protocol/models/thinking.ts';
import type { Operation } from './operations.ts';

/** A record has 16 words, of which two are for the budget. Each holds at least one skill. */
const skillWordsMax = 14;

export const tokenTermsShape = {
  /** `NAME`, or `NAME~ENVIRONMENT`. */
  skills: z
    .array(z.string().regex(/^[a-z][\w-]{0,47}(~[a-z0-9-]{1,32})?$/i, 'is not the name of a skill'))
    .min(1)
    .optional(),
  budget: z
    .strictObject({
      tokens: z.int().min(1).optional(),
      cost: z.number().positive().max(1e9).optional(),
      per: z.enum(['day', 'month']),
    })
    .refine(({ tokens, cost }) => (tokens ?? cost) !== undefined, 'needs `tokens` or `cost`')
    .optional(),
};
export type TokenTerms = z.infer<z.ZodObject<typeof tokenTermsShape>>;

/**
 * The only operations that a token for skills allows. The node makes each call, after it has checked the skill's
 * name.
 */
export const skillOperations: ReadonlySet<string> = new Set<Operation>([
  'GET /skills',
  'GET /skills/:name',
  'POST /skills/:name',
  'GET /skills/:name/calls/:id',
  'DELETE /skills/:name/calls/:id',
  'GET /shared-models/usage',
]);

const skillsStart = 'skills:';
const budgetForm = /^budget:(tokens|cost)=(.+)\/(day|month)$/;

/** Returns `undefined` if the skills do not fit into a record. */
export function writeTokenTerms({ skills = [], budget }: TokenTerms): readonly string[] | undefined {
  const words: string[] = [];
  for (const skill of new Set(skills)) {
    const longer = `${words.at(-1)},${skill}`;
    if (words.length > 0 && longer.length <= limits.nameLengthMax) words[words.length - 1] = longer;
    else words.push(skillsStart + skill);
  }
  if (words.length > skillWordsMax) return undefined;

  const limited = sizeKinds.filter((kind) => budget?.[kind] !== undefined);
  return [...words, ...limited.map((kind) => `budget:${kind}=${budget![kind]}/${budget!.per}`)];
}

export function readTokenSkills(words: readonly string[]): readonly string[] {
  return words.flatMap((word) =>
    word.startsWith(skillsStart) ? word.slice(skillsStart.length).split(',') : [],
  );
}

export function readTokenBudget(words: readonly string[]): readonly BudgetLimit[] {
  return words.flatMap((word) => {
    const [, kind, limit, per] = budgetForm.exec(word) ?? [];
    return kind === undefined ? [] : ({ kind, per, limit: Number(limit), isPersonal: true } as BudgetLimit);
  });
}
