/** An LLM for both of OpenAI's APIs whose reply has its name and a hash of the request, so that any change shows. */
import { hash, randomUUID } from 'node:crypto';
import type { HeldCall } from '../scene.ts';

interface Reply {
  readonly model: string;
  readonly text: string;
  /** It calls the first tool once. */
  readonly tool: { readonly name: string; readonly arguments: string } | undefined;
}

export function answerWithHash({ path, body, response }: HeldCall): void {
  // The node asks for a stream's usage, to count its cost.
  const { stream_options: _, ...request } = body;
  const hasResult = JSON.stringify(request).includes('sun in Oslo');
  const [first] = hasResult ? [] : (body.tools ?? []);
  const words = `${body.model} ${hash('sha1', JSON.stringify(request))}${hasResult ? ' after the tool' : ''}`;
  const hasSchema = (body.response_format ?? body.text?.format)?.type === 'json_schema';
  const { whole, events } = (path.endsWith('/responses') ? toResponse : toCompletion)({
    model: body.model,
    text: hasSchema ? JSON.stringify({ city: words }) : words,
    tool: first && { name: (first.function ?? first).name, arguments: '{"city":"Oslo"}' },
  });
  response.writeHead(200, { 'content-type': body.stream ? 'text/event-stream' : 'application/json' });
  response.end(body.stream ? events.map((event) => `${event}\n\n`).join('') : JSON.stringify(whole));
}

function toCompletion({ model, text, tool }: Reply) {
  const head = { id: `chatcmpl-${randomUUID()}`, created: 1, model };
  const content = tool
    ? { content: null, tool_calls: [{ id: 'c1', type: 'function', function: tool }] }
    : { content: text };
  const choice = {
    index: 0,
    message: { role: 'assistant', ...content },
    finish_reason: tool ? 'tool_calls' : 'stop',
  };
  const usage = { prompt_tokens: 9, completion_tokens: 4, total_tokens: 13 };
  const chunks = [
    { delta: { role: 'assistant', content: text.slice(0, 4) } },
    { delta: { content: text.slice(4) } },
    { delta: {}, finish_reason: 'stop' },
  ].map((chunk) =>
    JSON.stringify({ ...head, object: 'chat.completion.chunk', choices: [{ index: 0, ...chunk }] }),
  );
  return {
    whole: { ...head, object: 'chat.completion', choices: [choice], usage },
    events: [...chunks, '[DONE]'].map((data) => `data: ${data}`),
  };
}

function toResponse({ model, text, tool }: Reply) {
  const item = tool
    ? { type: 'function_call', call_id: 'c1', ...tool }
    : { type: 'message', role: 'assistant', content: [{ type: 'output_text', text, annotations: [] }] };
  const whole = {
    id: `resp_${randomUUID()}`,
    object: 'response',
    created_at: 1,
    model,
    status: 'completed',
    output: [{ id: 'item1', status: 'completed', ...item }],
  };
  const events = [
    { type: 'response.created', response: { ...whole, output: [], status: 'in_progress' } },
    { type: 'response.output_text.delta', item_id: 'item1', output_index: 0, content_index: 0, delta: text },
    { type: 'response.completed', response: whole },
  ].map((event, at) => `event: ${event.type}\ndata: ${JSON.stringify({ ...event, sequence_number: at })}`);
  return { whole, events };
}
