/** The LLM calls of a run as plain data, with their tokens and cost. */
import type { RecordedAnswer } from '../../analysis/recording.ts';
import type { ChatMessage } from '../../protocol/programs/study.ts';
import type { CallUsage } from './model-settings.ts';
import type { Asked } from './thread-channel.ts';

/** When a call was made: the step of a stepped model, or else the virtual ms since the start. */
export type CallTime = { readonly step?: number; readonly atMs?: number };

/** A line of `calls.jsonl`. */
export interface TranscriptCall extends CallTime, CallUsage {
  /** The agent's index, or the place of a team's member. */
  readonly agent: number;
  readonly model: string;
  readonly system: string;
  readonly history: readonly ChatMessage[];
  readonly prompt: string;
  readonly reply: string;
  readonly isCutOff: boolean;
  /** Set for a typed reply. */
  isValid?: boolean;
  /** The parsed form of a valid typed reply. */
  value?: unknown;
}

export function describeCall(
  agent: number,
  time: CallTime,
  { settings, question }: Asked,
  answer: RecordedAnswer,
): TranscriptCall {
  const history = (question.more?.history ?? []) as readonly { role: ChatMessage['role']; text: string }[];
  return {
    agent,
    ...time,
    model: question.model,
    system: question.system ?? '',
    history: history.map(({ role, text }) => ({ role, content: text })),
    prompt: question.prompt,
    reply: answer.text,
    isCutOff: answer.isCutOff === true,
    ...measureCall(answer, settings.price),
  };
}

/** @param price that of a million tokens. It replaces the recorded one. */
export function measureCall(answer: RecordedAnswer, price = answer.price): CallUsage {
  const { tokenCount: tokens, text, writtenCount = Math.ceil(text.length / charsPerToken) } = answer;
  const outputTokens = Math.min(tokens, writtenCount);
  const inputTokens = tokens - outputTokens;
  const cost = price === undefined ? null : (inputTokens * price.in + outputTokens * price.out) / 1e6;
  return { tokens, inputTokens, outputTokens, cost };
}

/** The usual figure for English. It splits the total of a server that does not state its output tokens. */
const charsPerToken = 4;
