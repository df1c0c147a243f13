/**
 * Chat completions as OpenAI's reasoning models and Gemini's compatible endpoint serve them.
 * @see https://platform.openai.com/docs/api-reference/chat/create
 * @see https://platform.openai.com/docs/guides/prompt-caching
 * @see https://ai.google.dev/gemini-api/docs/openai
 */
import {
  type ApiReply,
  type ApiRequest,
  apiKey,
  chooseMove,
  countTokens,
  createPrefixCache,
  digestOf,
  type Json,
} from './strict-api.ts';

const common = [
  'model',
  'messages',
  'stream',
  'stream_options',
  'tools',
  'tool_choice',
  'response_format',
  'temperature',
  'max_tokens',
  'max_completion_tokens',
  'reasoning_effort',
];

export function createChatApi(flavour: 'openai' | 'gemini') {
  const [model, listed] =
    flavour === 'openai'
      ? ['gpt-5-mini', 'gpt-5-mini']
      : ['gemini-3-flash-preview', 'models/gemini-3-flash-preview'];
  const readCache = createPrefixCache();
  const refuse = (message: string, status = 400): ApiReply => {
    const json = { error: { message, type: 'invalid_request_error' } };
    return { status, json: flavour === 'openai' ? json : [json] };
  };

  function findFault(body: Json): string | undefined {
    const unknown = Object.keys(body).find(
      (field) => !common.includes(field) && !(flavour === 'openai' && field === 'seed'),
    );
    if (unknown !== undefined) return `Unknown name "${unknown}": Cannot find field.`;
    if (flavour === 'openai' && 'max_tokens' in body) {
      return "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead.";
    }
    if (flavour === 'openai' && (body.temperature ?? 1) !== 1) {
      return `Unsupported value: 'temperature' does not support ${body.temperature} with this model. Only the default (1) value is supported.`;
    }
    if (body.tools?.length === 0) return "Invalid 'tools': empty array.";
    for (const [at, { tool_calls: calls = [] }] of body.messages.entries()) {
      if (calls.some(({ id }: Json, next: number) => body.messages[at + 1 + next]?.tool_call_id !== id)) {
        return "An assistant message with 'tool_calls' must be followed by tool messages responding to each 'tool_call_id'.";
      }
      if (
        flavour === 'gemini' &&
        calls.length > 0 &&
        calls[0].extra_content?.google?.thought_signature !== digestOf(calls[0].id)
      ) {
        return 'Function call is missing a thought_signature in functionCall parts.';
      }
    }
    return undefined;
  }

  return ({ path, headers, body }: ApiRequest): ApiReply => {
    if (headers.authorization !== `Bearer ${apiKey}`) {
      return refuse('Incorrect API key provided.', flavour === 'openai' ? 401 : 400);
    }
    if (path.endsWith('/models')) {
      return { status: 200, json: { object: 'list', data: [{ id: listed, object: 'model' }] } };
    }
    if (!path.endsWith('/chat/completions') || ![model, listed].includes(body.model)) {
      return refuse('Not found.', 404);
    }
    const fault = findFault(body);
    if (fault !== undefined) return refuse(fault);
    const { tools = [], messages } = body;
    const results = messages.flatMap(({ role, content }: Json) => (role === 'tool' ? content : []));
    const move = chooseMove(
      JSON.stringify(body),
      tools.map((tool: Json) => tool.function.name),
      results,
    );
    const id = `call_${results.length}`;
    // Gemini sends a whole call without an index, and ends with "stop".
    const own =
      flavour === 'openai'
        ? { index: 0 }
        : { extra_content: { google: { thought_signature: digestOf(id) } } };
    const delta =
      'text' in move
        ? { content: move.text }
        : {
            tool_calls: [
              {
                ...own,
                id,
                type: 'function',
                function: { name: move.name, arguments: JSON.stringify(move.input) },
              },
            ],
          };
    const cachedTokens = readCache([tools, messages]);
    const input = countTokens([tools, messages]);
    const usage = {
      prompt_tokens: input,
      completion_tokens: 20,
      total_tokens: input + 20,
      prompt_tokens_details: { cached_tokens: cachedTokens },
    };
    const events = [
      { choices: [{ index: 0, delta: { role: 'assistant', ...delta } }] },
      {
        choices: [
          {
            index: 0,
            delta: {},
            finish_reason: 'text' in move || flavour === 'gemini' ? 'stop' : 'tool_calls',
          },
        ],
      },
      ...(body.stream_options?.include_usage ? [{ choices: [], usage }] : []),
    ];
    return { events, cachedTokens, resultCount: results.length };
  };
}
