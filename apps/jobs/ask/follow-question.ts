/** The second half of retrieval: follows the question and its best passages through all sources. */

import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { isAudienceLabel } from '../../../protocol/privacy/index.ts';
import { readWindow } from '../../../protocol/sources/index.ts';
import { toBriefed } from '../../documents/client/index.ts';
import { followSources } from '../../sources/follow/follow-sources.ts';
import { openSources } from '../../sources/follow/open-sources.ts';
import { type AskInit, graphName, searchText } from '../job/index.ts';
import { type FirstSearch, weakScoreMin } from './prepare-research.ts';

/** A passage with this score covers nearly all of the question. */
export const answeredScore = 0.75;
const knownSchema = z
  .array(z.object({ id: z.string().max(500), text: z.string(), status: z.string().max(32) }))
  .catch([]);

/** Returns `undefined` for a request that is about its attached files. */
export async function followQuestion(agent: Agent, init: AskInit, searches: readonly FirstSearch[]) {
  const window = readWindow(init, Date.now());
  const [first] = searches;
  if (first === undefined || (init.files?.length && window.since === undefined)) return undefined;

  // A follow-up may repeat words of a private answer, so its clues go only to that answer's sources.
  const inherited = (init.conversation ?? []).flatMap(({ privateOwners = [] }) =>
    privateOwners.filter((one) => !isAudienceLabel(one)).map((one) => one.agent),
  );
  const among =
    inherited.length > 0 ? inherited.filter((did) => first.only?.includes(did) ?? true) : first.only;
  const sources = await openSources(agent, { ...first.scope, among }, window, first.isGuest);
  for (const { result } of searches) sources.noteSearch(result);

  const used = searches.flatMap((search) => search.used);
  // Beside records, the follower ranks the passages again.
  const scoreMin = sources.hasRecords ? 0 : weakScoreMin;
  const nearest = first.result.passages
    .filter(({ score, agent: owner }) => score >= scoreMin && (among?.includes(owner) ?? true))
    .filter((one) => one.via === undefined && !used.some(({ text }) => text === one.text))
    .map(toBriefed);
  const passages = used.filter(({ via }) => via === undefined).map(toBriefed);
  const claims = knownSchema
    .parse(init.context?.known ?? [])
    .map(({ id, text, status }) => ({ by: graphName, place: `${status} ${id}`, text }));

  const { asked, owners, passages: found } = first.result;
  const linked = used.length > 0 && asked >= owners ? found.map(({ text }) => text) : undefined;

  if (sources.hasRecords) init.onActivity?.('Looking in logs, databases and history');
  return followSources(sources, searchText(init), {
    passages,
    nearest: used.length === 0 || sources.hasRecords ? nearest : [],
    claims: used.length > 0 ? claims : [...claims, ...(await sources.listAnnouncements())],
    linked,
    isAnswered: (found[0]?.score ?? 0) >= answeredScore,
  });
}
