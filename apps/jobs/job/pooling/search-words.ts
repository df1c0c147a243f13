/** Follows an agent's note into the shared folders by its words, because a note may lack identifiers and capitals. */
import type { PooledFact } from '../../../../protocol/job/messages.ts';
import { listPrivateOwners, searchDocuments, toBriefed } from '../../../documents/client/index.ts';
import {
  listNewTerms,
  readNote,
  scoreNote,
  strongMatch,
  type Terms,
} from '../../../sources/follow/match-clue.ts';
import type { JobSources } from '../../../sources/follow/open-sources.ts';

/** Returns the best open and the best private passage, and the private owners that have a relevant answer. */
export async function searchWords(sources: JobSources, { text }: PooledFact, question: Terms) {
  // Owners are ranked for each text.
  const init = { ...sources.access, directory: {}, limit: 10, followLinks: false, skipsRecords: true };
  const result = await searchDocuments(sources.agent, text.slice(0, 1_000).toWellFormed(), init);
  sources.noteSearch(result);

  const terms = listNewTerms(text, question);
  const linked = result.passages
    .filter((passage) => scoreNote(readNote(passage.text), terms) >= strongMatch)
    .map(toBriefed);
  const answering = listPrivateOwners(result, []).map((owner) => ({
    ...owner,
    score: result.answersOnly.find(({ agent }) => agent === owner.agent)!.score,
  }));
  return { passages: [...Map.groupBy(linked, sources.isPrivate).values()].map(([best]) => best!), answering };
}
