/** A shared model of the mesh as an agent's LLM. Its calls go through the `/v1` of the agent's node. */

import { fetchModels, type OpenAiAccess } from '../../../client/internal.ts';
import { causeOf } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { recogniseChatModel } from '../../../protocol/models/provider-models.ts';
import {
  matchModels,
  meshEndpoint,
  meshModelPrefix,
  type SharedModel,
  toReaderKey,
} from '../../../protocol/models/shared-models.ts';
import type { Model, ModelOption } from '../agent/index.ts';
import type { ModelChoice } from '../agent-file/agent-fields.ts';
import { readSizeInName } from './model-size.ts';
import { openModel, sharedModelAdvice } from './open-model.ts';

const freshMs = 1_000;
/** With `auto`, the further models that are tried when one cannot take a call. */
const alternativesMax = 2;

/** `choice.name` is a model's name, or `auto` for the best one. `access` is read for each call, because an agent can move. */
export function openMeshModel(choice: ModelChoice, access: () => OpenAiAccess): ModelOption {
  const opened = new Map<string, Promise<Model>>();
  let listed: { readonly atMs: number; readonly models: Promise<readonly SharedModel[]> } | undefined;
  let best: SharedModel | undefined;

  /** The usable servers of each matching model, the best model first. */
  async function find(readers?: readonly string[]): Promise<SharedModel[][]> {
    if (listed === undefined || Date.now() - listed.atMs > freshMs) {
      listed = { atMs: Date.now(), models: fetchModels(access(), { wantsDown: true }) };
    }
    const callable = matchModels(await listed.models, choice.name).filter(({ mayCall }) => mayCall);
    // A call waits for a server that is down only if no other is up.
    const matching = callable.every(({ isDown }) => isDown)
      ? callable
      : callable.filter(({ isDown }) => !isDown);
    best = matching[0];
    const usable = matching.filter((server) => readers?.includes(toReaderKey(server)) ?? true);
    return [...Map.groupBy(usable, ({ name }) => name).values()];
  }

  /** The call reports why the list cannot be read. */
  const findBest = async (readers?: readonly string[]) => (await find(readers).catch(() => []))[0] ?? [];

  function open(name: string, servers: readonly SharedModel[] = []): Promise<Model> {
    const { baseURL: url, apiKey } = access();
    const readWindow = async () => windowOf((await find()).find(([one]) => one!.name === name) ?? []);
    // A call may reach any of the servers.
    const api = servers.every((server) => server.api === servers[0]!.api) ? servers[0]?.api : undefined;
    const key = `${url} ${name} ${api}`;
    // Anthropic's OpenAI-compatible route has no prompt cache, and returns no thinking.
    const native = api === 'anthropic' && {
      provider: api,
      headers: { ...choice.headers, authorization: `Bearer ${apiKey}` },
    };
    if (!opened.has(key)) {
      opened.set(
        key,
        openModel(
          { ...choice, ...native, url, name: `${meshModelPrefix}${name}` },
          apiKey,
          {},
          { readWindow, api },
        ),
      );
    }
    return opened.get(key)!;
  }

  const call: Model = async (request) => {
    const servers = await find(request.readers);
    const found = servers.map(([one]) => one!.name);
    if (found.length === 0 && choice.name === 'auto') {
      throw new AmpError(
        'AMP-1507',
        'No shared model that may take this call is online.',
        { cause: { fault: 'service' } },
        undefined,
        sharedModelAdvice,
      );
    }
    // If no model matches, the node says what is wrong with the name.
    const [name = choice.name, ...others] = found.slice(0, 1 + alternativesMax);
    let hasWritten = false;
    const onText = (piece: string) => {
      hasWritten = true;
      request.onText?.(piece);
    };
    const attempt = async (attemptRequest: string) => {
      // A model without tools is usually small, and strays from its passages at a server's default temperature.
      const isSmall =
        choice.name === 'auto' &&
        servers.flat().some(({ name, tools }) => name === attemptRequest && tools === false);
      const sampling = isSmall && choice.temperature === undefined && { temperature: 0 };
      const { machine, ...answer } = await (
        await open(
          attemptRequest,
          servers.find(([first]) => first!.name === attemptRequest),
        )
      )({ ...sampling, ...request, onText });
      const same = servers.flat().filter(({ name }) => name === attemptRequest);
      const price = choice.price ?? (same.find((server) => server.machine === machine) ?? same[0])?.price;
      return { ...answer, price, writtenBy: `${attemptRequest.replace(/:latest$/, '')} on ${machine}` };
    };
    return others.reduce(
      (earlier, other) =>
        earlier.catch((error: unknown) => {
          if (hasWritten || !mayTryOther(error, name, other)) throw error;
          return attempt(other);
        }),
      attempt(name),
    );
  };

  // `images` and `price` are read without waiting.
  void findBest();
  return {
    ...choice,
    name: `${meshModelPrefix}${choice.name}`,
    shared: choice.name,
    endpoint: meshEndpoint,
    get images() {
      void findBest();
      return choice.images ?? best?.images;
    },
    get price() {
      return choice.price ?? best?.price;
    },
    call: Object.assign(call, {
      readWindow: async (readers?: readonly string[]) => windowOf(await findBest(readers)),
      readSize: async (readers?: readonly string[]) => {
        const [server] = await findBest(readers);
        return server && (server.size ?? readSizeInName(server.name));
      },
      canCallTools: async (readers?: readonly string[]) => {
        const servers = await findBest(readers);
        if (servers.length === 0 || servers.some(({ tools }) => tools === false)) return false;
        const bestModel = await open(servers[0]!.name, servers);
        return (await bestModel.canCallTools?.()) ?? true;
      },
    }),
  };
}

/** A provider also lists models that an account may not use. After its refusal, only its own other models are tried. */
function mayTryOther(error: unknown, first: string, other: string): boolean {
  if (!(error instanceof AmpError) || error.facts.isOverGrant) return false;
  if ((causeOf(error)?.fault ?? 'input') !== 'input') return true;

  const api = recogniseChatModel(first)?.api;
  return error.facts.isFinal === true && api !== undefined && api === recogniseChatModel(other)?.api;
}

/** A call may reach any of the servers. */
function windowOf(servers: readonly SharedModel[]): number | undefined {
  const windows = servers.flatMap(({ window }) => window ?? []);
  return windows.length === 0 ? undefined : Math.min(...windows);
}
