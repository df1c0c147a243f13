/** Checks that the models of an agent file exist, before a new version of a deployment starts. */
import { fetchModels, reasonOf } from '../../../client/internal.ts';
import type { NodeAccess } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { isSameModel, matchModels } from '../../../protocol/models/shared-models.ts';
import type { Model } from '../../llm/agent/index.ts';
import { type ModelChoice, meshUrl } from '../../llm/agent-file/agent-fields.ts';
import { resolveAutoModel } from '../../llm/agent-file/local-model.ts';
import { openChoice, readCredentials } from '../../llm/agent-file/open-llm.ts';
import { listModels, openSecrets, readAgentFile } from '../../llm/agent-file/read-agent-file.ts';
import { openMeshModel } from '../../llm/providers/mesh-model.ts';
import { listServedModels } from '../../llm/providers/open-model.ts';

/** Within the time that a replica has for its start. */
const probeMs = 60_000;
/** The least that OpenAI's Responses API takes. */
const probeTokens = 16;

/** @throws AmpError AMP-1507 */
export async function checkModels(
  { path, text }: { readonly path: string; readonly text: string },
  node: NodeAccess,
): Promise<void> {
  const file = await resolveAutoModel(readAgentFile(path, text, () => undefined));
  for (const choice of listModels(file)) {
    try {
      await (choice.url === meshUrl ? checkShared(choice, node) : checkDirect(choice, path));
    } catch (error) {
      const what = `The model ${choice.name} of ${file.name} does not answer. To deploy it anyway, add --force.`;
      throw new AmpError('AMP-1507', `${what} ${reasonOf(error)}`);
    }
  }
}

async function checkShared(choice: ModelChoice, { httpUrl, token }: NodeAccess): Promise<void> {
  const access = { baseURL: `${httpUrl}/v1`, apiKey: token };
  const isListed = matchModels(await fetchModels(access), choice.name).some(({ mayCall }) => mayCall);
  if (!isListed) await probe(openMeshModel(choice, () => access).call);
}

async function checkDirect(choice: ModelChoice, path: string): Promise<void> {
  const secrets = openSecrets(path);
  const { key, headers } = readCredentials(choice, secrets);
  const hasList = (choice.provider ?? 'openai') === 'openai';
  const served = hasList ? await listServedModels(choice.url, key, headers) : undefined;
  const isListed = served?.names.some((name) => isSameModel(name, choice.name));
  if (!isListed) await probe((await openChoice(choice, secrets)).call);
}

/** Some servers have no list, and others answer to any name, so only a call can tell. */
async function probe(model: Model): Promise<void> {
  const signal = AbortSignal.timeout(probeMs);
  await model({ system: 'Answer in one word.', prompt: 'Hello', answerTokensMax: probeTokens, signal });
}
