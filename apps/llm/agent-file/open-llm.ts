/** Opens an LLM for `serveModel`, from the settings that an agent file has under `model`. */
import { isHostedModel, type ModelOption } from '../agent/index.ts';
import { lookUpModel } from '../providers/catalogue.ts';
import { isRemoteModel } from '../providers/describe-server.ts';
import { openMeshModel } from '../providers/mesh-model.ts';
import { openModel } from '../providers/open-model.ts';
import { type ModelChoice, meshUrl } from './agent-fields.ts';
import { findLocalAccess, resolveModel } from './local-model.ts';
import { listModels, openSecrets, readAgentFile, type Secrets } from './read-agent-file.ts';

/** The fields of `model` in an agent file. `key` says where the API key is: `env:NAME` or `file:PATH`. */
export type LlmSettings = Pick<ModelChoice, 'name'> & Partial<ModelChoice>;

/**
 * Opens an LLM on an OpenAI-compatible server, or from Anthropic or Google. `auto` takes the best LLM that Ollama,
 * LM Studio or llama.cpp serves on this machine, or else a shared one. `{ name: 'mesh/NAME' }` names a shared model.
 *
 * @example
 * const llm = await openLlm({ provider: 'openai', name: 'gpt-5-mini', key: 'env:OPENAI_API_KEY' });
 * @throws AmpError AMP-1501 for invalid settings, or if `auto` finds no LLM
 */
export async function openLlm(model: LlmSettings | 'auto'): Promise<ModelOption> {
  // Reading the settings as an agent file gives them the same defaults, checks and messages.
  const text = JSON.stringify({ name: 'llm', can: 'Answers questions', model });
  const file = await resolveModel(readAgentFile('openLlm', text, process.emitWarning));
  return openChoice(listModels(file)[0]!, openSecrets('openLlm'));
}

export async function openChoice(choice: ModelChoice, secrets: Secrets): Promise<ModelOption> {
  if (choice.url === meshUrl) return openMeshModel(choice, findLocalAccess);
  const { key, headers } = readCredentials(choice, secrets);
  const listed = await lookUpModel(choice.url, choice.name, choice.provider);
  // The current models of these two providers all accept images.
  const { images = choice.provider === 'anthropic' || choice.provider === 'google' } = choice;
  const { window = listed.window, price = listed.price } = choice;
  const { url, name } = choice;
  const server = { url, headers: { ...(key && { authorization: `Bearer ${key}` }), ...headers } };
  // A proxy of a provider has a local address too, but it takes a key.
  const isHosted = key !== undefined || isHostedModel({ endpoint: url });
  const hosted = choice.hosted ?? (isHosted || (await isRemoteModel(server, name)));
  return {
    ...choice,
    hosted,
    window,
    price,
    images,
    endpoint: choice.url,
    call: await openModel({ ...choice, headers }, key),
  };
}

/** Resolves the `env:` and `file:` references of a model. */
export function readCredentials(
  { key, headers = {} }: Pick<ModelChoice, 'key' | 'headers'>,
  secrets: Secrets,
) {
  const resolved = Object.entries(headers).map(
    ([name, value]) => [name, secrets.read(value) ?? value] as const,
  );
  return { key: secrets.read(key), headers: Object.fromEntries(resolved) };
}
