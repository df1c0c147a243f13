/** The official clients, each with its API's form of every kind of content. */
import Anthropic from '@anthropic-ai/sdk';
import OpenAI from 'openai';
import type { Json } from './replies.ts';

export interface Target {
  readonly url: string;
  readonly key: string;
  /** It does not know Anthropic's header for the key. */
  readonly needsBearer?: boolean;
}

export interface Client {
  readonly name: string;
  send(target: Target, turns: readonly object[], fields: Json, signal?: AbortSignal): Promise<Json>;
  /** Prompts with 1.1 MB of each kind of media. */
  readonly media: Readonly<Record<string, object>>;
  /** The turns that repeat a whole reply, and return the result of its tool call or ask further. */
  continueAfter(reply: Json): object[];
}

export const openAiOf = ({ url, key }: Target) => new OpenAI({ baseURL: url, apiKey: key, maxRetries: 0 });
export const anthropicOf = ({ url, key, needsBearer }: Target) =>
  new Anthropic({
    baseURL: url.replace(/\/v1$/, ''),
    apiKey: needsBearer ? null : key,
    authToken: needsBearer ? key : null,
    maxRetries: 0,
  });
export const user = (content: Json) => ({ role: 'user', content }) as const;

const data = 'A'.repeat(1_100_000);
const png = `data:image/png;base64,${data}`;
const pdf = `data:application/pdf;base64,${data}`;
const image = { type: 'image', source: { type: 'base64', media_type: 'image/png', data } };

export const clients: readonly Client[] = [
  {
    name: 'chat completions',
    send(target, turns, { system = 'Be brief.', ...fields }, signal) {
      const messages = [{ role: 'system', content: system }, ...turns];
      return openAiOf(target).chat.completions.create({ messages, ...fields }, { signal });
    },
    media: {
      'an image': user([{ type: 'image_url', image_url: { url: png } }]),
      'a PDF': user([{ type: 'file', file: { filename: 'a.pdf', file_data: pdf } }]),
      audio: user([{ type: 'input_audio', input_audio: { format: 'wav', data } }]),
    },
    continueAfter({ choices: [{ message }] }) {
      const id = message.tool_calls?.[0].id;
      return [message, id ? { role: 'tool', tool_call_id: id, content: 'ok' } : user('And?')];
    },
  },
  {
    name: 'responses',
    send: (target, input, { system = 'Be brief.', ...fields }, signal) =>
      openAiOf(target).responses.create({ input, instructions: system, ...fields }, { signal }),
    media: {
      'an image': user([{ type: 'input_image', image_url: png }]),
      'a PDF': user([{ type: 'input_file', filename: 'a.pdf', file_data: pdf }]),
      'a tool’s image': {
        type: 'function_call_output',
        call_id: 'c',
        output: [{ type: 'input_image', image_url: png }],
      },
      'a screenshot': {
        type: 'computer_call_output',
        call_id: 'c',
        output: { type: 'computer_screenshot', image_url: png },
      },
    },
    continueAfter({ output }) {
      const { call_id, type } = output.at(-1);
      return [...output, call_id ? { type: `${type}_output`, call_id, output: 'ok' } : user('And?')];
    },
  },
  {
    name: 'messages',
    send(target, turns, fields, signal) {
      // As in Claude Code, the cache marker moves to the last message.
      const last: Json = turns.at(-1);
      const [block] = Array.isArray(last.content) ? last.content : [{ type: 'text', text: last.content }];
      const messages = turns.with(-1, user([{ ...block, cache_control: { type: 'ephemeral' } }]));
      return anthropicOf(target).messages.create({ messages, max_tokens: 1_000, ...fields }, { signal });
    },
    media: {
      'an image': user([image]),
      'a PDF': user([{ type: 'document', source: { type: 'base64', media_type: 'application/pdf', data } }]),
      'a tool’s image': user([{ type: 'tool_result', tool_use_id: 'c', content: [image] }]),
    },
    continueAfter({ content }) {
      const { id } = content.at(-1);
      return [
        { role: 'assistant', content },
        user(id ? [{ type: 'tool_result', tool_use_id: id, content: 'ok' }] : 'And?'),
      ];
    },
  },
];

/** What a program sees of a call, without random ids, the model's name and the router's field. */
export async function observe(sent: Promise<Json>): Promise<{ seen: Json[]; thrown?: Json }> {
  const seen: Json[] = [];
  let thrown: object | undefined;
  try {
    const reply = await sent;
    if (reply?.[Symbol.asyncIterator] === undefined) seen.push(reply);
    else for await (const event of reply) seen.push(event);
  } catch (error) {
    const { status, message, headers, requestID } = error as Json;
    thrown = {
      kind: (error as Error).constructor.name,
      status,
      message,
      requestID,
      retryAfter: headers?.get('retry-after'),
    };
  }

  const json = JSON.stringify({ seen, thrown }, (key, value) =>
    ['model', 'ampmesh'].includes(key) ? undefined : value,
  );
  return JSON.parse(json.replaceAll(/[\da-f]{8}-[\da-f-]{27}/g, 'ID'));
}
