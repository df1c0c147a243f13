/**
 * Anthropic's Messages API, with a model that thinks by default and binds each thinking block to what precedes it.
 * @see https://platform.claude.com/docs/en/build-with-claude/preserved-thinking
 * @see https://platform.claude.com/docs/en/build-with-claude/prompt-caching
 */
import {
  type ApiReply,
  type ApiRequest,
  apiKey,
  chooseMove,
  countTokens,
  digestOf,
  type Json,
} from './strict-api.ts';

const model = 'claude-opus-5-5';
const fields = [
  'model',
  'max_tokens',
  'messages',
  'system',
  'tools',
  'tool_choice',
  'stream',
  'thinking',
  'output_config',
  'temperature',
];
const refuse = (message: string, status = 400): ApiReply => ({
  status,
  json: { type: 'error', error: { type: 'invalid_request_error', message } },
});

export function createAnthropicApi() {
  const cache = new Set<string>();
  return ({ path, headers, body }: ApiRequest): ApiReply => {
    if (headers['x-api-key'] !== apiKey) return refuse('invalid x-api-key', 401);
    if (headers['anthropic-version'] === undefined) return refuse('anthropic-version: header is required');
    if (path === '/v1/models') {
      return { status: 200, json: { data: [{ id: model, type: 'model' }], has_more: false } };
    }
    if (path !== '/v1/messages' || body.model !== model) return refuse('Not found', 404);
    const unknown = Object.keys(body).find((field) => !fields.includes(field));
    if (unknown !== undefined) return refuse(`${unknown}: Extra inputs are not permitted`);
    if (!(body.max_tokens > 0)) return refuse('max_tokens: Field required');
    if ('temperature' in body) return refuse('`temperature` is deprecated for this model.');
    const { tools = [], system = [], messages } = body;
    const marked: Json[] = [
      ...tools,
      ...system,
      ...messages.flatMap(({ role, content }: Json) => content.map((block: Json) => ({ role, ...block }))),
    ];
    const blocks = marked.map(({ cache_control: _, ...block }) => block);
    const marks = marked.flatMap((block, at) => (block.cache_control === undefined ? [] : at + 1));
    if (marks.length > 4) return refuse('A maximum of 4 blocks with cache_control may be provided.');
    for (const [at, block] of blocks.entries()) {
      if (block.type === 'text' && block.text.trim() === '') {
        return refuse('text content blocks must be non-empty');
      }
      if (block.type === 'thinking' && block.signature !== digestOf(blocks.slice(0, at))) {
        return refuse(
          'Invalid `signature` in `thinking` block. The block is bound to a different conversation.',
        );
      }
      if (block.type === 'tool_use' && !blocks.some((candidate) => candidate.tool_use_id === block.id)) {
        return refuse('`tool_use` ids were found without `tool_result` blocks immediately after');
      }
    }
    // A mark finds an entry that ends at most 20 blocks before it.
    const hit = Math.max(
      0,
      ...marks
        .flatMap((end) => Array.from({ length: Math.min(20, end) }, (_, back) => end - back))
        .filter((end) => cache.has(digestOf(blocks.slice(0, end)))),
    );
    for (const end of marks) {
      if (countTokens(blocks.slice(0, end)) >= 1_024) cache.add(digestOf(blocks.slice(0, end)));
    }
    const cachedTokens = hit === 0 ? 0 : countTokens(blocks.slice(0, hit));
    const results = blocks.flatMap((block) => (block.type === 'tool_result' ? block.content : []));
    const move = chooseMove(
      JSON.stringify(body),
      tools.map(({ name }: Json) => name),
      results,
    );
    const [start, delta] =
      'text' in move
        ? [
            { type: 'text', text: '' },
            { type: 'text_delta', text: move.text },
          ]
        : [
            { type: 'tool_use', id: `toolu_${results.length}`, name: move.name, input: {} },
            { type: 'input_json_delta', partial_json: JSON.stringify(move.input) },
          ];
    const usage = {
      input_tokens: countTokens(blocks) - cachedTokens,
      cache_read_input_tokens: cachedTokens,
      output_tokens: 1,
    };
    const events = [
      { type: 'message_start', message: { id: 'msg_1', model, role: 'assistant', usage } },
      { type: 'content_block_start', index: 0, content_block: { type: 'thinking', thinking: '' } },
      { type: 'content_block_delta', index: 0, delta: { type: 'thinking_delta', thinking: 'Hm.' } },
      {
        type: 'content_block_delta',
        index: 0,
        delta: { type: 'signature_delta', signature: digestOf(blocks) },
      },
      { type: 'content_block_stop', index: 0 },
      { type: 'content_block_start', index: 1, content_block: start },
      { type: 'content_block_delta', index: 1, delta },
      { type: 'content_block_stop', index: 1 },
      {
        type: 'message_delta',
        delta: { stop_reason: 'text' in move ? 'end_turn' : 'tool_use' },
        usage: { output_tokens: 20 },
      },
      { type: 'message_stop' },
    ];
    return { events, cachedTokens, resultCount: results.length };
  };
}
