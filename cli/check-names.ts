/** Finds names of an audience that would give nobody access. */
import { isDid } from '../protocol/did.ts';
import type { NodeChoice } from './find-nodes.ts';
import { asPerson } from './jobs/as-person.ts';

/** Returns a sentence about the unknown names, if there are any. It rejects if no node can be asked. */
export async function describeUnknownNames(
  given: readonly string[],
  { json: _, ...flags }: NodeChoice = {},
): Promise<string | undefined> {
  const names = [...new Set(given)].filter((name) => !isDid(name));
  let unknown = names;
  if (names.length > 0)
    await asPerson(flags, async (agent) => {
      const { items } = await agent.askNode({ type: 'query', what: 'people', filter: { names } });
      unknown = names.filter((name) => !(items as { name: string }[]).some((item) => item.name === name));
    });
  if (unknown.length === 0) return undefined;
  return `The mesh has no person or group "${unknown.join('", "')}". Check the spelling with \`ampmesh people\` and \`ampmesh group\`.`;
}
