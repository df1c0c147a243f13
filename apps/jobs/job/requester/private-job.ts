/**
 * Decides, once, whether a job is private. It is private if its passages or its conversation come from a private folder.
 * Its team then has only LLM agents that every such owner admits, and nobody joins it later.
 */
import type { Agent } from '../../../../client/connection/index.ts';
import { readRequesterIdentity, signDelegation } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import { connectSpace } from '../../../../client/space/index.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { jobMessage, type PooledFact } from '../../../../protocol/job/messages.ts';
import { textOfNote } from '../../../../protocol/job/notes.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import { teamAnswer } from '../../../../protocol/job/team.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { type SharedModel, toReaderKey } from '../../../../protocol/models/shared-models.ts';
import {
  audienceLabel,
  isAudienceLabel,
  jobLabelMax,
  mergeOwners,
  type PrivateOwner,
  privateTeamMax,
  type Reader,
  unadmittedHosted,
  unlistedReader,
} from '../../../../protocol/privacy/index.ts';
import { admitReaders, candidatesMax, passagesPart } from '../../../documents/client/index.ts';
import { adviseOnRecords, describeEvidence } from '../../answer/index.ts';
import { type AskInit, countNeededBids, type JobResult, searchText } from './ask-types.ts';
import { chooseTeam, isPassageOffer, type Retrieve, type Retrieved, type Team } from './choose-team.ts';
import { describeResult, judgeJob } from './describe-result.ts';
import { findUsedModels, listUsedModels, modelServersMax, toServerReaders } from './model-readers.ts';
import { admitToQuestion } from './question-audience.ts';
import type { Run } from './run.ts';
import { listFurtherSources, losesNothing } from './widen-label.ts';

/** No LLM may read the passages and facts, or there is none, so the requester gets them as they are. */
export interface PassagesOnly {
  readonly passages: Retrieved['passages'];
  readonly facts: readonly PooledFact[];
  readonly checked: Retrieved['checked'];
  readonly notes: Retrieved['notes'];
  readonly isUnmatched?: boolean | undefined;
  readonly owners: readonly PrivateOwner[];
  /** Why each LLM agent that bid was left out. */
  readonly reasons: readonly string[];
  /** The command that would admit one of them. */
  readonly remedy?: string | undefined;
}

/** A search of documents alone does not say which words its matches lack. */
const weakMatch = {
  answered: [],
  unanswered: [],
  notices: [],
  dropped: [],
  shortfall: { words: [], isUnknown: false },
};

interface JobFacts {
  readonly id: string;
  readonly deadlineAtMs: number;
  readonly retrieve: Retrieve;
  readonly ownMembers?: Run['ownMembers'];
}

/** Returns `undefined` if there is neither an offer nor a private passage. It throws like `chooseTeam`. */
export async function chooseReaders(
  agent: Agent,
  init: AskInit,
  made: readonly JobOffer[],
  job: JobFacts,
): Promise<Team | PassagesOnly | undefined> {
  const hooks = { retrieve: job.retrieve, running: undefined };
  const open = made.length === 0 ? undefined : await chooseTeam(agent, init, made, hooks);
  const inherited = (init.conversation ?? []).flatMap((turn) => turn.privateOwners ?? []);
  if (init.audience !== undefined) inherited.push(audienceLabel);
  inherited.push(...(init.label ?? []));
  const needsPassages = open?.brief !== undefined || (open?.offers ?? []).every(isPassageOffer);
  if (!needsPassages && inherited.length === 0) return open;

  const {
    passages,
    notes,
    isUnmatched,
    privateOwners = [],
    privateScores,
    followed,
    checked,
  } = await job.retrieve();
  const owners = mergeOwners([...inherited, ...privateOwners]);
  if (owners.length > jobLabelMax) {
    throw new AmpError(
      'AMP-1502',
      `This conversation has read ${owners.length} private sources, and a job can use ${jobLabelMax}. Start a new one, or use query.`,
    );
  }
  const material = { passages, notes, isUnmatched, owners, checked, facts: followed?.facts ?? [] };
  const hasEvidence =
    material.facts.length > 0 || (passages.length > 0 && followed?.sources.hasRecords === true);
  if (
    owners.length === 0 &&
    open?.brief === undefined &&
    hasEvidence &&
    init.needs === undefined &&
    countNeededBids(init) === 0
  ) {
    return { ...material, reasons: [] };
  }
  if (owners.length === 0 && open !== undefined) {
    // A count or a total matches no passage, and its data may be private.
    const mayQuery = passages.length === 0 && !init.files?.length && followed?.sources.listUsable().length;
    const isWidened = mayQuery && (await losesNothing(agent, open, job.ownMembers));
    return delegate(agent, init, open, {
      ...job,
      owners,
      ...(isWidened && { models: await findUsedModels(agent, open.offers) }),
    });
  }
  if (owners.length === 0) {
    // A folder makes no offer to a guest.
    const isGuest = (await readRequesterIdentity(agent))?.identity.limits !== undefined;
    return isGuest && passages.length > 0 ? { ...material, reasons: [] } : undefined;
  }

  const { admitted, reasons, models, remedy } = await admitBidders(agent, init, owners, made);
  if (admitted.length === 0) return { ...material, reasons, remedy };
  if (init.isByzantine === true) {
    throw new AmpError('AMP-1502', 'A Byzantine vote cannot be erased, so it cannot use a private folder.');
  }
  if (admitted.length < countNeededBids(init)) {
    throw new AmpError(
      'AMP-1406',
      `This vote needs ${init.vote} LLM agents, and ${admitted.length} may read the private folder. ${reasons.join(' ')}`,
    );
  }
  // The owner of a private folder bids without saying what it knows.
  const bidders = admitted.map((offer) => {
    const knowledge = Math.max(offer.bid!.knowledge, privateScores?.get(offer.agent) ?? 0);
    return { ...offer, provides: [], requires: [], bid: { ...offer.bid!, knowledge } };
  });
  const team = await chooseTeam(agent, init, bidders, hooks);
  const passedOver = made.filter(({ agent: did }) => !team.offers.some((offer) => offer.agent === did));
  return delegate(agent, init, { ...team, passedOver }, { ...job, owners, models });
}

/** Asks each owner which of the LLM agents, and which servers of their shared models, may read its passages. */
async function admitBidders(
  agent: Agent,
  { audience = [] }: AskInit,
  owners: readonly PrivateOwner[],
  made: readonly JobOffer[],
) {
  const bidders = made.filter(({ bid }) => bid !== undefined);
  const used = await findUsedModels(agent, bidders);
  const servers = toServerReaders(used).slice(0, modelServersMax);
  const readers = [...servers, ...bidders.flatMap((offer) => toReader(offer) ?? [])].slice(0, candidatesMax);
  const replies = await Promise.all(
    owners.map((owner) =>
      isAudienceLabel(owner)
        ? admitToQuestion(agent, audience, readers)
        : admitReaders(agent, owner.agent, readers),
    ),
  );
  function findFault(reader: Reader): string | undefined {
    const at = readers.findIndex((candidate) => toReaderKey(candidate) === toReaderKey(reader));
    const faults = replies.map((reply) => {
      if (typeof reply === 'string') return `was not admitted by the folder’s owner: ${reply}`;
      return reply.faults?.[at] === null ? undefined : (reply.faults?.[at] ?? 'was not admitted');
    });
    return faults.find((fault) => fault !== undefined);
  }
  const models = used.filter((model) => findFault(model) === undefined);
  function faultOf(offer: JobOffer): string | undefined {
    const reader = toReader(offer);
    if (reader === undefined) return 'does not say who can read its work';
    const fault = findFault(reader);
    if (fault !== undefined || !offer.bid!.isSharedOnly || listUsedModels(offer, models).length > 0) {
      return fault;
    }
    const [best] = listUsedModels(offer, used);
    return best
      ? `would use ${best.name} on ${best.machine}, which ${findFault(best)}`
      : 'has no model that is online';
  }
  const teamMax = privateTeamMax - Math.min(privateTeamMax / 2, toServerReaders(models).length);

  function findRemedy(): string | undefined {
    for (const [at, reader] of readers.entries()) {
      const server = used.find((model) => toReaderKey(model) === toReaderKey(reader));
      // Another machine chose this name, so only a plain one may appear in the suggested command.
      let machine = 'MACHINE';
      if (server) machine = /^\w[\w.-]*$/.test(server.machine) ? server.machine : server.node;
      if (findFault(reader) === unadmittedHosted) {
        return `To allow it, an operator runs: ampmesh access hosted ${machine}`;
      }

      const [folder] = replies.flatMap((reply) =>
        typeof reply !== 'string' && 'name' in reply && reply.faults?.[at] === unlistedReader
          ? reply.name
          : [],
      );
      if (folder !== undefined) {
        return `To allow it, the folder's owner runs: ampmesh access set "${folder}" --readers ${machine}`;
      }
    }
    return undefined;
  }

  return {
    models,
    remedy: findRemedy(),
    admitted: bidders.filter((offer) => faultOf(offer) === undefined).slice(0, teamMax),
    reasons: bidders
      .filter((offer) => faultOf(offer) !== undefined)
      .map((offer) => oneLine(`The agent ${offer.name} ${faultOf(offer)}.`, 300)),
  };
}

function toReader({ agent, bid }: JobOffer): Reader | undefined {
  const { credential, isHosted = true } = bid ?? {};
  return credential?.agent === agent ? { credential, isHosted } : undefined;
}

async function delegate(
  agent: Agent,
  init: AskInit,
  team: Team,
  {
    id,
    deadlineAtMs,
    owners: found,
    retrieve,
    models,
  }: JobFacts & { readonly owners: readonly PrivateOwner[]; readonly models?: readonly SharedModel[] },
): Promise<Team> {
  if (team.brief === undefined) return team;
  const members = models === undefined ? [] : team.offers.flatMap((offer) => toReader(offer) ?? []);
  // Each member's best server comes first, in case not all fit.
  const used = team.offers.map((offer) => listUsedModels(offer, models ?? []));
  const servers = toServerReaders([...used.flatMap((own) => own.slice(0, 1)), ...used.flat()]);
  const readers = [...members, ...servers].slice(0, privateTeamMax);
  const usable = members.length === 0 ? [] : ((await retrieve()).followed?.sources.listUsable() ?? []);
  const owners = [...found, ...(await listFurtherSources(agent, found, usable, readers))];
  const request = searchText(init);
  const expiresAt = Math.min(Math.ceil(deadlineAtMs), Date.now() + 86_400_000);
  const delegation = await signDelegation(agent, {
    job: id,
    request,
    owners,
    readers: owners.length === 0 ? [] : readers,
    expiresAt,
  });
  if (delegation === undefined && owners.length > 0) {
    throw new AmpError('AMP-1212', 'This agent cannot pass on text from a private folder.');
  }
  return delegation === undefined ? team : { ...team, brief: { ...team.brief, delegation } };
}

/** Records the facts of a job without a lead, for `--json`, `why` and the job's page. */
export async function postEvidence(
  space: Space,
  facts: readonly PooledFact[],
  checked: Retrieved['checked'],
): Promise<void> {
  if (facts.length === 0 && checked === undefined) return;
  const brief = { bids: [], facts: [...facts], ...(checked && { checked }) };
  await space.post(jobMessage(space.view().goalId!, { team: { brief } }));
}

/**
 * Answers in a space that has the requester as its only member.
 * @throws AmpError AMP-1406 if there is no passage to show
 */
export async function answerWithPassages(
  agent: Agent,
  init: AskInit,
  {
    passages: direct,
    facts: pooled,
    checked: searched,
    isUnmatched,
    notes,
    owners,
    reasons,
    remedy,
  }: PassagesOnly,
  { id, startedAtMs, show }: Pick<Run, 'id' | 'startedAtMs' | 'show'>,
  troubles: readonly string[],
): Promise<JobResult> {
  const passages = [...pooled, ...direct];
  const checked = isUnmatched ? { ...weakMatch, ...searched } : searched;

  const reason = [
    owners.length > 0 && owners.every(isAudienceLabel)
      ? 'The question’s audience has no LLM.'
      : 'No LLM agent may read the private folder.',
    ...reasons.slice(0, 8),
    ...(remedy ? [remedy] : []),
  ].join(' ');
  if (passages.length === 0) throw new AmpError('AMP-1406', reason, { troubles: reasons });
  const part = { id: `${passagesPart}found`, text: 'Passages' };
  const label = { privateOwners: owners };
  const { space } = await connectSpace(agent, [agent.did], {
    goal: init.query,
    requirements: [part],
    thread: id,
    awaited: [],
    ...(owners.length > 0 && { policy: label, context: label }),
  });
  try {
    init.onSpace?.(space);
    show(space, true);
    const quoted = describeEvidence({ passages: direct, facts: pooled, checked }, init.query);
    await postEvidence(space, pooled, checked);
    const content = [
      ...quoted,
      ...adviseOnRecords(checked, pooled),
      ...notes
        .map(textOfNote)
        .filter((note) => !checked?.unanswered.includes(note))
        .map((note) => note.replaceAll(/[\\[\]<*]/g, '\\$&')),
    ].join('\n\n');
    await space.post({ type: 'proposal', content, meets: [part.id] });
    const offers = new Map();
    const end = judgeJob(init, space, {
      end: reasons.length === 0 ? 'complete' : 'incomplete',
      offers,
      troubles,
    });
    await space.dissolve(end);
    const unmet = reasons.length === 0 ? [] : [{ ...teamAnswer, why: 'missing', reason } as const];
    const names = new Map([[agent.did, passages[0]!.by]]);
    const facts = { id, startedAtMs, unmet, openConcerns: [], outdated: [], offers, names, troubles };
    return { ...describeResult(space, { ...facts, end }), isCacheable: false };
  } finally {
    space.forget();
  }
}
