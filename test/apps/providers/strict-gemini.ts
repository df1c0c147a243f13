/**
 * Gemini's own API, whose current models refuse a function call that comes back without its signature.
 * @see https://ai.google.dev/api/generate-content
 * @see https://ai.google.dev/gemini-api/docs/thought-signatures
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

const fields = ['contents', 'systemInstruction', 'tools', 'toolConfig', 'generationConfig'];
const refuse = (message: string, code = 400): ApiReply => ({
  status: code,
  json: { error: { code, message, status: 'INVALID_ARGUMENT' } },
});

export function createGeminiApi() {
  const readCache = createPrefixCache();
  return ({ path, headers, body }: ApiRequest): ApiReply => {
    if (headers['x-goog-api-key'] !== apiKey) return refuse('API key not valid.');
    if (path !== '/v1beta/models/gemini-3-flash-preview:streamGenerateContent?alt=sse') {
      return refuse('Not found.', 404);
    }
    const unknown = Object.keys(body).find((field) => !fields.includes(field));
    if (unknown !== undefined) return refuse(`Unknown name "${unknown}": Cannot find field.`);
    const { contents, tools = [], systemInstruction } = body;
    const declared = tools.flatMap((tool: Json) => tool.functionDeclarations);
    // `parameters` is a subset of OpenAPI. Only `parametersJsonSchema` takes all of JSON Schema.
    if (
      declared.some(({ parameters = {} }: Json) =>
        /"(additionalProperties|\$schema|const)"/.test(JSON.stringify(parameters)),
      )
    ) {
      return refuse('Unknown name at tools[0].function_declarations.parameters: Cannot find field.');
    }
    for (const [at, { parts }] of contents.entries()) {
      const calls = parts.filter((part: Json) => part.functionCall);
      if (calls.length > 0 && calls[0].thoughtSignature !== digestOf(calls[0].functionCall.args)) {
        return refuse('Function call is missing a thought_signature in functionCall parts.');
      }
      if (
        calls.length > 0 &&
        contents[at + 1]?.parts.filter((part: Json) => part.functionResponse).length !== calls.length
      ) {
        return refuse(
          'The number of function response parts must be equal to the number of function call parts.',
        );
      }
    }
    const results = contents.flatMap(({ parts }: Json) =>
      parts.flatMap((part: Json) => part.functionResponse?.response.content ?? []),
    );
    const move = chooseMove(
      JSON.stringify(body),
      declared.map(({ name }: Json) => name),
      results,
    );
    const part =
      'text' in move
        ? move
        : { functionCall: { name: move.name, args: move.input }, thoughtSignature: digestOf(move.input) };
    const prompt = [systemInstruction, tools, contents];
    const input = countTokens(prompt);
    const cachedTokens = readCache(prompt);
    const usageMetadata = {
      promptTokenCount: input,
      cachedContentTokenCount: cachedTokens,
      candidatesTokenCount: 20,
      totalTokenCount: input + 20,
    };
    const events = [
      { candidates: [{ content: { role: 'model', parts: [part] }, finishReason: 'STOP' }], usageMetadata },
    ];
    return { events, cachedTokens, resultCount: results.length };
  };
}
