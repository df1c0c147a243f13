/**
 * Opens an LLM on an OpenAI-compatible server (Ollama, vLLM, llama.cpp, LM Studio), or from Anthropic or Google. The
 * client libraries are loaded only here, so that other commands start quickly.
 */

import * as z from 'zod';
import { toCallHeaders } from '../../../client/internal.ts';
import { adviseOnReach, proxyFetch } from '../../../node/internal.ts';
import type { FailureCause } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { suggest } from '../../../protocol/formatting/suggest.ts';
import { recogniseChatModel } from '../../../protocol/models/provider-models.ts';
import { classifyRefusal, type ProviderReply } from '../../../protocol/models/provider-refusals.ts';
import { causeOfReply } from '../../../protocol/models/reply-cause.ts';
import {
  findHostedApi,
  type HostedApi,
  isSameModel,
  maxTokensRefusal,
  meshModelPrefix,
  modelHeaders,
  overGrantStatus,
  withoutPatterns,
} from '../../../protocol/models/shared-models.ts';
import { countTokens, type Model, type ModelAnswer } from '../agent/index.ts';
import type { ModelChoice } from '../agent-file/agent-fields.ts';
import { fetchToolSupport, isOllama, watchContextWindow } from './context-window.ts';
import { cacheMark, listMessages, type MessageRules } from './messages.ts';
import { fetchModelSize } from './model-size.ts';
import { patientFetch } from './patient-fetch.ts';
import { NoAnswerError, readStream } from './read-stream.ts';

/** Maximum length of a server's error message, so that it fits on one terminal line. */
const reasonLengthMax = 300;
/** Timeout for the server's first response, ms. It is generous because the machine may be busy. */
const greetingMs = 30_000;
/**
 * The default timeout in seconds, besides the time to read the prompt, and below it the maximum answer length. Both
 * stop a model that repeats itself endlessly.
 */
const timeoutDefault = 900;
/** Each such part of a prompt may take one idle timeout. With the default, a server may read only 4 tokens a second. */
const tokensPerSilence = 500;
/** A server may have been down when it was asked about tools, or may run another model by now. */
const supportMs = 60_000;
/** A call to a shared model may wait this long for its turn. The node notices a server that has gone. */
const queueMs = 3_600_000;
const timerMsMax = 2 ** 31 - 1;

const refusals = {
  max_tokens: maxTokensRefusal,
  temperature: /\btemperature\W.*(not support|deprecated)|unsupported.*\btemperature\b/i,
  seed: /(unsupported|unknown).{0,20}\bseed\b/i,
};
const refusableFields = Object.keys(refusals) as (keyof typeof refusals)[];

/** Anthropic requires a limit, and its SDK would send the model's largest. A longer answer is continued. */
const claudeAnswerTokens = 16_384;

/** Overrides the sampling settings of the agent file. */
export interface Sampling {
  readonly temperature?: number;
  readonly seed?: number;
}

export async function openModel(
  choice: ModelChoice,
  key: string | undefined,
  sampling: Sampling = {},
  /** Set for a shared model, whose abilities the mesh states. */
  shared?: Required<Pick<Model, 'readWindow'>> & { readonly api?: HostedApi | undefined },
): Promise<Model> {
  const ai = await import('ai');
  // Silence the SDK's warnings. They repeat on every call and name options that agent files do not have.
  globalThis.AI_SDK_LOG_WARNINGS = false;
  /** The fields of a request that the server has refused. */
  const refused = new Set<(typeof refusableFields)[number]>();
  // Strip the model's reasoning from its answer.
  const open = async (api: ModelChoice['api']) =>
    ai.wrapLanguageModel({
      model: await openProvider({ ...choice, api }, key, refused),
      middleware: ai.extractReasoningMiddleware({ tagName: 'think' }),
    });
  const { timeout = timeoutDefault, temperature, seed, maxTokens = Infinity, provider } = choice;
  const hasFixedThinking = fieldsOf(choice.providerOptions?.thinking).type === 'enabled';
  let thinking: MessageRules['thinking'] = hasFixedThinking ? 'all' : 'unchanged';
  const isClaude = provider === 'anthropic' && recogniseChatModel(choice.name) !== undefined;
  const usualLimit = isClaude ? { maxOutputTokens: claudeAnswerTokens } : {};
  const marksCache = provider === 'anthropic';
  const first = { model: await open(choice.api), providerOptions: nestOptions(choice) };
  let current = first;
  const silenceMs = choice.silence * 1_000;

  /** DeepSeek accepts `json_object` but not `json_schema`. After one refusal the schema goes into the prompt. */
  let refusesSchemas = false;
  let refusesTools = false;

  /** A shared model's node does this itself. */
  async function fitSchema<Schema>(schema: Schema): Promise<Schema> {
    const isOwnServer =
      shared === undefined && (provider ?? 'openai') === 'openai' && !findHostedApi(choice.url);
    if (!isOwnServer || !JSON.stringify(schema).includes('"pattern"')) return schema;
    return (await isOllama({ ...choice, headers: headersOf(key, choice.headers) }))
      ? withoutPatterns(schema)
      : schema;
  }

  const call: Model = async (request) => {
    const { schema, signal, tools = [] } = request;
    const used = current;
    const isSchemaSent = schema !== undefined && !refusesSchemas;
    const system =
      schema === undefined || isSchemaSent
        ? request.system
        : `${request.system}\n\nReply with JSON that matches this schema: ${JSON.stringify(schema)}`.trim();
    const maxOutputTokens = Math.min(maxTokens, request.answerTokensMax ?? Infinity);
    const silence = new AbortController();
    // A server sends nothing, or only an empty first chunk, while it reads the prompt.
    const promptTokens = countTokens(
      JSON.stringify([system, request.prompt, request.history, request.turns, tools]),
    );
    const readingMs = silenceMs * Math.max(1, promptTokens / tokensPerSilence) + (shared ? queueMs : 0);
    let readingUntilMs = Date.now() + readingMs;
    const limitMs = Math.ceil(timeout * 1_000 + (choice.timeout === undefined ? readingMs : 0));
    const late = AbortSignal.timeout(Math.min(timerMsMax, limitMs));
    const ended = AbortSignal.any([signal, silence.signal, late]);
    let timer: ReturnType<typeof setTimeout> | undefined;
    const restartTimer = (isOutput: boolean): void => {
      if (isOutput) readingUntilMs = 0;
      clearTimeout(timer);
      const ms = Math.max(silenceMs, readingUntilMs - Date.now());
      timer = setTimeout(() => silence.abort(), Math.min(timerMsMax, ms));
    };
    const wasRefused = new Set(refused);
    const given = Object.entries({
      temperature: request.temperature ?? sampling.temperature ?? temperature,
      seed: request.seed ?? sampling.seed ?? seed,
    });
    const settings = given.filter(([name, value]) => value !== undefined && !refused.has(name as 'seed'));
    const rules = { marksCache, thinking };
    restartTimer(false);
    try {
      const { messages, digest } = listMessages({ ...request, system }, rules);
      // One call without retries or steps. `streamText` would add those, at several times the CPU time.
      const { stream, response } = await ai.experimental_streamLanguageModelCall({
        ...used,
        ...(system === ''
          ? {}
          : { instructions: { role: 'system', content: system, ...(marksCache && cacheMark) } }),
        ...Object.fromEntries(settings),
        messages,
        headers: {
          ...(request.readers && { [modelHeaders.readers]: request.readers.join() || 'none' }),
          ...(shared && { [modelHeaders.checked]: 'stream' }),
          ...(request.terms && toCallHeaders(request.terms)),
        },
        // The tools have no `execute`, so the library hands the calls back instead of making them.
        tools: Object.fromEntries(
          tools.map(({ name, description, input }) => [
            name,
            { description, inputSchema: ai.jsonSchema(input) },
          ]),
        ),
        ...(maxOutputTokens === Infinity ? usualLimit : { maxOutputTokens }),
        abortSignal: ended,
        // Raw chunks serve as a heartbeat, and carry the reasoning that some providers want back.
        includeRawChunks: true,
        ...(schema === undefined
          ? {}
          : {
              output: isSchemaSent
                ? ai.Output.object({ schema: ai.jsonSchema(await fitSchema(schema)) })
                : ai.Output.json(),
            }),
      });
      const answer = await readStream(stream, restartTimer, request, digest);
      ended.throwIfAborted();
      const machine = response?.headers?.[modelHeaders.machine];
      return {
        ...answer,
        ...(machine && { machine: decodeURIComponent(machine) }),
        ...(response?.headers?.[modelHeaders.billGap] && { hasBillGap: true }),
      };
    } catch (error) {
      if (signal.aborted) throw signal.reason;
      if (silence.signal.aborted) {
        throw failed(choice, key, `sent nothing for ${choice.silence} s (field \`silence\`).`, {});
      }
      if (late.aborted) {
        throw failed(
          choice,
          key,
          `did not finish within ${choice.timeout ?? Math.round(limitMs / 1_000)} s (field \`timeout\`).`,
          {},
        );
      }
      if (error instanceof NoAnswerError) {
        throw failed(choice, key, `failed: ${reasonOf(error)}`, error.facts);
      }
      if (!ai.APICallError.isInstance(error)) throw failed(choice, key, `failed: ${reasonOf(error)}`, {});
      const { statusCode, responseHeaders, responseBody = '' } = error;
      if (
        isSchemaSent &&
        (statusCode === 400 || statusCode === 422) &&
        responseBody.includes('response_format')
      ) {
        refusesSchemas = true;
        return await call(request);
      }
      // Reasoning models refuse sampling settings, and the older name of the limit. The error names one field at a time.
      const field = refusableFields.find(
        (refusableField) => !wasRefused.has(refusableField) && refusals[refusableField].test(responseBody),
      );
      if (statusCode === 400 && field !== undefined) {
        refused.add(field);
        return await call(request);
      }
      if (
        statusCode === 400 &&
        rules.thinking !== 'none' &&
        /signature\W+ in \W*thinking/.test(responseBody)
      ) {
        thinking = rules.thinking === 'all' ? 'unchanged' : 'none';
        return await call(request);
      }
      // Newer OpenAI models refuse tools on chat completions, and name the endpoint that accepts them.
      const isRefused = statusCode === 400 || statusCode === 404;
      if (isRefused && used === first && choice.api === undefined && responseBody.includes('v1/responses')) {
        const providerOptions = nestOptions({ ...choice, api: 'responses' }, true);
        current = { model: await open('responses'), providerOptions };
        return await call(request);
      }
      if (
        tools.length > 0 &&
        /\btools?\b|tool_choice/i.test(responseBody) &&
        (isRefused || statusCode === 500) &&
        !request.turns?.length
      ) {
        refusesTools = true;
      }
      const readHeader = (name: string) => responseHeaders?.[name];
      const cause = findCause(
        statusCode,
        { body: hideSecrets(choice, key, responseBody), nowMs: Date.now(), readHeader },
        !!shared,
      );
      const facts = {
        cause,
        ...(cause.retryAfterMs === undefined ? { isFinal: true } : { retryAfterMs: cause.retryAfterMs }),
        ...(statusCode === overGrantStatus && !cause.isCommon && { isOverGrant: true }),
        // The server works, but not for this prompt.
        ...(cause.isRefused ? { isRefused: true } : { origin: 'llm' }),
        billed: readBilled(readHeader(modelHeaders.bill)),
        ...(readHeader(modelHeaders.billGap) && { hasBillGap: true }),
      };
      const said = statusCode === undefined ? 'cannot be reached' : `answered ${statusCode}`;
      const unreached =
        statusCode === undefined ? `. ${adviseOnReach(choice.url, '')}`.replace(/^\. $/, '') : '';
      const hint = statusCode === 404 ? hintOfAddress(choice.url) : unreached;
      throw failed(choice, key, `${said}: ${reasonOf(error)}${hint}`, facts);
    } finally {
      clearTimeout(timer);
      // Abort an abandoned call, so that the server stops generating.
      silence.abort();
    }
  };
  // The hosted APIs refuse a prompt that is too long.
  if ((provider ?? 'openai') !== 'openai' || (shared?.api ?? findHostedApi(choice.url)) !== undefined) {
    return Object.assign(
      call,
      { canCallTools: async () => !refusesTools },
      shared && { readWindow: shared.readWindow },
    );
  }
  const server = { ...choice, headers: headersOf(key, choice.headers) };
  if (shared !== undefined) {
    return Object.assign(watchContextWindow(call, server, shared.readWindow), {
      canCallTools: async () => !refusesTools,
    });
  }
  let support: { untilMs: number; found?: Promise<boolean | undefined> } = { untilMs: 0 };
  let size: { untilMs: number; found?: Promise<number | undefined> } = { untilMs: 0 };
  return Object.assign(watchContextWindow(call, server), {
    async readSize() {
      if (Date.now() >= size.untilMs) {
        size = { untilMs: Date.now() + supportMs, found: fetchModelSize(server) };
      }
      return size.found;
    },
    async canCallTools() {
      if (Date.now() >= support.untilMs) {
        support = { untilMs: Date.now() + supportMs, found: fetchToolSupport(server) };
      }
      return !refusesTools && (await support.found) !== false;
    },
  });
}

/** Puts `providerOptions` under the name that the provider's package reads. */
function nestOptions(
  { provider = 'openai', api, providerOptions: own = {} }: ModelChoice,
  isReasoning = false,
) {
  if (provider !== 'openai') return { [provider]: own };
  if (api !== 'responses') return { model: own };
  const { reasoning_effort: effort = own.reasoningEffort, ...rest } = own;
  const defaults = {
    // The provider stores nothing, so reasoning travels encrypted in the request of a tool loop.
    store: false,
    // Strict mode refuses schemas with optional fields.
    strictJsonSchema: false,
    // The package recognises reasoning models by name, which fails for new models and for deployments.
    ...((isReasoning || effort !== undefined) && { forceReasoning: true }),
    ...(effort !== undefined && { reasoningEffort: effort }),
  };
  return { openai: { ...defaults, ...rest } };
}

function headersOf(key: string | undefined, extra: ModelChoice['headers']): Record<string, string> {
  return { ...(key === undefined ? {} : { authorization: `Bearer ${key}` }), ...extra };
}

async function openProvider(
  { provider, api, url: baseURL, name, headers = {} }: ModelChoice,
  key: string | undefined,
  refused: ReadonlySet<string>,
) {
  // Never `undefined`: the libraries would look for a key in the environment, and send it to this address.
  const settings = { baseURL, apiKey: key ?? '', headers, fetch: patientFetch };
  if (provider === 'anthropic') return (await import('@ai-sdk/anthropic')).createAnthropic(settings)(name);
  if (provider === 'google') return (await import('@ai-sdk/google')).createGoogle(settings)(name);
  if (api === 'responses') return (await import('@ai-sdk/openai')).createOpenAI(settings).responses(name);
  const { createOpenAICompatible } = await import('@ai-sdk/openai-compatible');
  // OpenAI's reasoning models refuse the older name of the limit; other servers know only that one.
  const isOpenAi = provider === 'openai' || findHostedApi(baseURL) === 'openai';
  const limitName = () => (isOpenAi || refused.has('max_tokens') ? 'max_completion_tokens' : 'max_tokens');
  return createOpenAICompatible({
    name: 'model',
    includeUsage: true,
    supportsStructuredOutputs: true,
    transformRequestBody: ({ max_tokens: limit, ...body }) => ({ ...body, [limitName()]: limit }),
    ...settings,
  })(name);
}

const listSchema = z.object({ data: z.array(z.object({ id: z.string() })) });

/** Lists the models of an OpenAI-compatible server. Returns `undefined` if the server does not respond. */
export async function listServedModels(url: string, key?: string, extraHeaders: ModelChoice['headers'] = {}) {
  const headers = headersOf(key, extraHeaders);
  const answer = await proxyFetch(`${url}/models`, {
    headers,
    signal: AbortSignal.timeout(greetingMs),
  }).catch(() => undefined);
  if (answer === undefined) return undefined;
  const listed = listSchema.safeParse(await answer.json().catch(() => undefined)).data;
  return { status: answer.status, names: listed?.data.map(({ id }) => id) ?? [] };
}

/** Checks the model server at startup, and returns a warning for the agent's author if something is wrong. */
export async function findTrouble(
  { url, name, provider = 'openai', headers }: Pick<ModelChoice, 'url'> & Partial<ModelChoice>,
  key?: string,
): Promise<string | undefined> {
  if (provider !== 'openai') return undefined;
  const askedAtMs = Date.now();
  const served = await listServedModels(url, key, headers);
  // A connection attempt times out after ten seconds, whereas a closed port fails at once.
  if (served === undefined && Date.now() - askedAtMs >= 10_000) {
    return `the model server at ${url} did not answer in time: it, or this machine, may be busy.`;
  }
  if (served === undefined) {
    return `no model server answers at ${url}. ${adviseOnReach(url, 'Start it, or correct `model.url` in the agent’s file.')}`;
  }
  const { status, names } = served;
  if (status === 401) {
    return `the model server at ${url} requires ${key === undefined ? 'a' : 'another'} key (\`model.key\`).`;
  }
  if (status === 404 && hintOfAddress(url) !== '') {
    return `the model server at ${url} has no list of models${hintOfAddress(url)}`;
  }
  if (name === undefined || names.length === 0 || names.some((candidate) => isSameModel(candidate, name))) {
    return undefined;
  }
  return `the model server at ${url} does not list "${name}".${suggest(name, names)} It has ${names.slice(0, 10).join(', ')}.`;
}

/** Suggests the correct base URL. A common mistake is to omit `/v1` or to append `/chat/completions`. */
function hintOfAddress(url: string): string {
  const right = `${url.replace(/\/(v\d+\/)?(chat(\/completions)?)?\/*$/, '')}/v1`;
  return /\/v\d+\/?$/.test(url) ? '' : `. Is it ${right}?`;
}

/** A shared model's node has classified the reply. Without a status, no server has answered. */
function findCause(
  status: number | undefined,
  reply: Omit<ProviderReply, 'status'>,
  isShared: boolean,
): FailureCause {
  if (status === undefined) return { fault: isShared ? 'mesh' : 'service', retryAfterMs: 0 };
  if (status < 300) return { fault: 'service', retryAfterMs: 0 };
  return isShared
    ? causeOfReply(status, reply.readHeader, reply.nowMs)
    : classifyRefusal({ ...reply, status });
}

/** The usage that a shared model's node has booked for a failed call. */
function readBilled(header: string | undefined): ModelAnswer | undefined {
  const { tokens } = JSON.parse(header ?? '{}');
  return tokens && { text: '', tokenCount: tokens, writtenCount: tokens };
}

function hideSecrets({ headers = {} }: ModelChoice, key: string | undefined, text: string): string {
  // Short header values are ordinary words, not secrets.
  const secrets = [...(key ? [key] : []), ...Object.values(headers).filter((value) => value.length >= 8)];
  return secrets.reduce((rest, secret) => rest.replaceAll(secret, '***'), text);
}

export const sharedModelAdvice = 'Run `ampmesh models` to see the state of its server.';

/** Builds the error for a failed call. It omits the cause and redacts the API key, which some servers echo. */
function failed(
  choice: ModelChoice,
  key: string | undefined,
  what: string,
  facts: Readonly<Record<string, unknown>>,
): AmpError {
  const { url, name } = choice;
  const isShared = name.startsWith(meshModelPrefix);
  const where = isShared ? '' : ` at ${url}`;
  const said = `The model ${name}${where} ${what}`.replace(/[^.]$/, '$&.');
  return new AmpError(
    'AMP-1507',
    hideSecrets(choice, key, said),
    facts,
    undefined,
    isShared ? sharedModelAdvice : undefined,
  );
}

function reasonOf(error: unknown): string {
  const { message, cause } = error instanceof Error ? error : new Error(String(error));
  const text = cause instanceof Error && cause.message !== '' ? `${message} (${cause.message})` : message;
  const line = text.replaceAll(/\s+/g, ' ');
  // A key that the limit cuts in two could no longer be redacted.
  return line.length > reasonLengthMax ? line.slice(0, reasonLengthMax).replace(/[\w.+/=~-]+$/, '') : line;
}
