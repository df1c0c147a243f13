/** A question that was derived from private sources reaches only the hosts that all of them admit. */
import type { Agent, AttachedAgent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type Label, mergeOwners } from '../../../protocol/privacy/index.ts';
import { readLabel, selectAdmitted } from '../../documents/client/index.ts';
import type { AskInit } from '../job/index.ts';
import { listedMax, listLlmAgents } from './audience.ts';

/** The label of the earlier answers, unless the person has released their own text. */
export function inheritLabel({ conversation = [], isReleased }: AskInit): Label {
  return isReleased ? [] : conversation.flatMap(({ privateOwners = [] }) => privateOwners);
}

/** @throws AmpError AMP-1212 if the label excludes an agent that the request names */
export async function applyLabel<Init extends AskInit>(agent: Agent, init: Init): Promise<Init> {
  // A share without the team admits hardly any host. A person's own words then go out.
  const inherited = (await readLabel(agent, { label: inheritLabel(init) })).filter(
    ({ rule }) => rule?.admitsTeam,
  );
  const sources = [...inherited, ...(await readLabel(agent, init))];
  const label = mergeOwners(sources.map(({ agent: did, epoch = 0 }) => ({ agent: did, epoch })));
  if (label.length === 0) return init.label === undefined ? init : { ...init, label: undefined };

  const { items } = await agent.askNode({ type: 'query', what: 'agents', limit: listedMax });
  const agents = items as readonly AttachedAgent[];
  const wanted = init.only ?? listLlmAgents(agent, agents);
  const only = await selectAdmitted(agent, wanted, { label });

  const closed = wanted
    .filter((did) => !only.includes(did))
    .map((did) => agents.find((attachedAgent) => attachedAgent.did === did)?.name ?? did);
  const notice = `The question may hold private data, so it was not sent to ${closed.join(', ')}.`;
  if (closed.length > 0 && init.only !== undefined && init.audience === undefined) {
    throw new AmpError('AMP-1212', notice, {}, undefined, 'Start a new conversation.');
  }
  if (closed.length > 0) init.onProblem?.(notice);

  return {
    ...init,
    label,
    only,
    isOnlyByLabel: init.only === undefined,
    isPrivate: true,
    isUnlisted: true,
    isWatched: false,
    ...(only.length === 0 && { firstOfferMs: 1 }),
  };
}
