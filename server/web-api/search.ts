/** Federated document search for the web UI and the Python package. */
import * as z from 'zod';
import {
  citePassage,
  describeGaps,
  describePassage,
  findLinks,
  relevantScoreMin,
  searchDocuments,
} from '../../client/documents/index.ts';
import type { PageViewer } from './person.ts';

export const searchSchema = z.object({
  text: z.string(),
  limit: z.number().optional(),
  all: z.boolean().optional(),
  owners: z.array(z.string()).optional(),
  path: z.string().optional(),
  since: z.string().optional(),
  until: z.string().optional(),
  followLinks: z.boolean().optional(),
});
export const linksSchema = z.object({ text: z.string().optional(), limit: z.number().optional() });
export type ShownSearch = Awaited<ReturnType<typeof searchAs>>;

export async function searchAs({ person }: PageViewer, { text, ...init }: z.infer<typeof searchSchema>) {
  const result = await searchDocuments(await person!.agent(), text, init);
  const passages = result.passages.map((passage) => ({
    ...passage,
    citation: citePassage(passage),
    details: describePassage(passage),
    isWeak: passage.score < relevantScoreMin,
  }));
  return { ...result, passages, notes: describeGaps(result) };
}

export async function linksAs({ person }: PageViewer, { text, limit }: z.infer<typeof linksSchema>) {
  return findLinks(await person!.agent(), text, { limit });
}
