/**
 * The tool with which a model splits its part of a job into tasks for other agents, charged to the requester's budget.
 */
import * as z from 'zod';
import type { Agent } from '../../../../client/connection/index.ts';
import type { Budget } from '../../../../protocol/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { errorTextOf } from '../../../jobs/job/index.ts';
import { divideWork, type TreeResults } from '../../../patterns/index.ts';
import type { CallContext } from '../call-context.ts';
import type { Rows } from '../journal.ts';
import { type AgentTool, defineTool } from './tool.ts';

const rootId = 'the whole plan';
const tasksMax = 32;
const tries = 2;
/** The time limit of one task. It allows for a slow model with a queue; a lost worker is detected much sooner. */
const taskMs = 3_600_000;

const taskSchema = z.object({
  id: z.string().min(1).max(64),
  by: z.string().min(1).max(1_000).describe('what the agent must be able to do, in a few words'),
  task: z.string().min(1).describe('all that it needs to know: it gets the files, but not the request'),
  after: z.array(z.string()).default([]).describe('ids of the tasks whose results it needs'),
});
const head = {
  name: 'divide_work',
  description:
    'Split work that is too large for one answer into tasks for other agents. Independent tasks run at once. You get all results, to put them together.',
  // After a restart, repeating the call continues with the tasks that have no result yet.
  isWrite: false,
};

export function createDivideTool(agent: Agent, journal: Rows): AgentTool {
  return defineTool(
    head,
    { tasks: z.array(taskSchema).min(1).max(tasksMax) },
    async ({ tasks }, { callContext, key }) => {
      const parts = tasks.map(({ by, ...task }) => ({ ...task, by: { capability: by } }));
      const row = `${key} results`;
      const kept = {
        state: journal.load<TreeResults>(row),
        async checkpoint(results: TreeResults) {
          const latest = results.at(-1)!;
          if (latest[0] === rootId) return;
          kept.state = results;
          journal.save(row, results);
          callContext.onDoing?.(`has ${results.length} of ${tasks.length} tasks back`);
          await callContext.onStep?.(describeResult(latest));
        },
      };
      const budget = shareBudget(callContext, tasks.length * tries + 1);
      const trouble: string[] = [];
      try {
        await divideWork(
          agent,
          { id: rootId, parts },
          {
            kept,
            tries,
            budget,
            deadlineMs: taskMs,
            signal: callContext.signal,
            attachments: callContext.job?.files ?? [],
            onSpent: ({ tokens, moneyMicros }) =>
              callContext.spend?.({ tokens, cost: moneyMicros / 1e6, calls: Math.sign(tokens) }),
          },
        );
      } catch (error) {
        callContext.signal.throwIfAborted();
        trouble.push(`Not all tasks were done. ${errorTextOf(error)}`, await describeOthers(agent));
      }
      return [...trouble, ...(kept.state ?? []).map(describeResult)].join('\n\n');
    },
  );
}

function describeResult([id, content, isDegraded]: TreeResults[number]): string {
  const text = typeof content === 'string' ? content : JSON.stringify(content);
  return `Result of ${id}${isDegraded ? ' (incomplete)' : ''}:\n${text}`;
}

/** Divides the requester's remaining budget equally: one share for each attempt, and one for combining the results. */
export function shareBudget(callContext: CallContext, shareCount: number): Budget {
  const { tokens = Infinity, cost = Infinity, calls = Infinity } = callContext.left?.() ?? {};
  if (Number.isFinite(calls)) {
    throw new Error(
      'The requester limits the number of calls, and subtasks cannot enforce that limit. Do the work yourself.',
    );
  }
  const shareOf = (left: number) => Math.max(0, left / shareCount);
  return {
    ...(Number.isFinite(tokens) && { tokens: Math.floor(shareOf(tokens)) }),
    // ISO 4217 for "no currency named": a mesh has only one.
    ...(Number.isFinite(cost) && { money: { amount: shareOf(cost), currency: 'XXX' } }),
  };
}

async function describeOthers(agent: Agent): Promise<string> {
  const { items } = await agent.query('agents');
  const others = (items as { did: string; isOnline: boolean; capabilities: string[] }[]).filter(
    ({ did, isOnline }) => isOnline && did !== agent.did,
  );
  const texts = new Set(others.flatMap(({ capabilities }) => capabilities).map((text) => oneLine(text, 120)));
  return texts.size === 0 ? 'There is no other agent.' : `What other agents can do: ${[...texts].join('; ')}`;
}
