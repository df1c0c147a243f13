/** The first stage: fits a request to what its requester may use now. */
import type { Agent } from '../../../client/connection/index.ts';
import { readRequesterIdentity } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { audienceLabel, isAudienceLabel, mergeOwners } from '../../../protocol/privacy/index.ts';
import { listOwners, narrowDirectory, readDirectory, refreshSource } from '../../documents/client/index.ts';
import type { AskInit } from '../job/index.ts';
import { applyLabel } from './apply-label.ts';
import { applyAudience, inheritAudience } from './audience.ts';

/** A guest asks only the agents that its token names. Earlier answers that may no longer be used are left out. */
export async function applyPermissions<Init extends AskInit>(agent: Agent, given: Init) {
  const current = await withoutOutdatedTurns(agent, inheritAudience(given));
  const init = await withFolderDids(agent, await withUnselected(agent, current));
  const limits = (await readRequesterIdentity(agent))?.identity.limits;
  if (limits === undefined) {
    return { init: await applyLabel(agent, await applyAudience(agent, init)), isGuest: false };
  }
  if (init.audience !== undefined) throw new AmpError('AMP-1212', 'A guest cannot choose an audience.');
  const online = await agent.listAgents(limits.agents as Did[]);
  const only = init.only ?? online.filter(({ isOnline }) => isOnline).map(({ did }) => did);
  return {
    init: {
      ...init,
      only,
      isUnnamed: init.only === undefined,
      isWatched: false,
      ...(only.length === 0 && { firstOfferMs: 1 }),
    },
    isGuest: true,
  };
}

/** @throws AmpError AMP-1502 if `on` matches no machine */
async function withUnselected<Init extends AskInit>(agent: Agent, init: Init): Promise<Init> {
  if (init.on === undefined) return init;
  const all = await readDirectory(agent);
  const selected = new Set(narrowDirectory(all, init.on).sources);
  return {
    ...init,
    unselected: new Set(all.sources.filter((source) => !selected.has(source)).map((source) => source.agent)),
  };
}

/** @throws AmpError AMP-1502 for an unknown folder */
async function withFolderDids<Init extends AskInit>(agent: Agent, init: Init): Promise<Init> {
  if (init.folders === undefined) return init;
  const { owners, offline } = await listOwners(agent, 'documents', { on: init.on, owners: init.folders });
  const folders = [...owners, ...offline].map((owner) => owner.agent);
  if (folders.length === 0 || folders.length > 64) {
    throw new AmpError('AMP-1502', 'The option "folders" must name 1 to 64 shared folders.');
  }
  return { ...init, folders };
}

async function withoutOutdatedTurns<Init extends AskInit>(agent: Agent, init: Init): Promise<Init> {
  const { conversation = [] } = init;
  const owners = mergeOwners(conversation.flatMap((turn) => turn.privateOwners ?? []));
  const epochs = new Map<string, number>([[audienceLabel.agent, audienceLabel.epoch]]);
  await Promise.all(
    owners
      .filter((owner) => !isAudienceLabel(owner))
      .map(async (owner) => {
        const { epoch } = await refreshSource(agent, owner.agent);
        if (epoch !== undefined) epochs.set(owner.agent, epoch);
      }),
  );
  const kept = conversation.filter(({ privateOwners = [] }) =>
    privateOwners.every((owner) => owner.epoch >= (epochs.get(owner.agent) ?? Infinity)),
  );
  if (kept.length === conversation.length) return init;
  init.onProblem?.(
    'Earlier answers from a private folder are left out, because the folder or its audience has changed, or its owner is offline.',
  );
  return { ...init, conversation: kept };
}
