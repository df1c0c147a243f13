/** Writes a job's answer as an OpenAI chat completion, in one response or as server-sent events. */

import type { Response } from 'express';
import type { Evidence } from '../../protocol/job/messages.ts';
import { verdicts } from '../../protocol/job/verdict.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import type { CallerAnswer } from '../callers/ask-for-caller.ts';
import { type ChatRequest, correctionMark } from './chat-request.ts';
import type { JobListeners } from './open-jobs.ts';

export interface ChatReply {
  readonly listeners: JobListeners;
  end(answer: CallerAnswer): void;
}

/** Proxies commonly close a response that is silent for 60 s. */
const keepAliveMs = 15_000;
const ignore = () => undefined;

export function openChatReply(
  response: Response,
  request: ChatRequest,
  job: string,
  origin: string,
): ChatReply {
  const head = { id: `chatcmpl-${job}`, created: Math.floor(Date.now() / 1_000), model: request.model };
  if (request.stream !== true) {
    return {
      listeners: { onText: ignore, onTextReset: ignore, onActivity: ignore },
      end(answer) {
        const message = {
          role: 'assistant',
          content: answer.text + describeRest(answer, origin),
          refusal: null,
        };
        const choices = [{ index: 0, message, logprobs: null, finish_reason: finishReasonOf(answer) }];
        const extensions = {
          outcome: answer.outcome,
          lacks: answer.lacks,
          confidence: answer.confidence,
          sources: answer.sources?.map(toSource),
        };
        response.json({ ...head, object: 'chat.completion', choices, usage: usageOf(answer), ...extensions });
      },
    };
  }

  const send = (body: object) => sendEvent(response, { ...head, object: 'chat.completion.chunk', ...body });
  const sendDelta = (delta: object, reason: string | null = null, extensions = {}) =>
    send({ choices: [{ index: 0, delta, finish_reason: reason }], ...extensions });
  response.writeHead(200, {
    'content-type': 'text/event-stream',
    'cache-control': 'no-cache',
    'x-accel-buffering': 'no',
  });
  sendDelta({ role: 'assistant', content: '' });
  const timer = setInterval(() => response.writableEnded || response.write(': working\n\n'), keepAliveMs);
  response.once('close', () => clearInterval(timer));
  /** The text that was sent since the last correction. */
  let shown = '';
  let draft = '';
  return {
    listeners: {
      // Chat UIs show this field as the model's thinking.
      onActivity: (line) => sendDelta({ reasoning_content: `${oneLine(line, 300)}\n\n` }),
      onTextReset() {
        draft = '';
      },
      // A stream cannot take text back. A new draft needs a correction only from where it differs.
      onText(piece) {
        draft += piece;
        if (!shown.startsWith(draft)) showDraft();
      },
    },
    end(answer) {
      draft = answer.text + describeRest(answer, origin);
      showDraft();
      // Open WebUI shows each such event as a source, which the citations open.
      for (const data of answer.sources?.map(toSource) ?? []) {
        sendDelta({}, null, { event: { type: 'source', data } });
      }
      sendDelta({}, finishReasonOf(answer), {
        outcome: answer.outcome,
        lacks: answer.lacks,
        confidence: answer.confidence,
      });
      if (request.stream_options?.include_usage === true) send({ choices: [], usage: usageOf(answer) });
      response.end('data: [DONE]\n\n');
    },
  };

  function showDraft(): void {
    const isInCode = (shown.match(/^```/gm)?.length ?? 0) % 2 === 1;
    const content = draft.startsWith(shown)
      ? draft.slice(shown.length)
      : `${isInCode ? '\n```' : ''}${correctionMark}${draft}`;
    shown = draft;
    if (content !== '') sendDelta({ content });
  }
}

export function sendEvent(response: Response, body: object): void {
  if (!response.writableEnded) response.write(`data: ${JSON.stringify(body)}\n\n`);
}

/** Released programs recognise by `length` that their question was not answered in full, also if nothing was found. */
function finishReasonOf({ end, isUnsourced }: CallerAnswer): 'stop' | 'length' {
  return isUnsourced === true ? 'stop' : verdicts[end].finishReason;
}

/** Chat UIs show only the text, so it also names the files and what is missing. */
export function describeRest(answer: CallerAnswer, origin: string): string {
  const { open, files, end, outcome, isUnsourced } = answer;
  const list = (title: string, lines: readonly string[]) =>
    lines.length === 0 ? [] : [`${title}\n${lines.map((line) => `- ${oneLine(line, 600)}`).join('\n')}`];
  const links = files.map(
    ({ name, sha256, from }) => `${oneLine(name, 255)}: ${origin}/blobs/${sha256}?from=${from}`,
  );
  let verdict: string[] = [];
  if (end === 'incomplete' && outcome === 'not-found') {
    verdict = ['*No shared document answers this.*'];
  } else if (finishReasonOf(answer) === 'length') {
    verdict = [`This answer is incomplete. The job ended as "${end}".`];
  }

  const gaps = [...verdict, ...list('Still open:', isUnsourced === true ? [] : open)];
  return ['', ...gaps, ...list('Files (they need a token with the "ask" permission):', links)].join('\n\n');
}

/** The shape that Open WebUI reads. It merges sources that have the same id, so each has its number. */
function toSource({ by, place, text }: Evidence, at: number) {
  const name = place === undefined ? by : `${by}: ${place}`;
  return { source: { name }, document: [text], metadata: [{ source: `${at + 1} ${name}`, name }] };
}

/** Agents report one number for all their calls, so it cannot be divided into input and output. */
function usageOf({ tokens = 0 }: CallerAnswer) {
  return { prompt_tokens: 0, completion_tokens: tokens, total_tokens: tokens };
}
