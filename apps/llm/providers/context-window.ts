/**
 * Self-hosted servers often run with a smaller context window than the model supports, and Ollama cuts a longer prompt without
 * an error. This asks a server for its real window, and detects a cut prompt from the reported token count.
 */
import * as z from 'zod';
import { proxyFetch } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { Model, ModelAnswer, ModelRequest } from '../agent/index.ts';
import { countTokens } from '../agent/prompt.ts';

interface Server {
  readonly url: string;
  readonly name: string;
  readonly headers: Readonly<Record<string, string>>;
}

const size = z.int().positive().optional().catch(undefined);
const listed = z.array(
  z.object({
    id: z.string().optional(),
    name: z.string().optional(),
    context_length: size,
    max_model_len: size,
    loaded_context_length: size,
  }),
);
const reportSchema = z.object({
  data: listed.optional().catch(undefined),
  models: listed.optional().catch(undefined),
  default_generation_settings: z.object({ n_ctx: size }).optional().catch(undefined),
});

/** A server can be restarted with another window. */
const freshMs = 60_000;
const requestMs = 5_000;
/** No server has a window that cuts a shorter prompt. */
const checkedTokensMin = 512;
/** Ollama keeps the window, or half of it, give or take a few tokens. */
const toleranceTokens = 8;
const padding = ' .'.repeat(4 * toleranceTokens);

/** llama.cpp's router answers only for a named model, and would otherwise load it. A single server ignores the query. */
const propsOf = (name: string) => `/props?model=${encodeURIComponent(name)}&autoload=false`;

/** Returns the window in tokens, or `undefined` if the server does not state it. Ollama states it only for a loaded model. */
export async function fetchContextWindow({ url, name, headers }: Server): Promise<number | undefined> {
  const root = url.replace(/\/v1$/, '');
  // Ollama, llama.cpp, LM Studio, and vLLM or OpenRouter.
  for (const address of [
    `${root}/api/ps`,
    `${root}${propsOf(name)}`,
    `${root}/api/v0/models`,
    `${url}/models`,
  ]) {
    const body = await proxyFetch(address, {
      headers,
      redirect: 'error',
      signal: AbortSignal.timeout(requestMs),
    })
      .then((response) => response.json())
      .catch(() => undefined);
    const {
      data = [],
      models = [],
      default_generation_settings: llama,
    } = reportSchema.safeParse(body).data ?? {};
    const own = [...data, ...models].find((listed) =>
      [name, `${name}:latest`].includes(listed.id ?? listed.name ?? ''),
    );
    const window = llama?.n_ctx ?? own?.loaded_context_length ?? own?.max_model_len ?? own?.context_length;
    if (window !== undefined) return window;
  }
  return undefined;
}

/** llama.cpp has `/api/tags` too, but not this route. A server that does not answer may be Ollama. */
export function isOllama({ url, headers }: Server): Promise<boolean> {
  const init = { headers, redirect: 'error', signal: AbortSignal.timeout(requestMs) } as const;
  return proxyFetch(`${url.replace(/\/v1$/, '')}/api/ps`, init).then(
    async (response) => (await response.text()).includes('"models"'),
    () => true,
  );
}

const abilitiesSchema = z.object({
  capabilities: z.array(z.string()).optional(),
  chat_template_caps: z.object({ supports_tools: z.boolean().optional() }).optional(),
});

/** Whether the server runs the model with tools, if it says. Ollama and llama.cpp do. */
export async function fetchToolSupport({ url, name, headers }: Server): Promise<boolean | undefined> {
  const read = (path: string, init?: RequestInit) =>
    proxyFetch(`${url.replace(/\/v1$/, '')}${path}`, {
      headers,
      redirect: 'error',
      signal: AbortSignal.timeout(requestMs),
      ...init,
    })
      .then(async (response) => abilitiesSchema.parse(await response.json()))
      .catch((): z.infer<typeof abilitiesSchema> => ({}));
  const [ollama, llama] = await Promise.all([
    read('/api/show', { method: 'POST', body: JSON.stringify({ model: name }) }),
    read(propsOf(name)),
  ]);
  return ollama.capabilities?.includes('tools') ?? llama.chat_template_caps?.supports_tools;
}

/** Adds `readWindow` to a model, and makes a call fail with AMP-2101 and `isPromptCut` if the server cut its prompt. */
export function watchContextWindow(
  call: Model,
  server: Server,
  fetchWindow = () => fetchContextWindow(server),
): Model {
  let cached: { readonly atMs: number; readonly window: Promise<number | undefined> } | undefined;
  let isLoaded = false;

  function readWindow(): Promise<number | undefined> {
    if (cached === undefined || Date.now() - cached.atMs > freshMs) {
      cached = { atMs: Date.now(), window: fetchWindow() };
    }
    return cached.window;
  }

  async function checkedCall(request: ModelRequest): Promise<ModelAnswer> {
    const answer = await call(request);
    // The call has loaded the model, so Ollama now states the window.
    if (!isLoaded && (await cached?.window) === undefined) cached = undefined;
    isLoaded = true;
    const readCount = promptTokensOf(answer);
    if (!(await mayBeCut(request, readCount))) return answer;
    // Token counts are estimates, so test it: a server that reads the whole prompt counts more tokens for a longer one.
    const { onText: _, ...silent } = request;
    const probe = await call({ ...silent, prompt: request.prompt + padding, answerTokensMax: 1 });
    const billed = { ...answer, tokenCount: answer.tokenCount + probe.tokenCount };
    if (promptTokensOf(probe) > readCount + toleranceTokens) return billed;
    cached = undefined;
    throw new AmpError(
      'AMP-2101',
      `The server of ${server.name} read only ${readCount} tokens of the prompt. Raise its context size (Ollama: OLLAMA_CONTEXT_LENGTH), or lower \`window\`.`,
      { isFinal: true, isPromptCut: true, billed: { ...billed, text: '' } },
    );
  }

  async function mayBeCut({ system, prompt, turns = [] }: ModelRequest, readCount: number): Promise<boolean> {
    const sentCount = countTokens([system, prompt, ...turns.flatMap(({ results }) => results)].join(''));
    if (readCount < checkedTokensMin) {
      return readCount > checkedTokensMin / 4 && sentCount > 4 * checkedTokensMin;
    }
    const window = await readWindow();
    const limits = window === undefined ? [2 ** Math.round(Math.log2(readCount))] : [window, window / 2];
    return (
      readCount < sentCount / 2 || limits.some((limit) => Math.abs(readCount - limit) <= toleranceTokens)
    );
  }

  return Object.assign(checkedCall, { readWindow });
}

function promptTokensOf({ tokenCount, writtenCount = 0 }: ModelAnswer): number {
  return tokenCount - writtenCount;
}
