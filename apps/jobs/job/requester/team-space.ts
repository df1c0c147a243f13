/** The team's space: opens it, states the goal, and adds the agents that offer later. */

import type { Agent } from '../../../../client/connection/index.ts';
import { inviteTo, teamContext } from '../../../../client/internal.ts';
import { connectSpace, type Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { jobMessage, type TeamBrief } from '../../../../protocol/job/messages.ts';
import { chooseOffers, type JobOffer, mergeRequirements } from '../../../../protocol/job/offer.ts';
import { teamAnswer } from '../../../../protocol/job/team.ts';
import type { Requirement } from '../../../../protocol/messages.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import type { AskInit } from './ask-types.ts';
import { askDeadlineMs } from './ask-types.ts';
import { isOutbid, type Team } from './choose-team.ts';
import { isPlain } from './hire.ts';

/** The requirements and finished parts that a new team takes over from an earlier one. */
export interface Inheritance {
  owed(team: readonly JobOffer[]): readonly Requirement[];
  bring(space: Space): Promise<void>;
}

/** Invites the team, and states the goal. */
export async function openSpace(
  agent: Agent,
  init: AskInit,
  {
    id,
    spaceId,
    team,
    inherited,
  }: { id: string; spaceId: string; team: Team; inherited: Inheritance | undefined },
): Promise<Space> {
  const { offers, brief } = team;
  const early = offers.filter((offer) => !isPlain(offer));
  const owed = (inherited?.owed(offers) ?? []).filter((requirement) => requirement.id !== teamAnswer.id);
  const requirements = mergeRequirements([...early, { provides: brief ? [teamAnswer] : [], requires: owed }]);
  const members = offers.map((offer) => offer.agent);
  const providers = new Map(providersOf(early));
  if (brief !== undefined) {
    providers.set(
      teamAnswer.id,
      brief.bids.map((bid) => bid.agent),
    );
  }
  let briefed: Promise<void> | undefined;
  const { space } = await connectSpace(agent, members, {
    id: spaceId,
    awaited: early.map((offer) => offer.agent),
    goal: init.query,
    requirements,
    thread: id,
    providers,
    isWitness: true,
    ...(isPrivateJob({ team: brief }) && { policy: { privateOwners: brief?.delegation?.owners } }),
    async prepare(space) {
      await inherited?.bring(space);
      briefed = brief && briefTeam(space, brief);
      // The brief travels with the goal. A private job waits, because its team must never start without the brief.
      if (isPrivateJob({ team: brief })) await briefed;
      // Avoids an unhandled rejection. The `await` below throws the error.
      else briefed?.catch(() => undefined);
    },
    isReviewRequired: init.review === true,
    isBudgeted: init.budget !== undefined,
    isUnlisted: (init.isUnlisted ?? init.isPrivate) === true || init.only !== undefined,
    ...(init.context === undefined ? {} : { context: init.context }),
    ...(init.files === undefined ? {} : { attachments: [...init.files] }),
  });
  await briefed;
  return space;
}

/** Adds offers to a running job. */
export function createAdmission(
  agent: Agent,
  init: AskInit,
  { id, team, space }: { id: string; team: Team; space: Space },
) {
  const first = team.offers;
  let hasCoder = first.some((offer) => offer.isCoder);

  /** Adds an offer's requirements to the goal. */
  async function addParts(offer: JobOffer): Promise<void> {
    const listed = new Set(space.view().requirements.map((requirement) => requirement.id));
    const added = mergeRequirements([offer]).filter((requirement) => !listed.has(requirement.id));
    if (offer.provides.length + added.length === 0) return;
    await space.post(restateGoal(init, [...space.view().requirements, ...added], providersOf([offer])));
  }

  /** Invites the agent of an offer that arrived after the goal was posted. Resolves with false if it is not needed. */
  async function invite(offer: JobOffer): Promise<boolean> {
    if (isPrivateJob({ team: team.brief })) return false;
    if (!chooseOffers([...first, offer]).includes(offer) || isOutbid(offer, first)) return false;
    if (offer.isCoder === true && hasCoder && init.only === undefined) return false;
    hasCoder ||= offer.isCoder === true;
    const bids = team.admit(offer);
    if (bids !== undefined) {
      // The newcomer can answer questions, and take over if the leads before it die.
      init.onOffer?.(offer);
      await briefTeam(space, { bids });
      const providers = new Map([[teamAnswer.id, bids.map((bid) => bid.agent)]]);
      await space.post(restateGoal(init, space.view().requirements, providers));
    } else if (offer.bid !== undefined && offer.provides.length === 0) return false;
    const invitation = { goal: init.query, requirements: mergeRequirements(first), thread: id };
    await inviteTo(agent, space.id, offer.agent, { ...invitation, digest: await space.digest() });
    return true;
  }

  return { addParts, invite };
}

/** Posts the brief. It must precede the goal, on which the lead starts. */
async function briefTeam(space: Space, brief: TeamBrief): Promise<void> {
  await space.post(jobMessage(space.id, { team: { brief } }));
}

function restateGoal(
  init: AskInit,
  requirements: readonly Requirement[],
  providers: ReadonlyMap<string, readonly Did[]>,
): Parameters<Space['post']>[0] {
  const plain = requirements.map(({ id, text }) => ({ id, text })).slice(0, 64);
  return {
    type: 'broadcast',
    query: init.query,
    job: true,
    requirements: plain,
    // The payer's pass lasts as long as this message.
    ttlMs: Math.max(askDeadlineMs, Math.ceil(init.deadlineMs ?? 0)),
    ...teamContext({ ...(init.context === undefined ? {} : { context: init.context }), providers }),
  } as Parameters<Space['post']>[0];
}

/** Maps each requirement to the agents that offered to meet it. The team waits only for these agents. */
function providersOf(offers: readonly JobOffer[]): ReadonlyMap<string, readonly Did[]> {
  const providers = new Map<string, Did[]>();
  for (const { agent, provides } of offers) {
    for (const { id } of provides) providers.set(id, [...(providers.get(id) ?? []), agent]);
  }
  return providers;
}
