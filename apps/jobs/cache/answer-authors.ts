/** Tracks the authors of a cached answer, to detect whether one has been edited since. */
import type { Agent, AttachedAgent } from '../../../client/connection/index.ts';
import { sha256 } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { readDirectory } from '../../documents/client/index.ts';

export interface AnswerAuthor {
  readonly did: string;
  readonly name: string;
  /** A digest of the agent's capabilities, followed by a digest of their versions. */
  readonly edition: string;
}

/**
 * Lists the named agents, or all that the node knows. Agents whose capabilities the node lacks are omitted.
 */
export async function listMakers(agent: Agent, named?: readonly Did[]): Promise<readonly AnswerAuthor[]> {
  return (await agent.listAgents(named)).flatMap(readAuthor);
}

/** Describes how an author has changed. Returns `undefined` if all are unchanged or merely offline. */
export async function describeEdit(
  agent: Agent,
  authors: readonly AnswerAuthor[],
): Promise<string | undefined> {
  if (authors.length === 0) return undefined;
  const now = await agent.listAgents(authors.map(({ did }) => did as Did));
  const editions = new Map(now.flatMap(readAuthor).map(({ did, edition }) => [did, edition]));
  const edited = authors.find(({ did, edition }) => hasChanged(edition, editions.get(did)));
  if (edited !== undefined) return `${edited.name} has been edited`;
  const away = authors.filter(
    ({ did }) => !now.some((attachedAgent) => attachedAgent.did === did && attachedAgent.isOnline),
  );
  if (away.length === 0) return undefined;
  // A program that was changed and started again often comes with a new key.
  const successor = (await agent.listAgents()).find(
    (attachedAgent) => attachedAgent.isOnline && away.some(({ name }) => name === attachedAgent.name),
  );
  return successor && `another agent has taken the place of ${successor.name}`;
}

/** The edition of an agent that states no version now has only its first digest, so only that is compared. */
function hasChanged(earlier: string, current: string | undefined): boolean {
  return current !== undefined && !earlier.startsWith(current);
}

/** Reads the state of the mesh that an answer depends on. Call this before the answer's job begins. */
export async function readMeshState(agent: Agent) {
  const agents = await agent.listAgents();
  return { at: Date.now(), before: agents.flatMap(readAuthor), shares: digestOwners(agents) };
}

/** A digest of the shared folders and their content. It is empty if there are none, and `undefined` if the node cannot know it. */
export async function digestShares(agent: Agent): Promise<string | undefined> {
  const { items, explain } = await agent.query('agents');
  // The roster has no versions.
  if (explain?.knowsAll === false && (await readDirectory(agent)).sources.length > 0) return undefined;
  return digestOwners(items as readonly AttachedAgent[]);
}

function digestOwners(agents: readonly AttachedAgent[]): string {
  const owners = agents.filter(
    ({ isOnline, capabilities }) => isOnline && capabilities.includes(documentsCapability.text),
  );
  return digestOf(owners.map(({ did, versions }) => `${did} ${versions}`));
}

function readAuthor({ did, name, capabilities, versions = [] }: AttachedAgent): AnswerAuthor[] {
  const edition = digestOf(capabilities) + digestOf(versions);
  return capabilities.length === 0 ? [] : [{ did, name, edition }];
}

function digestOf(texts: readonly string[]): string {
  return texts.length === 0 ? '' : toHex(sha256(utf8(JSON.stringify(texts.toSorted())))).slice(0, 16);
}
