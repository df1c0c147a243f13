/** The schema of a workflow file. Each error message continues a sentence that starts with the field's name. */
import { closest, distance } from 'fastest-levenshtein';
import * as z from 'zod';
import { parseDurationMs } from '../../../protocol/formatting/duration.ts';

/** Size limits. `tasksMax` and `filesMax` apply per run, or per round of a recurring workflow. */
export const flowLimits = {
  stepsMax: 500,
  tasksMax: 2_000,
  filesMax: 128,
  itemsMax: 500,
  lengthMax: 2 ** 22,
} as const;

export function suggestName(given: string, known: readonly string[]): string {
  if (known.length === 0) return '';
  const nearest = closest(given, known);
  return distance(given, nearest) <= 2
    ? `Did you mean "${nearest}"?`
    : `There are: ${known.slice(0, 30).join(', ')}.`;
}

function fields<Shape extends z.ZodRawShape>(shape: Shape, example: string) {
  return z.strictObject(shape, {
    error(issue) {
      if (issue.code !== 'unrecognized_keys') return `must look like ${example}`;
      const key = issue.keys[0]!;
      if (issue.input?.[key] === null) return 'is not a field. Put a text that holds a comma between quotes';
      return `is not a field here. ${suggestName(key, Object.keys(shape))}`;
    },
  });
}

const words = (lengthMax: number) =>
  z
    .string({
      error: ({ input }) =>
        input == null ? 'is missing. Enter a text' : 'must be a string. Put it in quotes',
    })
    .trim()
    .min(1, 'is empty. Enter a text')
    .max(lengthMax, `must be at most ${lengthMax} characters long`);
const text = words(100_000);
const line = words(1_000);
const plain = z.union([words(200), z.number(), z.boolean()], { error: 'must be a word' }).transform(String);
const whole = (max: number) =>
  z
    .int({ error: `must be a whole number from 1 to ${max}` })
    .min(1)
    .max(max);
const oneOf = <const Words extends readonly string[]>(all: Words) =>
  z.enum(all, { error: `must be one of ${all.join(', ')}` });

/** Accepts a list, or a single item in place of a list. */
function listOf<Item extends z.ZodType>(item: Item, min = 1, max: number = flowLimits.itemsMax) {
  const error = `must list ${min} to ${max} items`;
  return z.preprocess(
    (given: z.input<Item> | readonly z.input<Item>[]) => (Array.isArray(given) ? given : [given]),
    z.array(item).min(min, error).max(max, error),
  );
}

/** Accepts a bare string as shorthand for `{ [field]: text }`. */
function orText<Whole extends z.ZodType>(field: string, all: Whole) {
  return z.preprocess(
    (given: string | z.input<Whole>) => (typeof given === 'string' ? { [field]: given } : given),
    all,
  );
}

export const flowNameForm = /^\p{L}[\p{L}\p{N}_-]{0,39}$/u;

function byName<Item extends z.ZodType>(item: Item, example: string, max = 32) {
  return z
    .record(z.string().regex(flowNameForm), item, {
      error: ({ code }) =>
        code === 'invalid_key'
          ? 'is not a valid name: use a letter, then up to 39 letters, digits, "-" or "_"'
          : `must give each entry a name, like ${example}`,
    })
    .refine(
      (all) => Object.keys(all).length > 0 && Object.keys(all).length <= max,
      `must have 1 to ${max} entries`,
    );
}

const spanAdvice = 'must be a time from 1s to 24d, like 30s, 5m, 2h or 7d';
/** Read as ms. The platform's timers end at 24.8 days. */
const span = z
  .string({ error: spanAdvice })
  .transform((text) => parseDurationMs(text) ?? 0)
  .refine((ms) => ms >= 1_000 && ms <= 24 * 86_400_000, spanAdvice);

const group = listOf(
  orText('who', fields({ who: line, count: whole(32).default(1) }, '{ count: 2, who: Knows this product }')),
  1,
  32,
);
const callContext = orText(
  'ask',
  fields({ ask: text, who: line.optional() }, '{ ask: Withdraw it, who: Publishes }'),
);
const member = <More extends z.ZodRawShape>(more: More) =>
  orText('who', fields({ who: line, ...more }, '{ who: Writes code }'));
const teamOf = <Member extends z.ZodType>(member: Member) => byName(member, '{ coder: Writes code }');

const common = {
  after: listOf(line, 0).default([]),
  if: listOf(line).optional(),
  with: listOf(line, 0).optional(),
  does: listOf(line).optional(),
  optional: z.boolean({ error: 'must be true or false' }).optional(),
  tries: whole(10).optional(),
  timeout: span.optional(),
};
const step = <Shape extends z.ZodRawShape>(shape: Shape) =>
  fields({ ...shape, ...common }, '{ ask: Write it }');

/** The schema of each kind of step. A step's kind is the first of these fields that it has. */
export const stepForms = {
  ask: step({
    ask: text,
    who: group.optional(),
    options: listOf(plain, 2, 32).optional(),
    each: z
      .union([line, z.array(z.json()).max(flowLimits.itemsMax)], {
        error: `must list up to ${flowLimits.itemsMax} items, or name a step or value`,
      })
      .optional(),
    merge: oneOf(['all', 'vote', 'confidence', 'synthesis']).optional(),
    by: line.optional(),
    quorum: whole(flowLimits.itemsMax).optional(),
    undo: callContext.optional(),
  }),
  review: step({
    review: line,
    by: group,
    for: text.optional(),
    until: oneOf(['accepted', 'majority']).default('accepted'),
    rounds: whole(20).default(3),
  }),
  supervise: step({
    supervise: text,
    who: line,
    team: teamOf(member({ team: teamOf(member({ team: teamOf(member({})).optional() })).optional() })),
    rounds: whole(20).default(3),
  }),
  chat: step({
    chat: text,
    among: teamOf(member({})),
    speaker: oneOf(['turn', 'relevance', 'model', 'hand', 'moderator']).default('turn'),
    by: line.optional(),
    until: oneOf(['agreement']).optional(),
    rounds: whole(50).default(3),
    time: span.optional(),
    word: line.optional(),
  }),
  handoff: step({ handoff: text, among: teamOf(member({ sees: listOf(line, 0).optional() })) }),
  team: step({ team: text }),
  call: step({
    call: line.regex(/^[a-z][\w-]{0,47}$/i, 'must be the name of a skill'),
    input: z.json().optional(),
    key: plain.optional(),
  }),
  person: step({ person: text, options: listOf(plain, 2, 32).optional() }),
  end: step({ end: text }),
  fail: step({ fail: text }),
};

export type StepKind = keyof typeof stepForms;
export const stepKinds = Object.keys(stepForms) as readonly StepKind[];
/** A step as it is written. */
export type WrittenStep<Kind extends StepKind = StepKind> = z.input<(typeof stepForms)[Kind]>;
export type FlowStep<Kind extends StepKind = StepKind> = {
  [One in Kind]: z.output<(typeof stepForms)[One]> & { readonly kind: One; readonly name: string };
}[Kind];

const ceiling = fields(
  {
    cost: z.number({ error: 'must be an amount above 0, without a currency' }).positive().max(1e9).optional(),
    tokens: whole(1e12).optional(),
    tasks: whole(1e9).optional(),
  },
  '{ cost: 2.50, tokens: 200000, tasks: 40 }',
);
const phrases = listOf(line.regex(/[\p{L}\p{N}]/u, 'must hold a word'), 0).default([]);

export const rulesForm = fields(
  { never: phrases, person: phrases, budget: ceiling.optional(), daily: ceiling.optional() },
  '{ never: [delete backups], person: [publish], budget: { cost: 5 } }',
);
export type FlowRules = z.output<typeof rulesForm>;
export type WrittenRules = z.input<typeof rulesForm>;

const steps = byName(z.custom<WrittenStep>(), 'notes: { ask: Write release notes }', flowLimits.stepsMax);

export const flowForm = fields(
  {
    name: words(100).optional(),
    goal: text.optional(),
    set: byName(z.json(), '{ version: "1.4" }', 200).optional(),
    steps: steps.optional(),
    result: text.optional(),
    must: listOf(line, 0).default([]),
    rules: rulesForm.optional(),
    on: fields(
      {
        cron: line.optional(),
        timezone: line.default('UTC'),
        every: span.optional(),
        memory: line.optional(),
        queue: line.regex(/^[\w.:-]{1,64}$/, 'must be the name of a queue').optional(),
        files: listOf(line).optional(),
      },
      '{ cron: "0 3 * * *" } or { every: 1h }',
    ).optional(),
    loop: fields(
      { look: text, who: group, actions: steps, most: whole(100).default(10), tries: whole(10).default(3) },
      '{ look: What is wrong?, who: Watches servers, actions: { fix: { ask: "Fix {{gap}}" } } }',
    ).optional(),
    tell: callContext.optional(),
  },
  'steps: { notes: { ask: Write release notes } }',
);
/** The content of a workflow file, before defaults are applied. */
export type WrittenFlow = z.input<typeof flowForm>;

export interface Flow extends Omit<z.output<typeof flowForm>, 'steps' | 'set'> {
  /** The steps (or a loop's actions) in dependency order. */
  readonly steps: readonly FlowStep[];
  /** The transitive predecessors of each step. */
  readonly earlier: ReadonlyMap<string, ReadonlySet<string>>;
  readonly values: ReadonlyMap<string, unknown>;
}
