/** Requests and replies in the forms of the model APIs. */
import { readRequest } from '../../../../node/model-sharing/inference-request.ts';
import type { InferenceRoute } from '../../../../protocol/models/shared-models.ts';

export function toRequest(route: InferenceRoute, given: object) {
  const fields = { model: 'm', ...given };
  return readRequest(route, Buffer.from(JSON.stringify(fields)), fields);
}

/** The texts are those of the user and the assistant in turn. */
export function toChat(texts: readonly string[], more = {}) {
  const messages = texts.map((content, at) => ({ role: at % 2 === 0 ? 'user' : 'assistant', content }));
  return toRequest('/chat/completions', { messages, ...more });
}

export const toAnswer = (content: string, more = {}) => ({
  choices: [{ message: { content }, finish_reason: 'stop' }],
  ...more,
});

/** A reply of the Responses API, which its server stores. */
export const storedAnswer = {
  id: 'resp_1',
  status: 'completed',
  output: [
    { type: 'reasoning', encrypted_content: 'secret' },
    { type: 'message', content: [{ type: 'output_text', text: 'Hi' }] },
  ],
};

export const responses = {
  first: toRequest('/responses', { input: 'Hello' }),
  stored: toRequest('/responses', { input: 'More', previous_response_id: 'resp_1' }),
  encrypted: toRequest('/responses', { input: [storedAnswer.output[0], { role: 'user', content: 'More' }] }),
};
