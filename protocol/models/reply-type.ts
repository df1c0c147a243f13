/** The type of an LLM's reply: its JSON Schema for the server, and the parser of the text. */
import type { ZodLike } from '../programs/study.ts';

export interface ReplyType {
  readonly schema: Readonly<Record<string, unknown>>;
  /** Returns `undefined` if the text does not fit. */
  parse(text: string): { readonly value: unknown } | undefined;
}

export function toReplyType({
  choices,
  schema,
}: {
  readonly choices?: readonly unknown[] | undefined;
  readonly schema?: ZodLike<unknown> | undefined;
}): ReplyType | undefined {
  if (choices !== undefined) {
    const accept = (value: unknown) => {
      const at = choices.findIndex((choice) => String(choice) === String(value));
      return at < 0 ? undefined : { value: choices[at] };
    };
    const types = [...new Set(choices.map((choice) => typeof choice))];
    const typed = wrap({ type: types.length === 1 ? types[0] : types, enum: choices }, accept);
    // A server that ignores the schema may return the bare choice.
    return { ...typed, parse: (text) => typed.parse(text) ?? accept(text.trim()) };
  }
  if (schema === undefined) return undefined;
  const { $schema: _, ...described } = toPlain(schema.toJSONSchema());
  const accept = (value: unknown) => {
    const { success, data } = schema.safeParse(value);
    return success ? { value: data } : undefined;
  };
  if (described.type !== 'object') return wrap(described, accept);
  return { schema: described, parse: (text) => accept(findObject(text)) };
}

/** Hosted APIs accept only an object at the top of a schema. */
function wrap(answer: object, accept: (value: unknown) => ReturnType<ReplyType['parse']>): ReplyType {
  return {
    schema: toPlain({
      type: 'object',
      properties: { answer },
      required: ['answer'],
      additionalProperties: false,
    }),
    parse(text) {
      const found = findObject(text);
      return found !== undefined && 'answer' in found ? accept(found.answer) : undefined;
    },
  };
}

/** Reads a JSON object, also inside a code fence. */
function findObject(text: string): object | undefined {
  try {
    return JSON.parse(text.slice(text.indexOf('{'), text.lastIndexOf('}') + 1));
  } catch {
    return undefined;
  }
}

/** Copies data out of the model's realm. */
function toPlain(value: unknown): Record<string, unknown> {
  return JSON.parse(JSON.stringify(value));
}
