/**
 * The lead's plan. The LLM chooses it by constrained decoding, and code checks it. When it is invalid, or a call would
 * be wasted, code plans from the bids instead.
 */
import * as z from 'zod';
import { fitMin, summariseTool } from '../../../../client/internal.ts';
import type { SharedTool } from '../../../../client/tools/index.ts';
import type { TextSimilarity } from '../../../../protocol/attention/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { itemKinds, type Subtask, type TeamBid, type TeamPlan } from '../../../../protocol/job/messages.ts';
import type { TeamView } from '../../../../protocol/job/team.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { type AnswerForm, objectOf } from '../answers.ts';
import { digestJson } from '../journal.ts';
import { findPart } from '../part-order.ts';
import type { Block } from '../prompt.ts';

export interface PlanFacts {
  readonly request: string;
  readonly self: Did;
  readonly team: TeamView;
  readonly fileNames: readonly string[];
  readonly similarity: TextSimilarity;
  /** The skills and shared tools that may fit the request. */
  readonly skills?: readonly SharedTool[];
}

const tasksMax = 8;
const stepsMax = 16;
/**
 * Evidence is gathered when one member's knowledge matches the request this well, and then from all above the lower
 * bound. On HotpotQA 95 % of the needed paragraphs pass the lower bound, and 95 % of unrelated ones stay below the upper.
 */
export const knowledgeMin = { best: 0.28, other: 0.15 } as const;
/** Members that a plan made by code asks for evidence. */
const informantsMax = 3;
/** Voters when the lead, not the user, chooses a vote. */
const votersDefault = 5;
const bare = { tasks: [], constraints: [], missing: [] };

/** The plan when the requester's options or the bids leave nothing for an LLM to decide. */
export function planWithoutLlm(facts: PlanFacts, hasWeakPassages = false): TeamPlan | undefined {
  const { team } = facts;
  if (team.each !== undefined) return { ...bare, by: 'code', action: 'each', each: team.each };
  if ((team.voting ?? team.vote) !== undefined) return planVote(facts, 'code');
  if (facts.skills?.length) return undefined;
  const skills = new Set(team.bids.filter((bid) => bid.fit >= fitMin).map((bid) => bid.can));
  const isFromSources = team.facts?.every(({ holder }) => holder === undefined) === true;
  const isLookup = (team.passages !== undefined || hasWeakPassages || isFromSources) && skills.size <= 1;
  return team.isFrugal === true || isLookup || team.bids.length === 0 ? planByCode(facts) : undefined;
}

/** Splits along the `requires` of the agent files, or gathers what members know, or answers alone. */
export function planByCode(facts: PlanFacts): TeamPlan {
  const { request, team, similarity } = facts;
  if (team.isFrugal === true) return { ...bare, by: 'code', action: 'answer' };
  const fitting = team.bids.filter(
    (bid, at) => bid.fit >= fitMin && team.bids.findIndex(({ can }) => can === bid.can) === at,
  );
  const parts = fitting.map((bid) =>
    toSubtask(bid.agent, `Make this part of the answer: ${bid.provides ?? bid.can}`),
  );
  const offered = fitting.map((bid, at) => ({ id: parts[at]!.id, text: bid.provides ?? bid.can }));
  const tasks = parts.map((task, at) => {
    const others = offered.filter(({ id }) => id !== task.id);
    return {
      ...task,
      after: (fitting[at]!.requires ?? []).flatMap((text) => findPart(text, others, similarity) ?? []),
    };
  });
  if (tasks.some((task) => task.after.length > 0)) {
    return { ...bare, by: 'code', action: 'split', tasks: inDependencyOrder(tasks) };
  }
  const asked = listInformants(facts).map((bid) => toSubtask(bid.agent, request));
  const isAlone = asked.length === 0 && team.facts === undefined;
  return { ...bare, by: 'code', action: isAlone ? 'answer' : 'gather', tasks: asked };
}

/** Other members whose instructions or documents match the request. */
function listInformants({ team, self }: PlanFacts): readonly TeamBid[] {
  if (!team.bids.some((bid) => bid.knowledge >= knowledgeMin.best)) return [];
  const own = team.bids.find((bid) => bid.agent === self);
  // Copies of the lead's agent file know nothing else.
  const isCopy = (bid: TeamBid) => bid.can === own?.can && bid.knowledge === own.knowledge;
  return team.bids
    .filter((bid) => bid.knowledge >= knowledgeMin.other && bid.isPooled !== true && !isCopy(bid))
    .filter((bid) => bid.isSearchable !== true || team.passages === undefined)
    .toSorted((a, b) => b.knowledge - a.knowledge)
    .slice(0, informantsMax);
}

/** A cycle is broken at the first of its tasks. */
function inDependencyOrder(tasks: readonly Subtask[]): Subtask[] {
  const ordered: Subtask[] = [];
  const isPlaced = (id: string) => ordered.some((task) => task.id === id);
  while (ordered.length < tasks.length) {
    const left = tasks.filter((task) => !isPlaced(task.id));
    const next = left.find((task) => task.after.every(isPlaced)) ?? left[0]!;
    ordered.push({ ...next, after: next.after.filter(isPlaced) });
  }
  return ordered;
}

function planVote({ request, team }: PlanFacts, by: TeamPlan['by']): TeamPlan {
  const count = team.voting?.weights.length ?? team.vote ?? votersDefault;
  const tasks = team.bids.slice(0, count).map((bid) => toSubtask(bid.agent, request));
  return { ...bare, by, action: 'vote', tasks };
}

/** The id depends on the content, so a result that an earlier team made is recognised. */
export function toSubtask(agent: Did, text: string): Subtask {
  return { id: `task-${digestJson([agent, text]).slice(0, 10)}`, agent, text, after: [] };
}

export function describeRoster({ team, self }: Pick<PlanFacts, 'team' | 'self'>): Block {
  const lines = team.bids.map(
    ({ agent, name, can, knowledge, isPooled, provides, requires = [], tools = [] }) =>
      [
        `${name}${agent === self ? ' (you)' : ''}: ${oneLine(can, 200)}`,
        ...(provides === undefined ? [] : [`makes ${oneLine(provides, 100)}`]),
        ...(requires.length === 0 ? [] : [`needs ${oneLine(requires.join(', '), 200)}`]),
        ...(tools.length === 0 ? [] : [`has the tools ${oneLine(tools.join(', '), 300)}`]),
        ...(knowledge >= knowledgeMin.other && isPooled !== true ? ['has notes on this'] : []),
      ].join('; '),
  );
  const owners =
    team.research?.owners.length &&
    `Shared documents to search: ${oneLine(team.research.owners.join(', '), 500)}`;
  return { label: 'your team', text: [...lines, ...(owners ? [owners] : [])].join('\n') };
}

export function describeSkills({ skills = [] }: PlanFacts): readonly Block[] {
  return skills.length === 0
    ? []
    : [{ label: 'tools that may fit', text: skills.map(summariseTool).join('\n') }];
}

export function describeChoices({ team, fileNames, skills = [] }: PlanFacts): string {
  const isAlone = team.bids.length === 1;
  return [
    'Choose the cheapest plan that is enough:',
    ...(skills.length === 0
      ? ['answer: you answer alone.']
      : [
          'call: the request needs an action, or data that you lack. Give "steps" in order, one for each call that is surely needed, with "task" (a few words) and "tool" (its id, or "" if none above does that step: the mesh is then searched). Leave out what you can write yourself. You can find and call further tools later, such as to look up an id.',
          'answer: you answer alone, without a tool.',
        ]),
    'ask: only the user can supply an essential fact. Give the "question".',
    ...(isAlone
      ? []
      : ['gather: members know facts that you need. Give "tasks" as for split, one question each.']),
    'split: for work with parts, files or a review, or that no member can do. Give "tasks" (each with "agent", "task", and "after": numbers of earlier tasks that it needs, from 1), "constraints" for all, "missing" (quotes from the request that no member can do), "files" (true or false) and "reviewer" (a member or "").',
    ...(team.bids.length < 3 ? [] : ['vote: members answer independently and vote.']),
    ...(fileNames.length === 0
      ? []
      : [`each: do the same for every "item" of the files: ${itemKinds.join(', ')}.`]),
  ].join('\n');
}

const text = z.string().trim().min(1);
const tasksSchema = z
  .array(z.object({ agent: text, task: text, after: z.array(z.coerce.number()).default([]) }))
  .max(tasksMax);
const chosenSchema = z.discriminatedUnion('action', [
  z.object({ action: z.enum(['answer', 'vote']) }),
  z.object({
    action: z.literal('call'),
    steps: z
      .array(z.object({ task: text, tool: z.string().nullish() }))
      .min(1)
      .max(stepsMax),
  }),
  z.object({ action: z.literal('ask'), question: text }),
  z.object({ action: z.literal('each'), item: z.enum(itemKinds) }),
  z.object({
    action: z.enum(['gather', 'split']),
    tasks: tasksSchema.default([]),
    constraints: z.array(z.string()).max(16).default([]),
    missing: z.array(text).max(16).default([]),
    files: z.boolean().default(false),
    reviewer: z.string().nullish(),
  }),
]);

/** Reads any JSON object: an invalid plan is no failure of the call, and gives the plan made by code. */
export function planForm(facts: PlanFacts): AnswerForm<TeamPlan> {
  const names = facts.team.bids.map((bid) => bid.name);
  const string = { type: 'string' };
  const oneOf = (values: readonly string[]) => ({ type: 'string', enum: values });
  const listOf = (items: object) => ({ type: 'array', items, maxItems: tasksMax });
  const choice = (action: string, more = {}) => objectOf({ action: oneOf([action]), ...more });
  const tasks = listOf(objectOf({ agent: oneOf(names), task: string, after: listOf({ type: 'integer' }) }));
  const work = { constraints: listOf(string), missing: listOf(string), files: { type: 'boolean' } };
  const ids = facts.skills?.map(({ id }) => id) ?? [];
  const steps = { ...listOf(objectOf({ task: string, tool: oneOf([...ids, '']) })), maxItems: stepsMax };
  const anyOf = [
    ...(ids.length > 0 ? [choice('call', { steps })] : []),
    choice('answer'),
    choice('ask', { question: string }),
    ...(names.length > 1 ? [choice('gather', { tasks })] : []),
    choice('split', { tasks, ...work, reviewer: oneOf(['', ...names]) }),
    ...(names.length > 2 ? [choice('vote')] : []),
    ...(facts.fileNames.length > 0 ? [choice('each', { item: oneOf(itemKinds) })] : []),
  ];
  return {
    schema: objectOf({ plan: { anyOf } }),
    example:
      ids.length > 0
        ? '{"plan": {"action": "call", "steps": [{"task": "…", "tool": "…"}]}}'
        : '{"plan": {"action": "answer"}}',
    read: (said) => checkPlan(said.plan ?? said, facts) ?? planByCode(facts),
  };
}

const replacementsSchema = z
  .array(z.object({ replaces: z.coerce.number(), agent: text, task: text }))
  .max(tasksMax);

/**
 * The form in which the LLM replaces the `failed` subtasks. Each new subtask gets the results that are `done`. An
 * invalid answer gives no subtasks.
 */
export function replanForm(
  { bids }: TeamView,
  failed: readonly Subtask[],
  done: readonly Subtask[],
): AnswerForm<readonly Subtask[]> {
  const agent = { type: 'string', enum: bids.map(({ name }) => name) };
  const items = objectOf({ replaces: { type: 'integer' }, agent, task: { type: 'string' } });
  return {
    schema: objectOf({ replan: { type: 'array', items, maxItems: tasksMax } }),
    example: '{"replan": [{"replaces": 1, "agent": "name", "task": "…"}]}',
    read: ({ replan }) =>
      (replacementsSchema.safeParse(replan).data ?? []).flatMap(({ replaces, agent: name, task }) => {
        const bid = bids.find((bid) => bid.name === name);
        const earlier = failed[replaces - 1];
        if (bid === undefined || earlier === undefined) return [];
        const subtask = toSubtask(bid.agent, task);
        return {
          ...subtask,
          id: `${subtask.id}-again`,
          after: done.map(({ id }) => id),
          replaces: earlier.id,
        };
      }),
  };
}

/** Calls are steps of the action `answer`. A tool that was not shown is searched for. */
function planCalls(
  chosen: readonly { readonly task: string; readonly tool?: string | null | undefined }[],
  { skills = [] }: PlanFacts,
): TeamPlan {
  const steps = chosen.map(({ task, tool }) => {
    const shown = skills.find(({ id }) => id === tool) ?? skills.find(({ name }) => name === tool);
    return { text: oneLine(task, 500), ...(shown && { tool: shown.id }) };
  });
  return { ...bare, by: 'model', action: 'answer', steps };
}

function checkPlan(said: unknown, facts: PlanFacts): TeamPlan | undefined {
  const { request, team, self } = facts;
  const chosen = chosenSchema.safeParse(said).data;
  if (chosen === undefined) return undefined;
  const fold = (words: string) => words.toLowerCase().replaceAll(/[^\p{L}\p{N}]+/gu, '');
  const isQuote = (words: string) => fold(request).includes(fold(words));
  if (chosen.action === 'call') return planCalls(chosen.steps, facts);
  const plan = { ...bare, by: 'model', action: chosen.action } as const;
  switch (chosen.action) {
    case 'answer':
      // The lead cannot see what the other members know, so their bids overrule the lead.
      return planByCode(facts).tasks.length === 0 ? plan : undefined;
    case 'vote':
      return team.bids.length > 2 ? planVote(facts, 'model') : undefined;
    case 'ask':
      return isQuote(chosen.question) ? undefined : { ...plan, question: chosen.question };
    case 'each':
      return facts.fileNames.length > 0 ? { ...plan, each: chosen.item } : undefined;
  }
  const didOf = (name: unknown) => team.bids.find((bid) => bid.name === name)?.agent;
  const tasks: Subtask[] = [];
  for (const { agent, task, after } of chosen.tasks) {
    const did = didOf(agent);
    const needed = after.flatMap((number) => tasks[number - 1]?.id ?? []);
    if (did === undefined || needed.length < after.length) return undefined;
    tasks.push({ ...toSubtask(did, task), after: needed });
  }
  const isRepeated = new Set(tasks.map((task) => task.id)).size < tasks.length;
  if (isRepeated || tasks.length + chosen.missing.length === 0) return undefined;
  const reviewer = didOf(chosen.reviewer);
  return {
    ...plan,
    // The lead reads its own notes when it writes the answer.
    tasks: tasks.filter(
      ({ id, agent }) =>
        plan.action === 'split' || agent !== self || tasks.some(({ after }) => after.includes(id)),
    ),
    constraints: chosen.constraints
      .map((constraint) => oneLine(constraint, 1_000))
      .filter((line) => line !== ''),
    missing: chosen.missing.map((gap) => oneLine(gap, 1_000)),
    hasFiles: chosen.files,
    ...(reviewer !== undefined && reviewer !== self && { reviewer }),
  };
}
