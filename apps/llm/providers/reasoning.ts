/** Collects a model's reasoning from its stream, because some providers require it back in a tool loop. */
import type {
  AssistantModelMessage,
  ProviderMetadata,
  Experimental_LanguageModelStreamPart as StreamPart,
} from 'ai';
import * as z from 'zod';

/** The part of an assistant message that carries reasoning. */
export interface ReasoningEcho extends Pick<AssistantModelMessage, 'providerOptions'> {
  /** The digest of the request that it answers. */
  readonly after?: string;
  readonly parts: readonly { type: 'reasoning'; text: string; providerOptions: ProviderMetadata }[];
}

const chatChunk = z.object({
  choices: z.tuple([
    z.object({
      delta: z.object({
        reasoning_content: z.string().nullish(),
        reasoning_details: z.array(z.json()).nullish(),
      }),
    }),
  ]),
});

export function collectReasoning() {
  const blocks = new Map<string, { text: string; providerOptions?: ProviderMetadata }>();
  const details: z.core.util.JSONType[] = [];
  let content: string | undefined;

  function add(part: StreamPart): void {
    if (part.type === 'raw') {
      const delta = chatChunk.safeParse(part.rawValue).data?.choices[0].delta;
      if (typeof delta?.reasoning_content === 'string') content = (content ?? '') + delta.reasoning_content;
      details.push(...(delta?.reasoning_details ?? []));
    }
    if (part.type !== 'reasoning-start' && part.type !== 'reasoning-delta' && part.type !== 'reasoning-end') {
      return;
    }
    const block = blocks.get(part.id) ?? { text: '' };
    blocks.set(part.id, block);
    if (part.type === 'reasoning-delta') block.text += part.text;
    if (part.providerMetadata !== undefined) block.providerOptions = part.providerMetadata;
  }

  /**
   * Returns signed blocks (Anthropic, OpenAI), `reasoning_content` (DeepSeek) and `reasoning_details` (OpenRouter). A field is
   * sent back only to a server that produced it, because other servers refuse unknown fields.
   */
  function echo(): ReasoningEcho | undefined {
    const parts = [...blocks.values()].flatMap(({ text, providerOptions }) =>
      providerOptions === undefined ? [] : [{ type: 'reasoning' as const, text, providerOptions }],
    );
    const fields = {
      ...(content === undefined ? {} : { reasoning_content: content }),
      ...(details.length === 0 ? {} : { reasoning_details: details }),
    };
    if (Object.keys(fields).length > 0) return { parts, providerOptions: { openaiCompatible: fields } };
    return parts.length > 0 ? { parts } : undefined;
  }

  return { add, echo, text: () => [...blocks.values()].map(({ text }) => text).join('') };
}

/** Removes reasoning that has only a closing tag. Qwen's chat templates put the opening tag into the prompt. */
export function dropUnopenedThinking(text: string): string {
  const end = /^<\/think>[ \t]*$\s*/m.exec(text);
  return end === null ? text : text.slice(end.index + end[0].length);
}
