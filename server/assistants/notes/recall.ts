/** One search of all notes: this machine's files, the shared folders of notes, and the lessons in the graph. */
import {
  describeLimits,
  type Passage,
  readDocument,
  type ScoredExcerpt,
  searchDocuments,
} from '../../../apps/documents/client/index.ts';
import { type Agent, reasonOf } from '../../../client/connection/index.ts';
import type { Known } from '../../../client/graph/index.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import type { Label } from '../../../protocol/privacy/index.ts';
import { listAllAgents } from '../../callers/agent-by-name.ts';
import type { Workspace } from '../workspace.ts';
import { type CitationState, checkCitations, digestOf } from './lesson.ts';
import { findClaim, isDisputed, listPublished } from './lesson-claims.ts';
import { isLessonFile, notesPart, readLessonLabel } from './note-folders.ts';

interface Found {
  readonly text: string;
  readonly score: number;
  readonly author: { readonly did?: string; readonly name?: string | undefined };
  readonly date: string | undefined;
  readonly label?: Label | undefined;
}

export interface Note extends Found {
  readonly id: string;
  readonly state: CitationState | 'disputed';
  readonly claim: Known | undefined;
}

export interface RecallInit {
  readonly workspace: Workspace;
  /** The DIDs of the folders that get the query. */
  readonly folders: readonly string[];
  readonly label?: Label;
  readonly searchLocal?: (query: string, limit: number) => Promise<readonly ScoredExcerpt[]>;
}

const candidatesMax = 8;
const folderName = new RegExp(`(^|/)${notesPart}(-\\d+)?$`);

export async function listNoteFolders(agent: Agent) {
  return (await listAllAgents(agent)).filter(({ name }) => folderName.test(name));
}

/**
 * Returns the matching notes, the best first, including notes that must be withheld. `gaps` names what was not
 * searched.
 */
export async function recall(
  agent: Agent,
  query: string,
  { workspace, folders, searchLocal, label }: RecallInit,
) {
  const gaps: string[] = [];
  const reportAs = (source: string) => (error: unknown) => {
    gaps.push(`${source} could not be read: ${reasonOf(error)}`);
    return [];
  };

  async function searchFolders(): Promise<Found[]> {
    if (folders.length === 0) return [];
    const init = { among: folders, label, followLinks: false, skipsRecords: true, limit: candidatesMax };
    const result = await searchDocuments(agent, query, init);
    gaps.push(...describeLimits(result));
    return (
      await Promise.all(
        result.passages.map((passage) => readNote(agent, passage).catch(reportAs('A lesson'))),
      )
    ).flat();
  }

  const [local = [], shared, published] = await Promise.all([
    searchLocal?.(query, candidatesMax),
    searchFolders().catch(reportAs('The shared notes')),
    searchGraph(agent, query).catch(reportAs('The knowledge graph')),
  ]);
  const own = local.map(({ text, score, date }) => ({ text, score, date, author: { name: 'this machine' } }));

  const ranked = [...published, ...shared, ...own].sort((a, b) => b.score - a.score);
  const distinct = [...Map.groupBy(ranked, ({ text }) => digestOf(text)).values()].slice(0, candidatesMax);
  return { notes: await Promise.all(distinct.map(([best]) => checkNote(agent, workspace, best!))), gaps };
}

export async function checkNote(agent: Agent, workspace: Workspace, found: Found): Promise<Note> {
  const id = digestOf(found.text);
  const claim = await findClaim(agent, id);
  return {
    ...found,
    label: [...(found.label ?? []), ...readLessonLabel(id)],
    id,
    claim,
    state: isDisputed(claim, agent.did) ? 'disputed' : checkCitations(workspace, found.text),
  };
}

export async function readLesson(agent: Agent, owner: string, file: string): Promise<string> {
  const { passages } = await readDocument(agent, { owner, file });
  return passages.map(({ text }) => text).join('\n\n');
}

async function readNote(
  agent: Agent,
  { agent: did, name, file, text, passageCount, score, date, label }: Passage,
): Promise<Found> {
  // The citations are at a lesson's end.
  const isPart = isLessonFile(file) && passageCount !== 1;
  return {
    text: isPart ? await readLesson(agent, did, file) : text,
    score,
    date,
    label,
    author: { did, name },
  };
}

async function searchGraph(agent: Agent, query: string): Promise<Found[]> {
  const claims = await listPublished(agent, candidatesMax, query);
  if (claims.length === 0) return [];

  const authors = await agent.listAgents(claims.map(({ author }) => author).filter(isDid));
  return claims.map(({ author: did, body, at, score, similarity }) => ({
    text: body.text,
    score: score ?? similarity ?? 0,
    date: new Date(at).toISOString().slice(0, 10),
    author: { did, name: authors.find((author) => author.did === did)?.name },
  }));
}
