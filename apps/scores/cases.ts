/** Questions with known answers. */
import { readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import { AmpError } from '../../protocol/errors.ts';
import { parseJsonExactly } from '../../protocol/json.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';

const texts = z.preprocess((given) => [given ?? []].flat(), z.array(z.coerce.string().min(1))).default([]);
const caseForm = z
  .strictObject({
    ask: z.string().min(1),
    /** Paths. */
    attach: texts,
    /** A right reply contains all of these, and none of `avoid`. */
    expect: texts,
    avoid: texts,
    /** Its final answer is one of these. */
    answers: texts,
    /** Texts that hold the answer. In a team, each is known to one agent only. */
    facts: texts,
    subject: z.string().min(1).optional(),
    /** The labels from which a reply must choose. */
    options: z.array(z.string()).readonly().optional(),
  })
  .refine(({ expect, avoid, answers }) => [expect, avoid, answers].flat().length > 0, 'needs an answer');

export type EvalCase = Readonly<z.infer<typeof caseForm>>;

/** A line of a public data set, whose other fields may hold anything. */
const questionForm = z.object({
  question: z.string(),
  answers: texts,
  answer: z.unknown().optional(),
  sources: texts,
  subject: caseForm.shape.subject.catch(undefined),
  options: caseForm.shape.options.catch(undefined),
});

/**
 * Reads a YAML or JSON list, JSON Lines, or a folder with `questions.jsonl`.
 * @throws AmpError AMP-1502 with the position of the mistake
 */
export function parseCases(path: string, readFile: (path: string) => Uint8Array = readFileSync): EvalCase[] {
  const file = statSync(path, { throwIfNoEntry: false })?.isDirectory()
    ? join(path, 'questions.jsonl')
    : path;
  const locate = (name: string) => resolve(dirname(file), name);
  const read = (name: string) => decodeSavedText(readFile(name));
  let place = file;

  function readCase(item: object): EvalCase {
    if (!('question' in item)) {
      const example = caseForm.parse(item);
      return { ...example, attach: example.attach.map(locate) };
    }
    const { question, answers, answer, sources, ...labels } = questionForm.parse(item);
    const facts = sources.map((source) => read(locate(source)).trim());
    return caseForm.parse({
      ask: question,
      answers: answers.length > 0 ? answers : answer,
      facts,
      ...labels,
    });
  }

  try {
    const isLines = file.endsWith('.jsonl');
    // In YAML, every value is text: "1.50" stays as it is written.
    const parseList = file.endsWith('.json')
      ? parseJsonExactly
      : (text: string) => parse(text, { schema: 'failsafe' });
    const items = isLines ? read(file).split('\n') : parseList(read(file));
    const cases = z
      .array(z.any())
      .parse(items)
      .flatMap((item, at) => {
        place = `${isLines ? 'Line' : 'Case'} ${at + 1} of ${file}`;
        if (!isLines) return readCase(item);
        return item.trim() === '' ? [] : readCase(parseJsonExactly(item) as object);
      });
    if (cases.length === 0) throw new Error('it is empty');
    return cases;
  } catch (cause) {
    const problem = cause instanceof z.ZodError ? z.prettifyError(cause) : String(cause);
    throw new AmpError(
      'AMP-1502',
      `${place} cannot be read: ${problem.replaceAll(/\s+/g, ' ').slice(0, 300)}`,
      { file },
      cause,
      'Write YAML such as "- { ask: …, expect: … }", or JSON Lines such as {"question": …, "answers": […]}.',
    );
  }
}
