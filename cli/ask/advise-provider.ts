/** Advice after a question that no LLM has worked on. */
import { reasonOf } from '../../client/connection/index.ts';
import { fetchModels } from '../../client/models/index.ts';
import { rankChatModels } from '../../protocol/models/shared-models.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { suggestProvider } from '../service/hosted-providers.ts';
import { note } from '../terminal/screen.ts';

/** Prints the command that shares a provider's LLM, if its key is set and the mesh shares no LLM with this user. */
export async function adviseProvider(choice: NodeChoice): Promise<void> {
  if (suggestProvider(undefined) === undefined) return;

  try {
    const { httpUrl, token } = findNodes(choice, 'agent')[0]!;
    const models = await fetchModels({ baseURL: `${httpUrl}/v1`, apiKey: token });
    const advice = suggestProvider(token);
    if (advice !== undefined && !rankChatModels(models).some(({ mayCall }) => mayCall)) note(advice);
  } catch (error) {
    note(`The shared LLMs could not be listed: ${reasonOf(error)}`);
  }
}
