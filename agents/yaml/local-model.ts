/** `model: auto`: the first LLM that a model server on this machine offers. */
import { AmpError } from '../../protocol/errors.ts';
import { listServedModels } from '../providers/open-model.ts';
import { type AgentFile, autoModel } from './agent-fields.ts';

/** Ollama, LM Studio and llama.cpp. `AMPMESH_MODEL_URLS` replaces this list; empty, it turns the search off. */
const usualUrls = 'http://127.0.0.1:11434,http://127.0.0.1:1234,http://127.0.0.1:8080';
/** Embedding models cannot chat. Ollama lists hosted models too, which may cost money. */
const unusable = /embed|minilm|[:-]cloud$/i;

export const addModelAdvice = 'To add an LLM, install Ollama (https://ollama.com) and run: ollama pull qwen3';

/** No key is sent, and no paid service is tried. */
export async function findLocalModel(urls = process.env.AMPMESH_MODEL_URLS ?? usualUrls) {
  const bases = urls
    .split(',')
    .map((url) => url.trim().replace(/\/+$/, ''))
    .filter((url) => url !== '')
    .map((url) => `${url.includes('://') ? '' : 'http://'}${url}${/\/v\d+$/.test(url) ? '' : '/v1'}`);
  for (const [url, listed] of bases.map((one) => [one, listServedModels(one)] as const)) {
    const name = (await listed)?.names.find((one) => !unusable.test(one));
    if (name !== undefined) return { url, name };
  }
  return undefined;
}

/** @throws AmpError AMP-1501 for `auto` when no server offers a model */
export async function resolveModel(file: AgentFile): Promise<AgentFile> {
  if (file.model?.url !== autoModel.url) return file;
  const found = await findLocalModel();
  if (found !== undefined) return { ...file, model: { ...file.model, ...found } };
  const where = (process.env.AMPMESH_MODEL_URLS ?? usualUrls) || 'no address';
  throw new AmpError(
    'AMP-1501',
    `\`model: auto\` found no LLM at ${where} (AMPMESH_MODEL_URLS). ${addModelAdvice}`,
  );
}
