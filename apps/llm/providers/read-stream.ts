/** Reads the SDK's stream of one call into an answer. */

import type { Experimental_LanguageModelStreamPart as StreamPart } from 'ai';
import type { FailureCause } from '../../../protocol/calls/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { apiOf, createReplyReader, explainNoAnswer } from '../../../protocol/models/apis/index.ts';
import type { ModelAnswer, ModelRequest, ToolCall } from '../agent/index.ts';
import { collectReasoning, dropUnopenedThinking } from './reasoning.ts';

const answerLengthMax = 8_000_000;

/** The reply has ended, but is no answer. */
export class NoAnswerError extends Error {
  /** `billed` is what it has used. With `isFinal`, asking again would not help. */
  readonly facts: {
    readonly billed: ModelAnswer;
    readonly isFinal?: true;
    readonly isRefused?: true;
    readonly cause?: FailureCause;
  };

  constructor(message: string, facts: NoAnswerError['facts']) {
    super(message);
    this.facts = facts;
  }
}

export async function readStream(
  parts: AsyncIterable<StreamPart>,
  heard: (isOutput: boolean) => void,
  { onText, schema }: ModelRequest,
  digest: string,
): Promise<ModelAnswer> {
  const reasoning = collectReasoning();
  // The node's reader also judges these chunks, so that an agent, `self.llm` and the ledger agree. It skips other APIs' events.
  const { completion, readParsed } = createReplyReader(apiOf('/chat/completions'));
  const calls: ToolCall[] = [];
  let text = '';
  let end: Omit<ModelAnswer, 'text'> | undefined;
  for await (const part of parts) {
    heard(part.type.endsWith('-delta'));
    if (part.type === 'error') throw part.error;
    reasoning.add(part);
    if (part.type === 'raw' && Array.isArray(fieldsOf(part.rawValue).choices)) readParsed(part.rawValue);
    if (part.type === 'text-delta') {
      text += part.text;
      if (text.length > answerLengthMax) throw new Error(`it wrote more than ${answerLengthMax} characters`);
      onText?.(part.text);
    }
    if (part.type === 'tool-call') {
      const echo = part.providerMetadata === undefined ? {} : { echo: JSON.stringify(part.providerMetadata) };
      calls.push({ id: part.toolCallId, name: part.toolName, input: part.input, ...echo });
    }
    if (part.type !== 'model-call-end') continue;
    const { totalTokens = 0, outputTokens, inputTokenDetails } = part.usage;
    const { usage } = completion;
    const cachedCount = usage?.cacheRead ?? inputTokenDetails.cacheReadTokens;
    end = {
      tokenCount: usage ? usage.input + usage.output : totalTokens,
      writtenCount: usage?.output ?? outputTokens,
      ...(cachedCount && { cachedCount }),
      details: usage ?? { cacheRead: cachedCount ?? 0, cacheWrite: inputTokenDetails.cacheWriteTokens ?? 0 },
      isCutOff: part.finishReason === 'length',
    };

    const billed = { text: '', ...end };
    if (part.finishReason === 'content-filter') completion.isFiltered = true;
    const problem = explainNoAnswer(completion);
    if (problem !== undefined) {
      const cause = { fault: 'input', isRefused: true } as const;
      throw new NoAnswerError(problem, { billed, cause, isFinal: true, isRefused: true });
    }
    if (!isKnownFinish(part.finishReason, part.rawFinishReason)) {
      throw new NoAnswerError(`its answer is incomplete (finish reason: ${part.rawFinishReason ?? 'none'})`, {
        billed,
      });
    }
  }
  if (end === undefined) throw new Error('its stream closed before the answer was complete');
  const echo = reasoning.echo();
  if (calls[0] !== undefined && echo !== undefined) {
    calls[0] = { ...calls[0], reasoning: JSON.stringify({ ...echo, after: digest }) };
  }
  // LM Studio can put Qwen's structured answer into the reasoning field.
  const isInReasoning = schema !== undefined && text.trim() === '' && /^\s*[{[]/.test(reasoning.text());
  return { text: isInReasoning ? reasoning.text() : dropUnopenedThinking(text), calls, ...end };
}

/** The SDK reports `other` for the normal end on Text Generation Inference, Together and Anthropic proxies. */
const otherNormalEnds = ['eos', 'eos_token', 'stop_sequence', 'end_turn'];

/** Only a known finish reason is a success. `length` is known: the caller continues or marks the answer as cut. */
function isKnownFinish(reason: string, raw = ''): boolean {
  return ['stop', 'tool-calls', 'length'].includes(reason)
    ? raw !== 'pause_turn'
    : otherNormalEnds.includes(raw);
}
