/** Fetches full message texts from the nodes' threads and spaces, because event logs store only an excerpt. */
import { readableText } from '../../client.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
import type { Envelope } from '../../protocol/messages.ts';

/** The maximum number of ids per request to a node. */
const askedMax = 64;

/** Returns the texts by message id. Texts that no node keeps any more are left out. */
export async function readFullTexts(
  nodes: readonly NodeAccess[],
  ids: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const texts = new Map<string, string>();
  for (const node of nodes) {
    const missing = [...new Set(ids)].filter((id) => !texts.has(id));
    for (let at = 0; at < missing.length; at += askedMax) {
      const asked = missing.slice(at, at + askedMax).join(',');
      for (const message of await readMessages(node, asked)) texts.set(message.id, textOf(message));
    }
  }
  return texts;
}

/** Fetches full messages from a node. It returns none if the node is unreachable; the caller then shows excerpts. */
async function readMessages(node: NodeAccess, ids: string): Promise<readonly Envelope[]> {
  try {
    return await readView<Envelope[]>(node, `/messages?ids=${ids}`);
  } catch (error) {
    if (isErrorNamed(error, 'no-node')) return [];
    throw error;
  }
}

function textOf(message: Envelope): string {
  let said: unknown = '';
  if ('content' in message) said = message.content;
  else if ('query' in message) said = message.query;

  return said === undefined ? '' : readableText(said as string | Readonly<Record<string, unknown>>);
}
