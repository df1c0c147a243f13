/** Asks an LLM for one of some choices or for a value of a schema, and checks its reply. */
import { toReplyType } from '../../../protocol/models/reply-type.ts';
import { fail } from '../agent/options.ts';
import { parse, type Schema, toJsonSchema } from '../skills/schema.ts';
import type { LlmChoice } from './llm-types.ts';

export interface ReplyForm {
  readonly schema: Readonly<Record<string, unknown>>;
  /** For servers that ignore the schema. */
  readonly instruction: string;
  /** @throws Error that says why the text does not fit */
  read(text: string): Promise<unknown>;
}

export interface ReplyFormInit {
  readonly choices?: readonly LlmChoice[];
  readonly schema?: Schema;
}

export function toReplyForm({ choices, schema }: ReplyFormInit): ReplyForm | undefined {
  if (choices !== undefined && schema !== undefined) {
    fail('`llm` takes `choices` or a `schema`, but not both.');
  }
  return choices === undefined ? schema && toSchemaForm(schema) : toChoiceForm(choices);
}

const dropReasoning = (text: string) => text.split('</think>').at(-1)!;

/** Case, quotes, emphasis and a full stop make no difference. Further words could, so they do not match. */
const toBare = (value: unknown) =>
  String(value)
    .toLowerCase()
    .replace(/^[\s"'`*]+|(?<![\s"'`*.!])[\s"'`*.!]+$/g, '');

/** Leaves the check to the caller. */
const acceptAny = (described: object) =>
  toReplyType({
    schema: { safeParse: (data: unknown) => ({ success: true, data }), toJSONSchema: () => described },
  })!;

function toChoiceForm(choices: readonly LlmChoice[]): ReplyForm {
  const listed = choices.map((choice) => JSON.stringify(choice)).join(', ');

  return {
    schema: toReplyType({ choices })!.schema,
    instruction: `Reply with only one of: ${listed}`,
    async read(reply) {
      const text = dropReasoning(reply).trim();
      const { value = text } = acceptAny({}).parse(text) ?? {};
      const similar = choices.filter((choice) => toBare(choice) === toBare(value));
      const chosen =
        similar.length === 1 ? similar[0] : similar.find((choice) => String(choice) === String(value));
      if (chosen === undefined) throw new Error(`It is none of ${listed}.`);
      return chosen;
    },
  };
}

function toSchemaForm(schema: Schema): ReplyForm {
  const type = acceptAny(
    toJsonSchema(schema) ?? fail('The `schema` of `llm` must have a JSON Schema, as those of Zod do.'),
  );

  return {
    schema: type.schema,
    instruction: `Reply with only JSON of this schema: ${JSON.stringify(type.schema)}`,
    read: (reply) => parse('It', schema, type.parse(dropReasoning(reply))?.value),
  };
}
