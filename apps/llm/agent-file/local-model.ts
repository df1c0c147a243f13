/** `model: auto`: the best LLM of the first model server on this machine, or else the best one that the mesh shares. */

import { fetchModels, findLocalNodes, type OpenAiAccess, sleep } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { matchModels, rankChatModels } from '../../../protocol/models/shared-models.ts';
import { describeServer } from '../providers/describe-server.ts';
import { type AgentFile, autoModel, type ModelChoice, meshUrl } from './agent-fields.ts';

/** Ollama, LM Studio and llama.cpp. `AMPMESH_MODEL_URLS` replaces this list; empty, it turns the search off. */
const usualUrls = 'http://127.0.0.1:11434,http://127.0.0.1:1234,http://127.0.0.1:8080';
/** A node that has just started needs a moment to learn of the shared models. */
const lookCount = 4;
const lookMs = 500;

export const addModelAdvice = 'To add an LLM, install Ollama (https://ollama.com) and run: ollama pull qwen3';

/** No key is sent, and no paid service is tried. */
export async function findLocalModel(urls = process.env.AMPMESH_MODEL_URLS ?? usualUrls) {
  const bases = urls
    .split(',')
    .map((url) => url.trim().replace(/\/+$/, ''))
    .filter((url) => url !== '')
    .map((url) => {
      const addedScheme = url.includes('://') ? '' : 'http://';
      const addedVersion = /\/v\d+$/.test(url) ? '' : '/v1';
      return `${addedScheme}${url}${addedVersion}`;
    });
  for (const [url, listed] of bases.map((base) => [base, describeServer({ url: base })] as const)) {
    // Ollama lists hosted models too, which may cost money.
    const name = rankChatModels((await listed)?.models.filter(({ isRemote }) => !isRemote) ?? [])[0]?.name;
    if (name !== undefined) return { url, name };
  }
  return undefined;
}

/** Without a local model, `auto` becomes `mesh/auto`. `checkAutoModel` then says whether the mesh has a model. */
export async function resolveAutoModel(file: AgentFile): Promise<AgentFile> {
  if (file.model?.url !== autoModel.url) return file;
  return { ...file, model: { ...file.model, url: meshUrl, ...(await findLocalModel()) } };
}

/** Returns the name of the best shared model. @throws AmpError AMP-1501 if there is none */
export async function checkAutoModel(access: () => OpenAiAccess): Promise<string> {
  for (let count = 1; count <= lookCount; count += 1) {
    // Without a node, there is no shared model either.
    const models = await (async () => fetchModels(access()))().catch(() => undefined);
    if (models === undefined) break;
    const [best] = rankChatModels(models.filter(({ mayCall }) => mayCall));
    if (best !== undefined) return best.name;
    await sleep(lookMs);
  }
  const where = (process.env.AMPMESH_MODEL_URLS ?? usualUrls) || 'no address';
  throw new AmpError(
    'AMP-1501',
    `\`model: auto\` found no LLM at ${where} (AMPMESH_MODEL_URLS), and no shared model. ${addModelAdvice}`,
  );
}

/** The `/v1` of the node that `connectAgent` would use. */
export function findLocalAccess(): OpenAiAccess {
  const { url, token } = findLocalNodes()[0]!;
  return { baseURL: url.replace(/^ws/, 'http').replace(/\/amp\/mesh$/, '/v1'), apiKey: token };
}

/** For a program without an agent. @throws AmpError AMP-1501 for `auto` when no server offers a model */
export async function resolveModel(given: AgentFile): Promise<AgentFile> {
  const file = await resolveAutoModel(given);
  if (file !== given && file.model?.url === meshUrl) await checkAutoModel(findLocalAccess);
  return file;
}

/** Turns the choice of a shared model into an ordinary one, for a command that tests or measures one model. */
export async function toDirectChoice(choice: ModelChoice): Promise<ModelChoice> {
  if (choice.url !== meshUrl) return choice;
  const name = choice.name === 'auto' ? await checkAutoModel(findLocalAccess) : choice.name;
  const { baseURL: url, apiKey } = findLocalAccess();
  const servers = matchModels(await fetchModels({ baseURL: url, apiKey }).catch(() => []), name);
  const native = servers[0]?.api === 'anthropic' && { provider: servers[0].api };
  return {
    ...choice,
    ...native,
    url,
    name,
    headers: { ...choice.headers, authorization: `Bearer ${apiKey}` },
  };
}
