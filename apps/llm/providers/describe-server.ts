/** Reads the models of an OpenAI-compatible server with what it states about them. It loads no model. */
import * as z from 'zod';
import { proxyFetch } from '../../../node/internal.ts';
import type { ModelFacts } from '../../../protocol/models/shared-models.ts';

export interface ServerAddress {
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The server has none of the further routes of Ollama, llama.cpp and LM Studio. */
  readonly isPlain?: boolean;
}

export interface ServerFacts {
  /** The status of `GET /models`. */
  readonly status: number;
  /** `isRemote` marks Ollama's cloud models, which run at a third party. */
  readonly models: readonly (ModelFacts & { readonly isRemote?: boolean })[];
  /** The calls that the server runs at once, if that is known. */
  readonly slots?: number | undefined;
  /** The server is a node's own `/v1`. */
  readonly isMesh: boolean;
}

/** Generous, because the machine may be busy. */
const listMs = 30_000;
const detailMs = 5_000;
/** Ollama runs one call for each model by default, and queues the others. A second slot serves a second model. */
const ollamaSlots = 2;
const pagesMax = 100;

const maybe = <Schema extends z.ZodType>(schema: Schema) => schema.optional().catch(undefined);
const size = maybe(z.int().positive());
const words = maybe(z.array(z.string()));
const perToken = z.coerce.number().min(0).max(1);
const perMillion = maybe(
  z
    .union([z.string().min(1), z.number()])
    .transform((price) => Number(price) * 1e6)
    .pipe(z.number().min(0).max(1e6)),
);
const entrySchema = z.object({
  id: z.string().min(1).max(200),
  owned_by: maybe(z.string()),
  // vLLM
  max_model_len: size,
  // OpenRouter
  context_length: size,
  supported_parameters: words,
  pricing: maybe(
    z.object({
      prompt: perToken,
      completion: perToken,
      input_cache_read: perMillion,
      input_cache_write: perMillion,
      input_cache_write_1h: perMillion,
      internal_reasoning: perMillion,
    }),
  ),
  architecture: maybe(z.object({ input_modalities: words, output_modalities: words })),
  // llama.cpp. Only its router has `status`.
  meta: maybe(z.object({ n_ctx: size, n_params: size })),
  status: maybe(z.object({ value: z.string(), args: words })),
  // LM Studio
  type: maybe(z.string()),
  capabilities: words,
  loaded_context_length: size,
});
type Entry = z.infer<typeof entrySchema>;
const listSchema = z.object({
  data: z.array(maybe(entrySchema)),
  // Anthropic
  has_more: maybe(z.boolean()),
  last_id: maybe(z.string()),
});
const ollamaListSchema = z.object({
  models: z.array(z.object({ name: z.string(), context_length: size, remote_host: maybe(z.string()) })),
});
const ollamaModelSchema = z.object({
  capabilities: words,
  parameters: maybe(z.string()),
  model_info: maybe(z.object({ 'general.parameter_count': size })),
});
const llamaSchema = z.object({
  total_slots: size,
  default_generation_settings: maybe(z.object({ n_ctx: size })),
  chat_template_caps: maybe(z.object({ supports_tools: maybe(z.boolean()) })),
  modalities: maybe(z.object({ vision: maybe(z.boolean()) })),
});

function openReader({ url, headers = {} }: ServerAddress) {
  return <Facts>(schema: z.ZodType<Facts>, path: string, body?: object) =>
    proxyFetch(`${url.replace(/\/v1$/, '')}${path}`, {
      headers,
      redirect: 'error',
      signal: AbortSignal.timeout(detailMs),
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    })
      .then(async (response) =>
        response.ok ? schema.parse(await response.json()) : void (await response.text()),
      )
      .catch(() => undefined);
}

function isCloudModel(name: string, pulled: z.infer<typeof ollamaListSchema> | undefined): boolean {
  const own = pulled?.models.find((model) => [name, `${name}:latest`].includes(model.name));
  return own?.remote_host !== undefined || /[:-]cloud$/.test(name);
}

/** Whether this is one of Ollama's cloud models. If the server does not respond, the name decides. */
export async function isRemoteModel(server: ServerAddress, name: string): Promise<boolean> {
  return isCloudModel(name, await openReader(server)(ollamaListSchema, '/api/tags'));
}

/** Returns `undefined` unless the server sends every page, because a part would make a model seem to be missing. */
async function listAllPages(url: string, headers: Readonly<Record<string, string>>) {
  const init = { headers, redirect: 'error', signal: AbortSignal.timeout(listMs) } as const;
  const listed: (Entry | undefined)[] = [];
  let query = '';

  for (let count = 0; count < pagesMax; count += 1) {
    const response = await proxyFetch(`${url}/models${query}`, init).catch(() => undefined);
    const page = listSchema.safeParse(await response?.json().catch(() => undefined)).data;
    if (response === undefined || (page === undefined && count > 0)) return undefined;

    const next = `?after_id=${encodeURIComponent(page?.last_id ?? '')}`;
    // A gateway may drop the query, and send the same page again.
    if (next !== query) listed.push(...(page?.data ?? []));
    if (!page?.has_more || !page.last_id || next === query) return { status: response.status, listed };
    query = next;
  }
  return undefined;
}

/** Returns `undefined` if the server does not respond. With `isWanted`, it describes only some of the models. */
export async function describeServer(
  { url, headers = {}, isPlain }: ServerAddress,
  isWanted: (name: string) => boolean = () => true,
): Promise<ServerFacts | undefined> {
  const read = openReader({ url, headers });
  const response = await listAllPages(url, headers);
  if (response === undefined) return undefined;
  const { listed } = response;
  const entries = listed.filter((entry) => entry !== undefined).filter(({ id }) => isWanted(id));
  const isMesh = listed.some((entry) => entry?.owned_by === 'ampmesh');
  if (entries.length === 0) return { status: response.status, models: [], isMesh };
  if (isPlain === true) {
    return {
      status: response.status,
      models: entries.map(({ id }) => ({ name: id.replace(/^models\//, '') })),
      isMesh,
    };
  }
  const [pulled, loaded, llama, studio] = await Promise.all([
    read(ollamaListSchema, '/api/tags'),
    read(ollamaListSchema, '/api/ps'),
    read(llamaSchema, '/props'),
    read(listSchema, '/api/v0/models'),
  ]);
  const isOllama = (pulled ?? loaded) !== undefined && llama?.default_generation_settings === undefined;

  async function readOllama(name: string) {
    const {
      capabilities: can,
      parameters = '',
      model_info,
    } = (await read(ollamaModelSchema, '/api/show', { model: name })) ?? {};
    const named = (listed: { name: string }) => listed.name === name;
    return {
      kind: can && (can.includes('completion') ? 'chat' : 'embeddings'),
      tools: can?.includes('tools'),
      images: can?.includes('vision'),
      size: model_info?.['general.parameter_count'],
      // The model's own maximum says nothing, because Ollama loads it with a smaller window.
      window:
        loaded?.models.find(named)?.context_length ??
        size.parse(Number(/^num_ctx\s+(\d+)/m.exec(parameters)?.[1])),
      isRemote: isCloudModel(name, pulled) || undefined,
    };
  }

  async function readLlama({ id, status }: Entry) {
    const path = `/props?model=${encodeURIComponent(id)}&autoload=false`;
    let own = status === undefined ? llama : undefined;
    if (status?.value === 'loaded') own = await read(llamaSchema, path);
    const { default_generation_settings: settings, chat_template_caps: template, modalities } = own ?? {};
    return { window: settings?.n_ctx, tools: template?.supports_tools, images: modalities?.vision };
  }

  const models = [];
  for (const entry of entries) {
    const own = isOllama ? await readOllama(entry.id) : await readLlama(entry);
    const facts = [
      readEntry(entry),
      readEntry(studio?.data.find((listed) => listed?.id === entry.id) ?? entry),
      own,
    ];
    const stated = facts.flatMap(Object.entries).filter(([, value]) => value !== undefined);
    models.push({ ...Object.fromEntries(stated), name: entry.id });
  }
  return { status: response.status, models, slots: isOllama ? ollamaSlots : llama?.total_slots, isMesh };
}

function readEntry({ architecture, pricing, meta, status, type, ...entry }: Entry) {
  const args = status?.args ?? [];
  const argued = size.parse(
    Number(args[args.findIndex((arg) => ['-c', '--ctx-size'].includes(arg)) + 1 || -1]),
  );
  const output = architecture?.output_modalities;
  const isEmbedder =
    type === 'embeddings' ||
    output?.includes('embeddings') ||
    args.some((arg) => /^--(embeddings?|rerank(ing)?)$/.test(arg));
  const isChat = type === 'llm' || type === 'vlm' || (status === undefined && output?.includes('text'));
  let kind: 'embeddings' | 'chat' | undefined;
  if (isEmbedder) kind = 'embeddings';
  else if (isChat) kind = 'chat';

  return {
    kind,
    window:
      entry.loaded_context_length ?? entry.max_model_len ?? entry.context_length ?? meta?.n_ctx ?? argued,
    tools:
      entry.supported_parameters?.includes('tools') ??
      (entry.capabilities?.includes('tool_use') || undefined),
    images: architecture?.input_modalities?.includes('image') ?? (type === 'vlm' || undefined),
    size: meta?.n_params,
    price: pricing && {
      in: pricing.prompt * 1e6,
      out: pricing.completion * 1e6,
      cacheRead: pricing.input_cache_read,
      // A zero here means that these tokens have no price of their own.
      cacheWrite: pricing.input_cache_write || undefined,
      cacheWriteLong: pricing.input_cache_write_1h || undefined,
      reasoning: pricing.internal_reasoning || undefined,
    },
  };
}
