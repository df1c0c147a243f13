/** The skills and shared tools of the mesh, as the lead sees them: before it plans, when it calls them, and in its verdict. */
import {
  describeFoundTools,
  describeToolCommand,
  type FoundTool,
  fitMin,
  matchTools,
  summariseTool,
} from '../../../../client/internal.ts';
import {
  listClauses,
  listInstructions,
  listOrders,
  strongFitMin,
} from '../../../../protocol/attention/index.ts';
import type { Gap, TeamPlan, TeamToolCall } from '../../../../protocol/job/messages.ts';
import { matchSteps, type StepState } from '../../../../protocol/job/steps.ts';
import { teamAnswer } from '../../../../protocol/job/team.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { nameApart } from '../assemble-agent-loop.ts';
import { readWindow } from '../calling/fit-context-window.ts';
import { type Block, countTokens } from '../prompt.ts';
import { canAllCallTools, listServersInScope, openFoundTools, readCredential } from '../tools/mesh-tools.ts';
import type { AgentTool } from '../tools/tool.ts';
import { missingRule } from './control-lines.ts';
import { type Member, teamOf } from './member.ts';

const shownMax = 20;
/** The share of the context window for the list in the plan's prompt. */
const windowShare = 0.25;
/** One silent agent among twenty must not hold up the plan. A search for a step waits longer. */
const firstReplyMs = 2_000;
const noSkill = 'no agent in the mesh has this skill';

const fitting = new WeakMap<Member, Promise<readonly FoundTool[]>>();

/** Returns no tool if the search fails. */
async function search(
  member: Member,
  texts: readonly string[],
  terms: Parameters<typeof matchTools>[2] = {},
) {
  const { agent, signal, onProblem } = member.job;
  try {
    const credential = await readCredential(agent, member.init.sharedToolsScope);
    return await matchTools(agent, texts, { similarityMin: fitMin, credential, signal, ...terms });
  } catch (problem) {
    signal.throwIfAborted();
    onProblem(problem);
    terms.onProblem?.('The search has failed.');
    return [];
  }
}

/** A private job and a guest's job reach no tool, because the words of a search would leave them. */
function isConfined(member: Member): boolean {
  return isPrivateJob(member.job.space.view()) || teamOf(member).delegation?.folders !== undefined;
}

async function hasServers({ job, init }: Member): Promise<boolean> {
  const servers = await listServersInScope(job.agent, init.sharedToolsScope).catch(job.onProblem);
  return Boolean(servers?.length);
}

async function canCallSkills(member: Member): Promise<boolean> {
  const { sharedToolsScope, models } = member.init;
  if (sharedToolsScope === undefined || isConfined(member)) return false;
  return (await hasServers(member)) && canAllCallTools(models);
}

/** The skills that the plan's prompt shows. It searches once in a job. */
export function listFittingSkills(member: Member): Promise<readonly FoundTool[]> {
  if (!fitting.has(member)) fitting.set(member, findFitting(member));
  return fitting.get(member)!;
}

async function findFitting(member: Member): Promise<readonly FoundTool[]> {
  const { each, vote, voting, isFrugal } = teamOf(member);
  const hasOtherMethod = (each ?? vote ?? voting ?? isFrugal) !== undefined;
  if (hasOtherMethod) return [];
  const mayUseSkills = (await canCallSkills(member)) && (await mayNeedSkills(member));
  if (!mayUseSkills) return [];

  const { goal } = member.job.space.view();
  const texts = [goal, ...listClauses(goal)];
  // A skill that a step needs, such as a lookup, may resemble no word of the request.
  const terms = { limit: shownMax, similarityMin: 0 };
  const problems: string[] = [];
  const onProblem = (problem: string) => problems.push(problem);
  const quick = await search(member, texts, { ...terms, replyMs: firstReplyMs, onProblem });
  // If most servers were late, the machine or the network is slow. One says nothing, and a question does not wait.
  const isSlow = problems.length > Math.max(1, quick.length) && listOrders(goal).length > 0;
  const found = isSlow ? await search(member, texts, terms) : quick;

  let left = windowShare * (await readWindow(member.init));
  return found.filter((tool) => {
    left -= countTokens(summariseTool(tool));
    return left >= 0;
  });
}

/** A request about documents, records or files pays for the list only if a skill fits one of its clauses well. */
async function mayNeedSkills(member: Member): Promise<boolean> {
  const { goal, files, requirements } = member.job.space.view();
  const { passages, facts, research, isForSkills } = teamOf(member);
  const hasEvidence = (passages ?? facts ?? files[0]) !== undefined;
  if (isForSkills === true) return true;

  // Another agent has taken the one step that the request has.
  const hasParts = requirements.some(({ id }) => id !== teamAnswer.id);
  if (hasParts && listInstructions(goal).length < 2) return false;
  if (!hasEvidence && research === undefined) return true;

  const clauses = hasEvidence ? listOrders(goal) : listInstructions(goal);
  if (clauses.length === 0) return false;

  const terms = { limit: clauses.length, similarityMin: strongFitMin, replyMs: firstReplyMs };
  return (await search(member, clauses, terms)).length > 0;
}

/** Makes a step of each part that the plan calls missing, if a search finds a skill that may do it. */
export async function searchForMissing(member: Member, plan: TeamPlan): Promise<TeamPlan> {
  if (plan.missing.length === 0 || plan.action === 'each' || !(await canCallSkills(member))) return plan;

  const found = await Promise.all(plan.missing.map((text) => search(member, [text], { limit: 1 })));
  const steps = plan.missing.filter((_, at) => found[at]!.length > 0).map((text) => ({ text }));
  return steps.length === 0 ? plan : { ...plan, steps };
}

/** The gaps for the missing parts that are no steps. Only a search can show that the mesh lacks a skill. */
export function listMissing(member: Member, { missing, steps = [] }: TeamPlan): Promise<readonly Gap[]> {
  async function explain(text: string): Promise<string> {
    if (!(await hasServers(member))) return noSkill;
    if (isConfined(member)) return 'no member of the team can do it, and this job may call no skill';

    const problems: string[] = [];
    const [tool] = await search(member, [text], { limit: 1, onProblem: (problem) => problems.push(problem) });
    if (tool === undefined) return problems[0] ?? noSkill;
    return `the lead cannot call skills here. The nearest one: ${describeToolCommand(tool)}`;
  }

  const open = missing.filter((text) => !steps.some((step) => step.text === text));
  return Promise.all(open.map(async (text) => toGap(text, await explain(text))));
}

export interface StepMaterial {
  readonly blocks: readonly Block[];
  readonly tools: readonly AgentTool[];
}

/** The steps, and their skills as tools. For a step without one, the results of a search, which `call_tool` can call. */
export async function prepareSteps(member: Member, { steps = [] }: TeamPlan): Promise<StepMaterial> {
  const shown = await listFittingSkills(member);
  if (steps.length === 0) return { blocks: shown.length === 0 ? [] : [missingRule], tools: [] };

  const planned = shown.filter(({ id }) => steps.some(({ tool }) => tool === id));
  const tools = nameApart(await openFoundTools(member.job.agent, member.init.sharedToolsScope, planned));
  const nameOf = (tool: string | undefined) => tools[planned.findIndex(({ id }) => id === tool)]?.name;
  const lines = steps.map(
    ({ text, tool }, at) => `${at + 1}. ${text} (${nameOf(tool) ?? tool ?? 'no tool yet'})`,
  );

  const problems = new Set<string>();
  const open = steps.filter(({ tool }) => nameOf(tool) === undefined);
  const found = await Promise.all(
    open.map(({ text }) => search(member, [text], { onProblem: (problem) => problems.add(problem) })),
  );
  const further = [...new Map(found.flat().map((tool) => [tool.id, tool])).values()];

  const rules = [
    'Do each step by calling its tool, and pass the values that one returns on to the next. Make up no argument and no result. For a value that you lack, find a tool with search_tools.',
    'To do a step that has no tool yet, or with another tool, use call_tool with that step’s number as "step". Use no tool that does something else than the step asks.',
    `Then answer the user from the results. ${missingRule}`,
  ];
  const searched = {
    label: 'tools for call_tool',
    text: [describeFoundTools(further), ...problems].join('\n'),
  };
  return {
    blocks: [
      { label: 'your steps', text: lines.join('\n') },
      ...(open.length === 0 ? [] : [searched]),
      rules.join('\n'),
    ],
    tools,
  };
}

/** One gap for each planned step that no call has served. */
export async function listUndoneSteps(member: Member): Promise<readonly Gap[]> {
  const { plan, calls = [], isForSkills } = teamOf(member);
  if (plan === undefined || plan.action === 'ask') return [];

  const steps = matchSteps(plan.steps ?? [], calls);
  const undone = steps.filter(({ hasRun }) => !hasRun).map((step) => toGap(step.text, explainUndone(step)));
  if (steps.length > 0) return [...undone, ...listFailedExtras(steps, calls)];

  // Without steps, the lead may still have tried a skill that it was shown.
  const last = calls.at(-1);
  if (last?.error !== undefined && (await listFittingSkills(member)).length > 0) {
    return [toGap(`A result of ${last.tool}`, last.error)];
  }
  return isForSkills === true && last === undefined
    ? [toGap('The work of the skills that fit the request', 'the lead has called none')]
    : [];
}

/** The lead may find that a step is needed only while it works, such as a purchase that depends on the stock. */
function listFailedExtras(steps: readonly StepState[], calls: readonly TeamToolCall[]): readonly Gap[] {
  function isExtra({ tool, step = -1 }: TeamToolCall, at: number): boolean {
    const named = steps[step]?.call;
    const isAttempt = named !== undefined && calls.indexOf(named) >= at;
    return !isAttempt && steps.every((state) => state.tool !== tool);
  }

  const extras = calls.filter(isExtra);
  const latest = new Map(extras.map((call) => [call.tool, call]));
  return [...latest.values()].flatMap(({ tool, error }) =>
    error === undefined ? [] : toGap(`A result of ${tool}`, error),
  );
}

function explainUndone({ tool, call }: StepState): string {
  if (call !== undefined) return `${call.tool} gave no result: ${call.error?.replace(/\.$/, '')}`;
  return tool === undefined
    ? 'the lead searched the skills, and called none for it'
    : `${tool} was not called`;
}

const toGap = (text: string, reason: string): Gap => ({
  text: oneLine(text, 500),
  reason: oneLine(reason, 500),
});
