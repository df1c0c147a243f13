/** The tools with which a member questions a colleague and searches the job's knowledge graph. */
import * as z from 'zod';
import { openMemory } from '../../../../client/graph/index.ts';
import { getDone } from '../../../../client/work/index.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { errorTextOf } from '../../../jobs/job/index.ts';
import type { CallContext } from '../call-context.ts';
import { textOf } from '../job-prompt.ts';
import { shareBudget } from '../tools/divide-tool.ts';
import { type AgentTool, defineTool } from '../tools/tool.ts';
import { type Member, nameOf, teamOf } from './member.ts';
import { toSubtask } from './plan.ts';

type AwardSubtask = (
  member: Member,
  order: { kind: 'gather' | 'split'; depth: number; task: ReturnType<typeof toSubtask> },
  signal: AbortSignal,
) => Promise<string>;

/** A member that got its task from another member may involve one more level. */
const depthMax = 2;
/** The maximum number of questions that one member may ask in one job. */
const questionsMax = 6;
const claimsShownMax = 8;
/** An agent outside the team has this long: a few calls of a slow LLM. */
const outsideMs = 600_000;

/**
 * No tools are offered unless the lead's LLM made a valid plan for a team, or researches: tool descriptions mislead small
 * models, and independent answers must stay independent. `role` is the kind of the member's subtask,
 * or `lead` or `researcher` for the final answer.
 */
export function listTeamTools(
  member: Member,
  depth: number,
  award: AwardSubtask,
  role: 'researcher' | 'lead' | 'split' | 'gather' | 'vote',
): readonly AgentTool[] {
  const { plan, bids } = teamOf(member);
  const isPlanned = plan?.by === 'model' && (plan.action === 'split' || plan.action === 'gather');
  const isResearcherInTeam = role === 'researcher' && bids.length > 1;
  const mayInvolve = depth < depthMax && (isPlanned || isResearcherInTeam);
  return [
    ...(mayInvolve ? [createAskTool(member, depth, award)] : []),
    ...(mayInvolve && role === 'split' && bids.length > 1 ? [createDelegateTool(member, depth, award)] : []),
    ...(isPlanned ? [createGraphTool(member)] : []),
  ];
}

/**
 * Lets a member lead a team of its own. That team's subtasks run in the same job, so the requester's budget pays
 * for them.
 */
function createDelegateTool(member: Member, depth: number, award: AwardSubtask): AgentTool {
  const { bids } = teamOf(member);
  const task = z.object({ agent: z.enum(bids.map(({ name }) => name)), task: z.string().min(1).max(4_000) });
  const tool = defineTool(
    {
      name: 'delegate',
      description:
        'If your task is large, give independent parts of it to team members. They work at the same time.',
      isWrite: false,
      isConfined: true,
    },
    { tasks: z.array(task).min(1).max(questionsMax) },
    async ({ tasks }, { callContext }) => {
      const results = tasks.map(async ({ agent, task: text }) => {
        const subtask = toSubtask(bids.find(({ name }) => name === agent)!.agent, text);
        const order = {
          kind: 'split',
          depth: depth + 1,
          task: { ...subtask, id: `${subtask.id}-${depth + 1}` },
        } as const;
        return `${agent}: ${await award(member, order, callContext.signal).catch((error: unknown) => `failed: ${errorTextOf(error)}`)}`;
      });
      return (await Promise.all(results)).join('\n\n');
    },
  );
  return { ...tool, limit: { name: tool.name, calls: 2 } };
}

function createAskTool(member: Member, depth: number, award: AwardSubtask): AgentTool {
  const others = teamOf(member).bids.filter((bid) => bid.agent !== member.self);
  const roster = others.map(({ name, can }) => `${name} (${oneLine(can, 80)})`).join('; ');
  const tool = defineTool(
    {
      name: 'ask_agent',
      description: `Ask another agent one question, only for a fact that you lack. Team members: ${roster || 'none'}.`,
      isWrite: false,
      isConfined: true,
    },
    {
      agent: z
        .string()
        .min(1)
        .max(200)
        .describe('a member’s name, or the skill of an agent outside the team'),
      question: z.string().min(1).max(4_000),
    },
    async ({ agent, question }, { callContext }) => {
      const { calls = Infinity, tokens = Infinity, cost = Infinity } = callContext.left?.() ?? {};
      if (calls < 1 || tokens <= 0 || cost <= 0) throw new Error('The budget allows no further question.');
      const asked = others.find(({ name }) => name === agent);
      if (asked === undefined && (callContext.isPrivate === true || callContext.guest !== undefined)) {
        throw new Error('In this job, only members of the team may be asked.');
      }
      if (asked === undefined) return askOutside(member, agent, question, callContext);
      // The depth in the id keeps a member from waiting for a question that it is itself answering.
      const task = toSubtask(asked.agent, question);
      const order = {
        kind: 'gather',
        depth: depth + 1,
        task: { ...task, id: `${task.id}-${depth + 1}` },
      } as const;
      return award(member, order, callContext.signal);
    },
  );
  return { ...tool, limit: { name: tool.name, calls: questionsMax } };
}

/** Commands, Python agents and other workers answer as they answer any task. */
async function askOutside({ job }: Member, capability: string, question: string, context: CallContext) {
  job.direct?.requireSpace();
  const { content } = await getDone(job.agent, { capability, isQuestion: true }, question, {
    // Name the skill, or the question would choose among the agent's skills, and another one may have
    // effects.
    skill: capability,
    tries: 1,
    deadlineMs: outsideMs,
    signal: context.signal,
    budget: shareBudget(context, 2),
    onSpent: ({ tokens, moneyMicros }) =>
      context.spend?.({ tokens, cost: moneyMicros / 1e6, calls: Math.sign(tokens) }),
  });
  return textOf(content);
}

function createGraphTool(member: Member): AgentTool {
  const { agent, space } = member.job;
  return defineTool(
    {
      name: 'search_graph',
      description: 'Search the findings of this team and the shared claims of the mesh.',
      isWrite: false,
    },
    { query: z.string().min(1).max(1_000) },
    async ({ query }) => {
      const search = (id: string) =>
        openMemory(agent, id).query({ text: query, min: 0.2, types: ['hypothesis', 'fact'] });
      const claims = (await Promise.all([search(space.id), search('commons')]))
        .flat()
        .filter(({ status }) => status !== 'retracted')
        .sort((a, b) => (b.similarity ?? 0) - (a.similarity ?? 0))
        .slice(0, claimsShownMax);
      const lines = claims.map(
        ({ author, status, body }) => `${nameOf(member, author)} (${status}): ${body.text}`,
      );
      return lines.join('\n\n') || 'Nothing found.';
    },
  );
}
