/**
 * Limits the bids in a large mesh. Every LLM agent hears every request, and a thousand bids would flood the requester.
 * The request therefore names the best matches of discovery. Other LLM agents bid only if their private knowledge fits.
 */
import type { Did } from '../../protocol/brand.ts';
import { teamSizeMax } from '../../protocol/job/messages.ts';
import type { Agent } from '../connection/index.ts';
import { fitMin } from '../work/index.ts';
import type { AskInit } from './ask-types.ts';
import { searchText } from './choose-team.ts';
import type { Offer } from './expert-types.ts';

const shortlistMark = 'amp/shortlist';
/** A node lists at most this many agents, so a full list means a large mesh. */
const largeMeshMin = 100;
/** Enough for a team of eight if a few agents are absent. */
const [candidatesMin, spareCount] = [8, 4];
/** The end of a DID identifies an agent well enough: a collision only allows one more bid. */
const suffixOf = (did: Did): string => did.slice(-10);

/** Returns the fields for the request's `ext`, or `undefined` if all agents may bid. */
export async function draftShortlist(
  agent: Agent,
  init: AskInit,
): Promise<Record<string, string[]> | undefined> {
  try {
    if ((await agent.listAgents()).length < largeMeshMin) return undefined;
    const limit =
      (init.each === undefined ? Math.max(candidatesMin, init.vote ?? 0) : teamSizeMax) + spareCount;
    const found = await agent.discover([searchText(init)], {
      limit,
      similarityMin: 0,
      ...(init.needs && { needs: init.needs }),
    });
    const names = found.flatMap(({ hits }) => hits.map((hit) => suffixOf(hit.agent)));
    return names.length === 0 ? undefined : { [shortlistMark]: names };
  } catch (problem) {
    init.onProblem?.(problem);
    return undefined;
  }
}

/** Whether the request's shortlist rules out this bid. Offers of specific parts are always welcome. */
export function isUnwanted(
  { bid, provides }: Offer,
  self: Did,
  ext: Readonly<Record<string, unknown>> = {},
): boolean {
  const names = ext[shortlistMark];
  if (bid === undefined || !Array.isArray(names) || names.includes(suffixOf(self))) return false;
  return bid.knowledge < fitMin && bid.provides === undefined && provides.length <= 1;
}
