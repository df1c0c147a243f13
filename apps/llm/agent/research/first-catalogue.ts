/** The catalogue of the sources for a lead's first prompt, so that its first tool call can be a query. */
import type { Catalogue } from '../../../../protocol/sources/index.ts';
import { connectSources, describeCatalogue } from '../../../sources/client/index.ts';
import { readWindow } from '../calling/fit-context-window.ts';
import type { Block } from '../prompt.ts';
import { type Member, teamOf } from '../team/member.ts';
import { askOwnersFor } from './document-access.ts';

const timeoutMs = 3_000;
/** About a tenth of a small context window. */
const charsPerWindowToken = 0.3;
const charsMax = 6_000;

/** If this yields nothing, the LLM can still ask for the catalogue. */
export async function describeFirstCatalogue(member: Member): Promise<readonly Block[]> {
  const text = await readFirstCatalogue(member, describeCatalogue);
  return text === undefined ? [] : [{ label: 'tables for query', text }];
}

/** Returns `undefined` if no source lists a table. */
export async function readFirstCatalogue(
  member: Member,
  describe: (catalogue: Catalogue, charsMax: number) => string,
) {
  if (teamOf(member).research?.hasRecords !== true) return undefined;
  const { agent, ...access } = askOwnersFor(member);
  try {
    const catalogue = await connectSources(agent, access).catalogue({ timeoutMs });
    const room = Math.min(charsMax, charsPerWindowToken * (await readWindow(member.init)));
    return catalogue.entries.length === 0 ? undefined : describe(catalogue, room);
  } catch (error) {
    member.job.onProblem(error);
    return undefined;
  }
}
