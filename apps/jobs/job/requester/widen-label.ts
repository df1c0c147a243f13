/** A job's label is fixed when its team forms. So it also gets the private sources that the team may want to query. */
import type { Agent } from '../../../../client/connection/index.ts';
import { identify } from '../../../../client/internal.ts';
import { listTools } from '../../../../client/tools/index.ts';
import { findReaderFault, jobLabelMax, type Label, type Reader } from '../../../../protocol/privacy/index.ts';
import { identifyRequester, readLabel } from '../../../documents/client/index.ts';
import type { Team } from './choose-team.ts';
import type { Run } from './run.ts';

/** Returns the further sources of records that admit all of `readers`, as far as a label has room. */
export async function listFurtherSources(
  agent: Agent,
  label: Label,
  usable: Label,
  readers: readonly Reader[],
): Promise<Label> {
  const others = usable
    .filter((owner) => !label.some((known) => known.agent === owner.agent))
    .slice(0, jobLabelMax - label.length);
  if (others.length === 0) return [];

  const named = readers.map(({ credential }) => ({ agent: credential.agent, credential }));
  const [sources, requester, identities] = await Promise.all([
    readLabel(agent, { label: others }),
    identifyRequester(agent),
    identify(agent, named),
  ]);
  const hosts = identities.map((identity, at) => ({ ...identity, isHosted: readers[at]!.isHosted }));
  // A source without the team would close nearly every other host to the job.
  const admitting = sources.filter(
    ({ rule }) =>
      rule?.admitsTeam &&
      hosts.every((host) => findReaderFault(rule, { owner: rule.owner, requester }, host) === undefined),
  );
  return others.filter((owner) => admitting.some((source) => source.agent === owner.agent));
}

/** A private job has no memory and no tools of its own. The node's own lead loses nothing, unless the mesh shares tools. */
export async function losesNothing(
  agent: Agent,
  { offers }: Team,
  ownMembers: Run['ownMembers'],
): Promise<boolean> {
  if (offers.length !== 1 || !ownMembers?.has(offers[0]!.agent)) return false;
  return (await listTools(agent)).length === 0;
}
