import type { Completion } from './model-api.ts';

/** Writes the text, the end and the usage of a reply as a whole chat completion, which reads as the same again. */
export function writeChatCompletion(completion: Completion): string {
  const { id, model, text, refusal, usage, cost, fault } = completion;
  if (fault !== undefined) {
    return JSON.stringify({ error: fault.error ?? { message: fault.message, code: fault.status } });
  }

  // Reasoning counts as content, also if no text follows it.
  const hasOtherContent = text === '' && completion.contentCount > 0;
  const message = { role: 'assistant', content: text, refusal, ...(hasOtherContent && { reasoning: '…' }) };
  return JSON.stringify({
    id,
    model,
    object: 'chat.completion',
    service_tier: usage?.serviceTier,
    choices: [{ index: 0, message, finish_reason: findReason(completion) }],
    usage: usage && {
      prompt_tokens: usage.input,
      completion_tokens: usage.output,
      prompt_tokens_details: { cached_tokens: usage.cacheRead, cache_write_tokens: usage.cacheWrite },
      completion_tokens_details: { reasoning_tokens: usage.reasoning },
      cost,
    },
  });
}

function findReason({ isFiltered, stop }: Completion): string | undefined {
  if (isFiltered) return 'content_filter';
  return stop && { done: 'stop', limit: 'length' }[stop];
}
