/** Broadcasts a job's request, asks agents that join the mesh later, and explains why nobody offered. */
import type { Agent, AttachedAgent, FoundAgent } from '../../../../client/connection/index.ts';
import { describeMissing, Replies } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { AmpError, multilingualAdvice } from '../../../../protocol/errors.ts';
import { declineMark } from '../../../../protocol/job/messages.ts';
import { textOfNote } from '../../../../protocol/job/notes.ts';
import { selectorMark } from '../../../../protocol/machines/index.ts';
import { baseCommitMark, detachedMark, needing } from '../../../../protocol/own-marks.ts';
import { privateMark } from '../../../../protocol/privacy/index.ts';
import { findOwners, notFound } from '../../../documents/client/index.ts';
import { adviseOnRecords, describeChecked, describeShortfall } from '../../answer/index.ts';
import type { Audience } from '../shortlist.ts';
import { type AskInit, askDeadlineMs, earlierRequests } from './ask-types.ts';
import type { Retrieved } from './choose-team.ts';
import type { Run } from './run.ts';
import { describeUnnamedPrograms, describeUnserved, findFittingSkills } from './unserved-steps.ts';

/** The interval for discovering agents that joined the mesh after the job started. */
const latecomersMs = 2_000;
/** The most agents that a node lists. */
const listedMax = 1_000;

/** Sends the request to the mesh, or to the agents that it names. */
export async function sendRequest(
  agent: Agent,
  init: AskInit,
  {
    id,
    detached,
    shortlist,
    expected,
  }: Audience & { readonly id: string; readonly detached: string | undefined },
): Promise<void> {
  const marks = { ...marksOf(init), ...(detached && { [detachedMark]: detached }) };
  const rest = broadcastRest(init);
  if (init.only === undefined) {
    const ext = { ...marks, ...shortlist, ...(expected && { [declineMark]: true }) };
    // The time to live tells other nodes how long the request is in flight.
    const ttlMs = Math.max(1_000, init.deadlineMs ?? askDeadlineMs);
    await agent.broadcast(init.query, { ...rest, ...(Object.keys(ext).length > 0 && { ext }), id, ttlMs });
  }
  const ext = {
    ...marks,
    chosen: init.chosen ?? 'by-name',
    ...(init.isUnnamed && { isUnnamed: true }),
    ...((init.audience ?? init.label) && { [privateMark]: true }),
  };
  // Even if nobody may get a private request, it shows the job to the requester's own node.
  const isAlone = init.only?.length === 0 && (init.audience ?? init.label) !== undefined;
  for (const to of isAlone ? [agent.did] : (init.only ?? [])) {
    await agent.broadcast(init.query, { ...rest, to, thread: id, ext });
  }
}

/** Repeats the request without a shortlist, also for an agent that was started for it and missed the broadcast. */
export async function askAgain(agent: Agent, init: AskInit, id: string): Promise<void> {
  await agent.broadcast(init.query, { ...broadcastRest(init), thread: id, private: true });
}

/** Records which of these agents have not replied. Call it when the offer window closes. */
export async function noteMissing(
  { agent, init, machine, missing }: Run,
  bidders: readonly Did[],
): Promise<void> {
  const isSilent = (did: Did) => !machine.bidding.hasHeardFrom(did);
  for (const did of missing.keys()) if (!isSilent(did)) missing.delete(did);
  if (init.signal?.aborted === true) return;
  for (const missingAgent of await new Replies(agent, bidders.filter(isSilent)).listMissing()) {
    missing.set(missingAgent.agent, missingAgent);
  }
}

function marksOf({ needs, baseCommit, on }: AskInit) {
  return {
    ...needing(needs).ext,
    ...(on !== undefined && { [selectorMark]: on }),
    ...(baseCommit !== undefined && { [baseCommitMark]: baseCommit }),
  };
}

/** The context that every bidder gets besides the question and its files. */
export function contextOf(init: AskInit): Record<string, unknown> | undefined {
  const earlier = init.conversation && { earlier: earlierRequests(init) };
  return (init.context ?? earlier) && { ...init.context, ...earlier };
}

export function broadcastRest(init: AskInit) {
  const context = contextOf(init);
  const hasMarks = (init.needs ?? init.baseCommit ?? init.on) !== undefined;
  return {
    job: true,
    ...(hasMarks && { ext: marksOf(init) }),
    ...(init.isPrivate === true ? { private: true } : {}),
    ...(context && { context }),
    ...(init.files === undefined ? {} : { attachments: [...init.files] }),
  };
}

export async function nobodyOffered(
  { agent, init, machine: { bidding }, missing }: Run,
  otherTroubles: readonly string[],
  { passages: [match], notes: searchNotes, isUnmatched, checked }: Retrieved,
): Promise<AmpError> {
  const { query, files = [], needs } = init;
  const { startable } = bidding;
  const troubles = [
    ...bidding.listTroubles(Date.now()),
    ...otherTroubles.map((trouble) => `No LLM: ${trouble}`),
  ];
  const having = needs === undefined ? '' : ` with ${JSON.stringify(needs)}`;
  const found = await agent
    .query('discover', query, { limit: 3, similarityMin: 0 })
    .catch(() => ({ items: [] }));
  const hits = found.items.flatMap((part) => (part as { hits?: { record: { text: string } }[] }).hits ?? []);
  const nearest = hits.map((hit) => hit.record.text.slice(0, 80));
  const hasOwners = isUnmatched && (await findOwners(agent, query).catch(() => [])).length > 0;
  const shortfall = describeShortfall(checked);
  const searched = [
    ...[...missing.values()].map((missingAgent) => `${describeMissing(missingAgent)}.`),
    ...(match && files.length === 0 && needs === undefined
      ? [
          `${match.by} has matching passages, which \`ampmesh search\` shows. If it has only just started, ask again.`,
        ]
      : []),
    ...new Set([
      ...searchNotes.map(textOfNote),
      ...describeChecked(checked && { ...checked, notices: checked.gaps ?? checked.notices }),
    ]),
    ...adviseOnRecords(checked),
    ...(hasOwners ? [`${notFound} \`ampmesh search\` shows the nearest passages.`] : []),
  ];
  const unread =
    files.length === 0 || troubles.length > 0
      ? ''
      : `, or none can read ${files.map((file) => file.name).join(', ')}`;
  // A failed search leaves the general error.
  const isOpen = (init.only ?? needs) === undefined;
  const skills = isOpen ? await findFittingSkills(agent, init).catch(() => []) : [];
  const programs = isOpen ? await describeUnnamedPrograms(agent, init).catch(() => []) : [];
  const fitting = [...describeUnserved(skills), ...programs];
  const opening = `No agent${having} offers to help with that${unread}. ${[...shortfall, ...searched, ...troubles, ...startable, ...fitting].map((sentence) => `${sentence} `).join('')}`;
  const facts = {
    nearest,
    troubles,
    startable,
    ...(skills.length > 0 && { skills: [...new Set(skills.map(({ tool }) => tool.id))] }),
    ...(hasOwners && { isUnmatched: true }),
    ...(missing.size > 0 && { missing: [...missing.values()] }),
  };
  const isAboutSources = needs === undefined && files.length + troubles.length + startable.length === 0;
  if (shortfall.length > 0 && isAboutSources) {
    return new AmpError(
      'AMP-1406',
      [...shortfall, ...searched, ...fitting].join(' '),
      { ...facts, isUncovered: true },
      undefined,
      'Ask in other words, or share the source that has the answer with `ampmesh add`.',
    );
  }

  if (fitting.length > 0 && troubles.length === 0) {
    return new AmpError('AMP-1406', opening.trimEnd(), facts, undefined, 'To add an LLM, use `ampmesh add`.');
  }

  const absence = troubles.length + startable.length === 0 ? await explainAbsence(agent) : undefined;
  if (absence !== undefined) {
    return new AmpError(
      'AMP-1406',
      `${opening}${absence}`,
      { ...facts, isAlone: true },
      undefined,
      'Run `ampmesh status` to check the node and its connections. To add an LLM, an agent or a folder, use `ampmesh add`.',
    );
  }
  return new AmpError(
    'AMP-1406',
    `${opening}Nearest capabilities: ${nearest.join('; ') || 'none at all'}.${nearest.length > 0 && troubles.length === 0 ? ' If one of them has only just started, ask again.' : ''}${nearest.length > 0 ? ` ${multilingualAdvice}` : ''}`,
    facts,
  );
}

/** Says why no agent could have heard the request. Returns `undefined` if one may have. */
async function explainAbsence(agent: Agent): Promise<string | undefined> {
  if (!agent.isUp) return 'The connection to the node is lost.';
  // If the query fails, the caller still throws its general error.
  const found = await agent.query('agents', undefined, { limit: listedMax }).catch(() => undefined);
  if (found?.explain?.knowsAll !== true || found.items.length >= listedMax) return undefined;
  const isAble = ({ did, isOnline, capabilities }: AttachedAgent) =>
    isOnline && did !== agent.did && capabilities.length > 0;
  return (found.items as readonly AttachedAgent[]).some(isAble)
    ? undefined
    : 'The node reaches no agent that takes requests.';
}

/** An expert that joins the mesh while the job runs is asked directly. */
export function lookForLatecomers(
  agent: Agent,
  space: Pick<Space, 'view'>,
  init: AskInit,
  { id, asked, covered }: { id: string; asked: Set<Did>; covered: ReadonlySet<string> },
): () => void {
  async function look(): Promise<void> {
    if (init.only !== undefined) return;
    const open = space
      .view()
      .requirements.filter((requirement) => requirement.state !== 'met')
      .map((requirement) => requirement.text);
    const skills = [...new Set([init.query, ...open])].slice(0, 8);
    const found = await agent.query('discover', undefined, {
      skills,
      limit: 10,
      similarityMin: 0.25,
      filter: init.needs,
    });
    const hits = found.items.flatMap((part) => (part as { hits: FoundAgent[] }).hits);
    for (const { agent: did, record } of hits) {
      if (asked.has(did) || did === agent.did || covered.has(record.text)) continue;
      asked.add(did);
      await agent.send({ type: 'broadcast', to: did, query: init.query, thread: id, ...broadcastRest(init) });
    }
  }
  const timer = setInterval(
    () => void look().catch((error: unknown) => init.onProblem?.(error)),
    latecomersMs,
  );
  return () => clearInterval(timer);
}
