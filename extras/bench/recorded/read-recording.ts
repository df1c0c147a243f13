/** Reads the replies that real LLMs gave to the exam questions of MMLU-Pro (Wang et al. 2024). */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import type { EvalCase } from '../../../apps/scores/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { createRandom } from '../../../sim/clock/random.ts';

export interface Recording {
  /** Each question starts with "Question N.", where N is its position. */
  readonly cases: readonly EvalCase[];
  repliesOf(model: string): readonly string[];
}

const caseSchema = z.object({
  question: z.string(),
  answers: z.array(z.string()).min(1),
  subject: z.string(),
});
const outputSchema = z.object({
  question: z.string(),
  options: z.array(z.string()),
  answer: z.string(),
  category: z.string(),
  generated_text: z.string().nullish(),
  model_outputs: z.string().nullish(),
});

/**
 * The folder has either the unpacked `model_outputs_MODEL_5shots.json` files of the repository's `eval_results`, or
 * `cases.json` and a `MODEL.json` with each model's replies in the same order.
 * @throws AmpError AMP-1502 if it has neither, or lacks one of the models
 */
export function readRecording(folder: string, models: readonly string[]): Recording {
  const read = <Row>(name: string, schema: z.ZodType<Row>): Row[] => {
    try {
      const rows: unknown[] = JSON.parse(readFileSync(join(folder, name), 'utf8'));
      // The published outputs have some stray strings between their rows.
      return z
        .array(schema)
        .parse(name.startsWith('model_outputs') ? rows.filter((row) => typeof row === 'object') : rows);
    } catch (cause) {
      throw new AmpError(
        'AMP-1502',
        `${join(folder, name)} cannot be read: ${String(cause).slice(0, 200)}`,
        {},
        cause,
      );
    }
  };
  if (existsSync(join(folder, 'cases.json'))) {
    const replies = new Map(models.map((model) => [model, read(`${model}.json`, z.string())]));
    return { cases: read('cases.json', caseSchema).map(toCase), repliesOf: (model) => replies.get(model)! };
  }
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const outputs = models.map((model) => {
    const start = `model_outputs_${model}_5shots`;
    const rows = read(
      names.find((name) => name.startsWith(start) && name.endsWith('.json')) ?? `${start}.json`,
      outputSchema,
    );
    return new Map(rows.map((row) => [JSON.stringify([row.question.trim(), row.options]), row]));
  });
  const keys = [...outputs[0]!.keys()].filter((key) => outputs.every((rows) => rows.has(key))).sort();
  const cases = keys.map((key, number) => {
    const { question, options, answer, category } = outputs[0]!.get(key)!;
    const listed = options.map((text, at) => `(${String.fromCharCode(65 + at)}) ${text}`).join('\n');
    const text = `Question ${number}. ${question.trim()}\n${listed}\nEnd with "The answer is (X)".`;
    return toCase({ question: text, answers: [`answer is (${answer})`], subject: category });
  });
  const replies = outputs.map((rows) =>
    keys.map((key) => rows.get(key)!.generated_text ?? rows.get(key)!.model_outputs ?? ''),
  );
  return { cases, repliesOf: (model) => replies[models.indexOf(model)]! };
}

/** Sums with invented voters, for a run without data. The earlier a model is in the list, the more often it is right. */
export function inventRecording(models: readonly string[], count: number): Recording {
  const cases = Array.from({ length: count }, (_, at) =>
    toCase({
      question: `Question ${at}. What is ${at} plus 1,000,000?`,
      answers: [String(at + 1_000_000)],
      subject: 'sums',
    }),
  );
  return {
    cases,
    repliesOf(model) {
      const random = createRandom(1 + models.indexOf(model));
      const share = 0.8 - (0.4 * models.indexOf(model)) / models.length;
      return cases.map((_, at) =>
        String(at + 1_000_000 + (random() < share ? 0 : 1 + Math.floor(random() * 4))),
      );
    },
  };
}

function toCase({ question, answers, subject }: z.infer<typeof caseSchema>): EvalCase {
  return { ask: question, answers, subject, attach: [], expect: [], avoid: [], facts: [] };
}
