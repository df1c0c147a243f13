/** An agent's own documents in its prompts, and the tool with which it searches those of others. */
import * as z from 'zod';
import type { Agent } from '../../connection/index.ts';
import {
  type DocumentSource,
  describeSearch,
  isOpenSource,
  type ScoredExcerpt,
  searchDocuments,
  searchToolDescription,
  selectEvidence,
} from '../../documents/index.ts';
import { type AgentTool, defineTool } from '../tools/tool.ts';

/** The few passages worth a prompt; none from a private folder, which only a job's gate opens. */
export async function findOwnPassages(
  documents: DocumentSource | undefined,
  query: string,
): Promise<readonly ScoredExcerpt[]> {
  if (documents === undefined || !isOpenSource(documents)) return [];
  const found = selectEvidence(await documents.search(query.slice(0, 2_000)), query);
  // A heading is text of the document.
  return documents.share === 'passages' ? found : found.map(({ heading: _, ...passage }) => passage);
}

export function createSearchTool(agent: Agent): AgentTool {
  return defineTool(
    { name: 'search_documents', description: searchToolDescription, isWrite: false, isConfined: true },
    { query: z.string().min(1).max(2_000) },
    async ({ query }, { callContext: { signal, delegation } }) =>
      describeSearch(await searchDocuments(agent, query, { limit: 5, signal, delegation })),
  );
}
