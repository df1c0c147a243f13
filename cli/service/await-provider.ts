/** A provider's part runs before its models are announced. A question in between would find no LLM. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchModels } from '../../client/models/index.ts';
import { askService } from '../../server/service/service-client.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { note } from '../terminal/screen.ts';

/** The node sends no event for a new model, so it is polled. */
const pollMs = 100;
const waitMsMax = 30_000;

/** Waits until this machine's node lists a model of the provider. */
export async function awaitProvider(provider: string): Promise<void> {
  const node = (await askService())?.node.httpUrl;
  if (node === undefined) return;
  const { httpUrl, token } = findNodes({ node }, 'agent')[0]!;

  for (const untilMs = Date.now() + waitMsMax; Date.now() < untilMs; await sleep(pollMs)) {
    const models = await fetchModels({ baseURL: `${httpUrl}/v1`, apiKey: token });
    if (models.some(({ api }) => api === provider)) return;
  }
  note('Its models are not available yet. "ampmesh models" shows when they are.');
}
