/** Federated document search for the web UI and the Python package. */

import type { Response } from 'express';
import * as z from 'zod';
import {
  citePassage,
  describeGaps,
  describePassage,
  describeUnsearched,
  downloadDocument,
  findLinks,
  listDocuments,
  querySchema,
  queryTable,
  readDocument,
  readSchema,
  relevantScoreMin,
  type SearchResult,
} from '../../apps/documents/client/index.ts';
import { searchSources } from '../../apps/sources/client/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { PageViewer } from './person.ts';

export const searchSchema = z.object({
  text: z.string(),
  limit: z.number().optional(),
  on: z.string().optional(),
  all: z.boolean().optional(),
  owners: z.array(z.string()).optional(),
  path: z.string().optional(),
  since: z.string().optional(),
  until: z.string().optional(),
  followLinks: z.boolean().optional(),
});
export const linksSchema = z.object({ text: z.string().optional(), limit: z.number().optional() });
const owner = z.string().optional();
export const filesSchema = z.union([
  z.object({ list: searchSchema.pick({ owners: true, path: true, since: true, until: true }) }),
  z.object({ read: readSchema.extend({ owner }) }),
  z.object({ query: querySchema.extend({ owner }) }),
]);
export const originalSchema = readSchema.pick({ file: true }).extend({ owner });
export type ShownSearch = Awaited<ReturnType<typeof searchAs>>;

export async function searchAs({ person }: PageViewer, { text, ...init }: z.infer<typeof searchSchema>) {
  return showSearch(await searchSources(await person!.agent(), text, init));
}

/** Adds the texts that the web UI and `ampmesh search` show. */
export function showSearch(result: SearchResult) {
  const passages = result.passages.map((passage) => ({
    ...passage,
    citation: citePassage(passage),
    details: describePassage(passage),
    isWeak: passage.score < relevantScoreMin,
  }));
  // An answer needs a higher score if an owner is missing, but a passage that is shown as a match was found.
  const isFound = passages.some(({ isWeak }) => !isWeak);
  return { ...result, passages, notes: isFound ? describeUnsearched(result) : describeGaps(result) };
}

export async function filesAs({ person }: PageViewer, request: z.infer<typeof filesSchema>) {
  const agent = await person!.agent();
  if ('list' in request) return listDocuments(agent, request.list);

  // A request to an owner that has left would wait for its return.
  const { owner: wanted } = 'read' in request ? request.read : request.query;
  if (
    wanted?.startsWith('did:') &&
    !(await agent.listAgents([wanted as Did])).some(({ isOnline }) => isOnline)
  ) {
    throw new AmpError('AMP-1521', 'Its folder is no longer shared, or its machine is offline.');
  }
  return 'read' in request ? readDocument(agent, request.read) : queryTable(agent, request.query);
}

/** The type keeps a browser from showing the file as a page of this origin. */
export async function sendOriginal(
  { person }: PageViewer,
  wanted: z.infer<typeof originalSchema>,
  response: Response,
) {
  const bytes = await downloadDocument(await person!.agent(), wanted);
  response.set('x-content-type-options', 'nosniff').type('application/octet-stream').end(bytes);
}

export async function linksAs({ person }: PageViewer, { text, limit }: z.infer<typeof linksSchema>) {
  return findLinks(await person!.agent(), text, { limit });
}
