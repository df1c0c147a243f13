import type { Agent } from '../../../../client/connection/index.ts';
import {
  type DocumentSource,
  type DocumentTool,
  describeToolResult,
  documentTools,
  isOpenSource,
  type ScoredExcerpt,
  selectEvidence,
} from '../../../documents/client/index.ts';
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

/** The tools of `search: true`, for work other than a job's research. A private folder of its own is left out. */
export function createDocumentTools(
  agent: Agent,
  documents: DocumentSource | undefined,
): readonly AgentTool[] {
  const own = documents?.share === 'passages' && isOpenSource(documents) ? documents : undefined;
  return Object.entries<DocumentTool>(documentTools).map(([name, { description, shape, run }]) =>
    defineTool(
      { name, description, isWrite: false, isConfined: true },
      shape,
      async (input, { callContext: { signal, delegation, attached } }) =>
        describeToolResult(await run(input, { agent, own, signal, delegation, attached, passagesMax: 8 })),
    ),
  );
}
