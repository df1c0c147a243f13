/**
 * Subtasks and questions between members. They are awarded by the contract net, which detects a failed or silent winner
 * and awards again. The winner posts its result to the space itself, so the result outlives the lead.
 */

import * as z from 'zod';
import { openMemory } from '../../../../client/graph/index.ts';
import { callForProposals } from '../../../../client/internal.ts';
import { serveContracts } from '../../../../client/patterns/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { didField } from '../../../../protocol/contract-net/bodies.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import type { Subtask } from '../../../../protocol/job/messages.ts';
import { runningIntentions } from '../../../../protocol/job/roles.ts';
import { listGiven, teamAnswer } from '../../../../protocol/job/team.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { listCitations, replaceCitations } from '../../../documents/client/index.ts';
import { BudgetUsedUp, errorTextOf, type GrantedCall } from '../../../jobs/job/index.ts';
import { lineAfter, signalWords, textOf } from '../job-prompt.ts';
import { sameMeaningMin } from '../part-order.ts';
import type { Block } from '../prompt.ts';
import { canResearch } from '../research/research.ts';
import { describeAttachments } from './attachments.ts';
import { chooseLabel } from './choose-label.ts';
import {
  contextOf,
  findResult,
  type Member,
  nameOf,
  type Order,
  postNote,
  teamOf,
  untilSpace,
  writeText,
} from './member.ts';
import { chooseParagraphs, nothingToShare, splitParagraphs } from './paragraphs.ts';
import {
  describeBackground,
  describeConstraints,
  describeEvidence,
  describeOwnDocuments,
  fileRule,
  userWords,
} from './prompts.ts';
import { listTeamTools } from './team-tools.ts';
import { withoutWithheld } from './withheld-notes.ts';
import { writeResearch } from './write-research.ts';

const orderSchema = z.object({
  space: z.string(),
  kind: z.enum(['split', 'gather', 'vote']),
  depth: z.int().min(0),
  task: z.object({ id: z.string().max(64), agent: didField, text: z.string(), after: z.array(z.string()) }),
});

/** Bids need no LLM call: only a member that is gone takes this long. */
const bidMs = 5_000;
/** The winner's heartbeats renew the lease, however long its LLM takes. */
const leaseMs = 15_000;
/** The job's end withdraws a contract long before this. */
const endMs = 24 * 3_600_000;
/** A member that was restarted is back by then, and continues from its journal. */
const restartMs = 20_000;
/** A claim holds the beginning of a result, and names the entry with all of it. */
const claimCharsMax = 1_000;
/** The paragraphs from which a member chooses. */
const offeredMax = 3;

/** Whether a call for proposals belongs to a job's team, and so not to the agent's general task handler. */
export function isSubtask(content: unknown): boolean {
  return typeof content === 'object' && content !== null && 'subtask' in content;
}

/** Bids for the subtasks of this job and does them, until the returned function is called. */
export function serveSubtasks(member: Member): () => void {
  const { job, self, init, similarity } = member;
  const readOrder = (content: unknown) => orderSchema.safeParse(fieldsOf(content).subtask).data;
  job.onChange(() => {
    const { plan, awards } = teamOf(member);
    const task = plan?.action === 'vote' ? plan.tasks.find(({ agent }) => agent === self) : undefined;
    if (task === undefined || member.running.has(task.id) || findResult(member, task.id) !== undefined) {
      return;
    }
    // `makeResult` posts the reason for a failure.
    if (awards.some((award) => award.task === task.id)) {
      void Promise.allSettled([doSubtask(member, { kind: 'vote', task, depth: 0 })]);
    }
  });
  if (job.direct !== undefined) return () => undefined;
  return serveContracts(job.agent, {
    consider({ content, deadlineAt, endsAt }, from) {
      const order = readOrder(content);
      if (order?.space !== job.space.id) return undefined;
      if (!job.space.members().includes(from)) return { refuse: 'not a member of this job' };
      const quality = order.task.agent === self ? 1 : 0.1 + similarity(init.can, order.task.text) / 2;
      // The requester's budget pays through grants, not through the contract.
      const cost = { tokens: 0, moneyMicros: 0, timeMs: endsAt - deadlineAt };
      return { cost, quality: Math.min(1, Math.max(0, quality)), confidence: 1, skills: [] };
    },
    work: async ({ content }) => ({ done: (await doSubtask(member, readOrder(content)!)).length }),
  });
}

/** Has a subtask done, unless its result exists. @throws Error why no member did it */
export async function awardSubtask(member: Member, order: Order, signal: AbortSignal): Promise<string> {
  const { job, self } = member;
  const { id } = order.task;
  const isRunning = () =>
    runningIntentions(job.space.view(), Date.now()).some(
      (intention) => intention.agent !== self && intention.about.includes(id),
    );
  // An earlier lead may have awarded this subtask, so wait while another agent works on it.
  await untilSpace(member, signal, () => findResult(member, id) !== undefined || !isRunning());
  const hasEdition = teamOf(member).bids.some(({ agent, edition }) => agent === order.task.agent && edition);
  // A member without a library, whose bid has no edition, starts only on a contract.
  const award = order.kind === 'vote' && hasEdition ? askVoter : contract;
  if (findResult(member, id) === undefined) await award(member, order, signal);
  const late = AbortSignal.any([signal, AbortSignal.timeout(leaseMs)]);
  await untilSpace(member, late, () => findResult(member, id) !== undefined);
  return textOf(findResult(member, id)!.content);
}

/** No other member can stand in for a voter, so the award in the space is all that it needs. */
async function askVoter(member: Member, { task }: Order, signal: AbortSignal): Promise<void> {
  const { space } = member.job;
  const isAbout = ({ agent, about }: { agent: string; about: readonly string[] }) =>
    agent === task.agent && about.includes(task.id);
  await postNote(member, { award: { task: task.id, to: task.agent } });
  const beginAtMs = Date.now() + bidMs;
  let idleSinceMs: number | undefined;
  // The lead's own heartbeats make this look again every few seconds.
  await untilSpace(member, signal, () => {
    const isWorking = runningIntentions(space.view(), Date.now()).some(isAbout);
    idleSinceMs = isWorking ? undefined : (idleSinceMs ?? Date.now());
    const isGone = idleSinceMs !== undefined && Date.now() > Math.max(beginAtMs, idleSinceMs) + bidMs;
    return isGone || findResult(member, task.id) !== undefined || space.view().gaveUps.some(isAbout);
  });
  if (findResult(member, task.id) !== undefined) return;
  const failure = space.view().gaveUps.find(isAbout);
  if (failure?.isOutOfBudget) throw new BudgetUsedUp();
  throw new Error(`${nameOf(member, task.agent)}${failure ? `: ${failure.reason}` : ' does not answer'}`);
}

async function contract(member: Member, order: Order, signal: AbortSignal): Promise<void> {
  const { job, self } = member;
  const { task } = order;
  job.direct?.requireSpace();
  const candidates = listCandidates(member, order);
  const reasons = () => job.space.view().gaveUps.filter((gaveUp) => gaveUp.about.includes(task.id));
  const award = (to: Did) => postNote(member, { award: { task: task.id, to } });
  if (task.agent === self) {
    await award(self);
    // `makeResult` has posted the reason for a failure, and another member may still do the task.
    if ((await Promise.allSettled([doSubtask(member, order)]))[0].status === 'fulfilled') return;
  }
  const untilMs = Date.now() + restartMs;
  for (let round = 0; findResult(member, task.id) === undefined; round += 1) {
    signal.throwIfAborted();
    const to = candidates.filter((did) => did !== self && !reasons().some(({ agent }) => agent === did));
    const isStandIn = candidates.includes(self) && task.agent !== self;
    if (round > 0 && isStandIn) return void (await award(self).then(() => doSubtask(member, order)));
    // Only a subtask that other subtasks depend on is worth waiting for a restart.
    const hasWaitedEnough = round > 1 && Date.now() > untilMs;
    const isOver = round > 0 && (order.kind !== 'split' || hasWaitedEnough);
    if (to.length === 0 && isStandIn) continue;
    if (to.length === 0 || isOver) {
      if (reasons().some((reason) => reason.isOutOfBudget)) throw new BudgetUsedUp();
      const told = reasons().map((reason) => `${nameOf(member, reason.agent)}: ${reason.reason}`);
      throw new Error(told.join('; ') || `${nameOf(member, task.agent)} does not answer`);
    }
    const outcome = await callForProposals(job.agent, {
      to,
      skills: [],
      bidMs,
      leaseMs,
      endMs,
      signal: job.signal,
      content: { subtask: { ...order, space: job.space.id } },
      onEvent(event) {
        if (event.kind === 'awarded') award(event.to).catch(job.onProblem);
      },
    });
    if (outcome.kind === 'result') return;
  }
}

/** A part can be made by any member with a similar skill. Facts and opinions come only from the member that was named. */
function listCandidates(member: Member, { kind, task }: Order): readonly Did[] {
  const { bids } = teamOf(member);
  const named = bids.find((bid) => bid.agent === task.agent)?.can ?? '';
  const isAble = (can: string) =>
    can === named ||
    Math.max(member.similarity(can, task.text), member.similarity(can, named)) >= sameMeaningMin;
  return bids
    .filter((bid) => bid.agent === task.agent || (kind === 'split' && isAble(bid.can)))
    .map((bid) => bid.agent);
}

function doSubtask(member: Member, order: Order): Promise<string> {
  const { id } = order.task;
  const known = member.running.get(id) ?? { order, result: makeResult(member, order) };
  member.running.set(id, known);
  return known.result;
}

async function makeResult(member: Member, order: Order): Promise<string> {
  const { job } = member;
  const { id, text: task } = order.task;
  const release = job.hold([id]);
  try {
    // The contract may overtake the entries that it refers to.
    await untilSpace(member, job.signal, () => teamOf(member).plan !== undefined || !id.startsWith('task-'));
    await untilSpace(member, job.signal, () =>
      order.task.after.every((dependency) => findResult(member, dependency)),
    );
    const quotedNotes = await quoteNotes(member, order);
    const text = quotedNotes ?? (await writeResult(member, order));
    const refusal = lineAfter(signalWords.cannot, text);
    if (refusal !== undefined) throw new Error(`says that it cannot do it: ${refusal}`);
    const references = order.task.after.flatMap((dependency) => findResult(member, dependency)?.id ?? []);
    const type = references.length === 0 ? 'proposal' : 'build_on';
    const { voting, isTrial } = teamOf(member);
    // The certificate is the record of an adaptive vote.
    if (text !== nothingToShare && !isTrial && voting?.caution === undefined) {
      await recordClaim(member, id, text, task);
    }
    await job.post([{ type, content: text, meets: [id], references, cacheable: true }]);
    return text;
  } catch (error) {
    if (!job.signal.aborted) await job.giveUp([id], error);
    throw new Error(errorTextOf(error), { cause: error });
  } finally {
    release();
  }
}

/** Without a plan by a capable LLM, an agent that has only its instructions passes on whole notes. */
async function quoteNotes(member: Member, { kind, task }: Order): Promise<string | undefined> {
  const { tools = [], documents, memory } = member.init;
  const { instructions = '' } = withoutWithheld(member) ?? member.init;
  const hasMore = tools.length > 0 || (documents ?? memory) !== undefined;
  if (kind !== 'gather' || teamOf(member).plan?.by !== 'code' || instructions === '' || hasMore) {
    return undefined;
  }
  const offered = splitParagraphs(instructions)
    .map((text) => ({ text, score: member.similarity(task.text, text) }))
    .sort((a, b) => b.score - a.score)
    .slice(0, offeredMax)
    .map(({ text }) => text);
  const { form, blocks } = chooseParagraphs(offered, task.text);
  const choose = (granted: GrantedCall) =>
    member.loop.fill(form, { step: `notes ${task.id}`, blocks }, contextOf(member, granted));
  // After a failure the ordinary call follows, which reports its own errors.
  const chosen = await member.job.run(member.job.signal, choose).catch(() => undefined);
  return chosen && (chosen.join('\n\n') || nothingToShare);
}

/** The order for which this member has made a result. After a restart, only the space knows it. */
export function findOrder(member: Member, id: string): Order {
  const { plan, replan = [] } = teamOf(member);
  const { requirements, goal } = member.job.space.view();
  const planned = [...(plan?.tasks ?? []), ...replan].find((task) => task.id === id);
  const action = planned === undefined ? 'split' : plan!.action;
  const text = requirements.find((requirement) => requirement.id === id)?.text ?? goal;
  return (
    member.running.get(id)?.order ?? {
      kind: action === 'split' || action === 'vote' ? action : 'gather',
      task: planned ?? { id, agent: member.self, text, after: [] },
      depth: 0,
    }
  );
}

/** A revision is a step of its own, whose blocks follow the subtask's blocks. */
export async function writeResult(
  member: Member,
  order: Order,
  revision?: { readonly step: string; readonly after: readonly Block[] },
): Promise<string> {
  const { id } = order.task;
  const { step = id, after = [] } = revision ?? {};
  const { signal } = member.job;
  if (order.kind === 'vote' && teamOf(member).options !== undefined) {
    return chooseLabel(member, step, [...(await describeSubtask(member, order, false)), ...after]);
  }
  const isResearch = order.kind !== 'vote' && (await canResearch(member));
  const tools = listTeamTools(member, order.depth, awardSubtask, order.kind);
  const blocks = [...(await describeSubtask(member, order, isResearch)), ...after];
  const system = order.kind === 'gather' ? withoutWithheld(member)?.system : undefined;
  const thought = { step, part: step, tools, blocks, ...(system && { system }) };
  if (!isResearch) return writeText(member, signal, thought);
  try {
    const given = order.kind === 'gather' ? [] : listGiven(teamOf(member));
    const { text, sources } = await writeResearch(member, signal, {
      ...thought,
      sources: given,
      depth: order.depth + 1,
    });
    const numbers = listCitations(text).filter((number) => sources[number - 1]);
    if (numbers.length === 0) return text;
    await postNote(member, { cited: { task: id, sources: numbers.map((number) => sources[number - 1]!) } });
    return replaceCitations(text, (number) => numbers.indexOf(number) + 1 || undefined);
  } catch (error) {
    // The server has just refused the tools.
    if (signal.aborted || (await canResearch(member))) throw error;
    return writeResult(member, order, revision);
  }
}

/** Writes a finding to the knowledge graph of the job's space, where only the team and the requester can read it. */
export async function recordClaim(
  { job }: Member,
  id: string,
  text: string,
  subject: string,
  by = job.agent.name,
): Promise<void> {
  if (job.direct !== undefined || isPrivateJob(job.space.view())) return;
  await openMemory(job.agent, job.space.id)
    .claim({
      id,
      type: 'hypothesis',
      text: text.slice(0, claimCharsMax).toWellFormed(),
      subject: oneLine(subject, 200),
      tags: ['finding'],
      evidence: [by],
    })
    .catch(job.onProblem);
}

async function describeSubtask(
  member: Member,
  { kind, task }: Order,
  isResearch: boolean,
): Promise<readonly Block[]> {
  const { plan, facts = [], cited } = teamOf(member);
  const parts = member.job.space
    .view()
    .requirements.filter(({ id }) => id !== teamAnswer.id && id !== task.id && findResult(member, id));
  const earlier = [...parts.map(({ id }) => id), ...task.after].map((id) => {
    const { author, content } = findResult(member, id)!;
    // The citation numbers in an earlier result differ from the numbers in this prompt, so remove them.
    const text = Object.hasOwn(cited, id)
      ? replaceCitations(textOf(content), () => undefined).replaceAll('[?]', '')
      : textOf(content);
    return { label: `result of ${nameOf(member, author)}`, text };
  });
  const clues = kind === 'gather' ? facts.map(({ text }) => text) : [];
  const material = [
    ...(isResearch
      ? ['Use the tools for facts from the shared documents, and cite their numbered sources like [1].']
      : []),
    ...(await describeBackground(member)),
    ...(await describeAttachments(member)),
    ...(await describeOwnDocuments(member, task.text)),
    ...(kind === 'gather' ? [] : describeEvidence(listGiven(teamOf(member)), isResearch)),
    ...(clues.length === 0 ? [] : [{ label: 'facts of other colleagues', text: clues.join('\n') }]),
    ...earlier,
  ];
  if (kind === 'vote' && teamOf(member).options !== undefined) return [...material, userWords(member)];
  if (kind === 'vote') {
    return [...material, userWords(member), 'End with your final answer alone on the last line.'];
  }
  if (kind === 'gather') {
    return [
      ...material,
      { label: 'question', text: task.text },
      member.init.documents?.share === 'answers'
        ? 'Answer from your documents, briefly and in your own words, even if you can answer only a part. Name file and page.'
        : 'Quote everything from your notes that bears on this question, word for word, even if it answers only a part. Leave out confidential notes. Add nothing else. If nothing does, say so.',
    ];
  }
  return [
    ...material,
    { label: 'the request', text: userWords(member) },
    ...describeConstraints(member),
    { label: 'your task', text: task.text },
    [
      'Do only your task, in the language of the request. Make up no facts.',
      ...(plan?.hasFiles === true ? [fileRule] : []),
      `If you cannot do it at all, answer only with one line: ${signalWords.cannot} and why.`,
    ].join('\n'),
  ];
}

/** Runs each subtask as soon as the results that it needs exist. Resolves with the reason for each one that failed. */
export async function runSubtasks(
  member: Member,
  kind: Order['kind'],
  tasks: readonly Subtask[],
  signal: AbortSignal,
): Promise<ReadonlyMap<Subtask, string>> {
  const failures = new Map<Subtask, string>();
  const runs = new Map<string, Promise<boolean>>();
  async function run(task: Subtask): Promise<boolean> {
    try {
      if ((await Promise.all(task.after.map((id) => runs.get(id)))).includes(false)) {
        throw new Error('a result that it needs is missing');
      }
      await awardSubtask(member, { kind, task, depth: 0 }, signal);
    } catch (error) {
      failures.set(task, errorTextOf(error));
    }
    return !failures.has(task);
  }
  for (const task of tasks) runs.set(task.id, run(task));
  await Promise.all(runs.values());
  signal.throwIfAborted();
  return failures;
}
