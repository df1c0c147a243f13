/** A person's answer to a skill's question, which is typed as one line. */
import { parseJsonExactly } from '../json.ts';

type AnswerSchema = Readonly<Record<string, unknown>>;

/** The hint that follows the question. */
export function describeAnswers(schema: AnswerSchema = {}): string {
  if (Array.isArray(schema.enum)) return ` [${schema.enum.join('/')}]`;
  if (schema.type === 'boolean') return ' [y/n]';
  return schema.type === 'object' || schema.type === 'array'
    ? ` [JSON that fits ${JSON.stringify(schema)}]`
    : '';
}

/** An empty line declines. A line that is no JSON stays a text, and the asker says why that does not fit. */
export function readAnswer(line: string, schema: AnswerSchema = {}): unknown {
  if (line === '') return undefined;
  if (schema.type === 'string') return line;
  if (schema.type === 'boolean' && /^(y|yes|n|no)$/i.test(line)) return /^y/i.test(line);

  try {
    return parseJsonExactly(line);
  } catch {
    return line;
  }
}
