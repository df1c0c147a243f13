/** Requests, replies and errors of `/v1/chat/completions`, as vLLM reads and writes them. */
import * as z from 'zod';
import { parseJson } from '../../protocol/models/apis/index.ts';
import type { ModelBill, ModelFailure, SimulatedRequest } from './model-server-types.ts';
import { charsPerToken } from './prefix-cache.ts';

const limit = z.int().min(1).nullish();
const chatSchema = z.looseObject({
  model: z.string(),
  messages: z.array(z.looseObject({ role: z.string(), content: z.unknown().optional() })).min(1),
  tools: z.unknown().optional(),
  max_tokens: limit,
  max_completion_tokens: limit,
  stream: z.boolean().nullish(),
  stream_options: z
    .looseObject({ include_usage: z.boolean().optional(), continuous_usage_stats: z.boolean().optional() })
    .nullish(),
  response_format: z
    .looseObject({ json_schema: z.looseObject({ schema: z.looseObject({}) }).optional() })
    .nullish(),
});

export interface Chat extends SimulatedRequest {
  readonly body: z.infer<typeof chatSchema>;
  /** The prompt after the chat template. A later turn begins with it and its reply. */
  readonly text: string;
}

export const countTokens = (text: string) => Math.ceil(text.length / charsPerToken);

export const toText = (content: unknown) =>
  typeof content === 'string' ? content : JSON.stringify(content ?? null);

/** Returns `undefined` for a request that is invalid. */
export function readChat(json: string): Chat | undefined {
  const body = chatSchema.safeParse(parseJson(json)).data;
  if (body === undefined) return undefined;

  const tools = body.tools === undefined ? '' : JSON.stringify(body.tools);
  const turns = body.messages.map(({ role, content }) => `<${role}>${toText(content)}\n`);
  const text = `${tools}${turns.join('')}<assistant>`;
  return { body, text, prompt: toText(body.messages.at(-1)!.content), inputTokens: countTokens(text) };
}

export function toError(status: number, type: string, message: string): ModelFailure {
  return { status, body: { error: { message, type, param: null, code: status } } };
}

/** The filler begins with `id`, because the mesh recognises a conversation by its replies. */
export function writeFiller({ body }: Chat, id: string, tokens: number): string {
  const length = Math.max(1, Math.round(tokens)) * charsPerToken;
  const schema = body.response_format?.json_schema?.schema;
  return schema ? JSON.stringify(findValue(schema)) : id.padEnd(length, ' lorem').slice(0, length);
}

type JsonSchema = z.core.JSONSchema.BaseSchema;

/** The first value of a schema. It ignores patterns, formats and references. */
function findValue(schema: JsonSchema): unknown {
  const alternative = (schema.anyOf ?? schema.oneOf)?.[0];
  if (alternative !== undefined) return findValue(alternative);
  if (schema.const !== undefined) return schema.const;
  if (schema.enum !== undefined) return schema.enum[0];

  switch ([schema.type].flat()[0]) {
    case 'object': {
      const fields = Object.entries(schema.properties ?? {});
      return Object.fromEntries(fields.map(([name, field]) => [name, findValue(field as JsonSchema)]));
    }
    case 'array':
      return Array.from({ length: schema.minItems ?? 0 }, () =>
        findValue((schema.items ?? {}) as JsonSchema),
      );
    case 'string':
      return 'lorem'.padEnd(schema.minLength ?? 0, 'm').slice(0, schema.maxLength);
    case 'number':
    case 'integer':
      return Math.min(Math.max(1, schema.minimum ?? 1), schema.maximum ?? Infinity);
    case 'boolean':
      return true;
    default:
      return null;
  }
}

export function createReplyWriter({ body }: Chat, id: string, nowMs: number) {
  const head = { id: `chatcmpl-${id}`, created: Math.floor(nowMs / 1_000), model: body.model };
  const hasUsage = body.stream_options?.include_usage === true;
  const hasRunningUsage = hasUsage && body.stream_options?.continuous_usage_stats === true;
  const toChunk = (fields: object) => toEvent({ ...head, object: 'chat.completion.chunk', ...fields });

  function writeDelta(delta: object, used: ModelBill, reason: string | null = null): string {
    const choices = [{ index: 0, delta, finish_reason: reason }];
    return toChunk({ choices, ...(hasRunningUsage && { usage: toUsage(used) }) });
  }

  return {
    writeDelta,
    writeEnd(content: string, used: ModelBill, reason: string): string {
      const usage = hasUsage ? toChunk({ choices: [], usage: toUsage(used) }) : '';
      return `${writeDelta({ content }, used, reason)}${usage}${lastEvent}`;
    },
    writeWhole(content: string, used: ModelBill, reason: string): string {
      const choices = [{ index: 0, message: { role: 'assistant', content }, finish_reason: reason }];
      return JSON.stringify({ ...head, object: 'chat.completion', choices, usage: toUsage(used) });
    },
  };
}

export const toEvent = (data: unknown) => `data: ${JSON.stringify(data)}\n\n`;
export const lastEvent = 'data: [DONE]\n\n';

function toUsage({ inputTokens, cachedTokens, outputTokens }: ModelBill) {
  return {
    prompt_tokens: inputTokens,
    completion_tokens: outputTokens,
    total_tokens: inputTokens + outputTokens,
    prompt_tokens_details: { cached_tokens: cachedTokens },
  };
}
