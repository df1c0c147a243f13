/** The second half of retrieval: follows the question and its best passages through all sources. */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { lostAfterMs } from '../../../protocol/machines/liveness.ts';
import { mergeOwners } from '../../../protocol/privacy/index.ts';
import { readWindow } from '../../../protocol/sources/index.ts';
import { toBriefed } from '../../documents/client/index.ts';
import { followSources } from '../../sources/follow/follow-sources.ts';
import { openSources } from '../../sources/follow/open-sources.ts';
import { type AskInit, graphName } from '../job/index.ts';
import { inheritLabel } from './apply-label.ts';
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

  const among = first.only;
  const label = mergeOwners([...(init.label ?? []), ...inheritLabel(init)]);
  const sources = await openSources(
    agent,
    { ...first.scope, among, label, isClue: inheritLabel(init).length > 0, silenceMs: lostAfterMs },
    window,
    first.isGuest,
  );
  for (const { result } of searches) sources.noteSearch(result);

  const used = searches.flatMap((search) => search.used);
  for (const passage of used) {
    sources.inherit({ owner: passage.agent, text: passage.text }, passage.label ?? []);
  }
  const passages = used.filter(({ via }) => via === undefined).map(toBriefed);
  // If the sources have records, the follower ranks the passages again. A passage that a name led to may match the
  // question too.
  const scoreMin = sources.hasRecords ? 0 : weakScoreMin;
  const nearest = first.result.passages
    .filter(({ score, agent: owner }) => score >= scoreMin && (among?.includes(owner) ?? true))
    .filter(({ via, label }) => via === undefined || (sources.hasRecords && label === undefined))
    .filter((passage) => !passages.some(({ text }) => text === passage.text))
    .map(toBriefed);
  const claims = knownSchema
    .parse(init.context?.known ?? [])
    .map(({ id, text, status }) => ({ by: graphName, place: `${status} ${id}`, text }));

  const { asked, owners, passages: found } = first.result;
  const linked = used.length > 0 && asked >= owners ? found.map(({ text }) => text) : undefined;

  if (sources.hasRecords) init.onActivity?.('Looking in logs, databases and history');
  return followSources(sources, searches.at(-1)!.text, {
    passages,
    nearest: used.length === 0 || sources.hasRecords ? nearest : [],
    claims: used.length > 0 ? claims : [...claims, ...(await sources.listAnnouncements())],
    linked,
    isAnswered: (found[0]?.score ?? 0) >= answeredScore,
  });
}
