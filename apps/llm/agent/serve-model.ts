/** A complete LLM agent: it works in jobs, serves tasks, votes, and learns from its ratings. */

import type { Agent } from '../../../client/connection/index.ts';

import { answerBallots, serveAsSkill } from '../../../client/internal.ts';
import { type Expert, type StopServing, serveJobs } from '../../jobs/job/index.ts';
import { onDebate } from '../../patterns/index.ts';
import { answerBroadcasts } from './answer-broadcasts.ts';
import { assembleAgentLoop, type ModelAgentInit } from './assemble-agent-loop.ts';
import { windowTokensDefault } from './calling/fit-context-window.ts';
import { waitingMsMax } from './calling/model-calls.ts';
import { withholdPassages } from './documents/withhold-passages.ts';
import type { Model } from './model.ts';
import { argueByModel, createModelWorker, voteByModel } from './model-work.ts';
import { createTeamRole } from './team/join-team.ts';
import { watchSpace } from './watch-space.ts';

/** Runs an LLM agent on `agent`. Returns a function that stops it. */
export function serveModel(agent: Agent, given: ModelAgentInit): StopServing {
  const init = withholdPassages(given);
  const { agentLoop, callTool, signal, stop } = assembleAgentLoop(agent, init);
  const endings = [
    stop,
    agent.on('message', (message) => {
      if (message.type === 'concern' && typeof message.content === 'object' && 'drift' in message.content) {
        agentLoop.reanchor();
      }
    }),
  ];
  const role = createTeamRole(agent, agentLoop, init);
  const jobs = serveJobs(agent, { ...role, bidders: [role] }, { ...init, callMs: waitingMsMax });
  const work = serveAsSkill(agent, createModelWorker({ agent, agentLoop, callTool }, init), {
    description: init.can,
    isPaused: init.isPaused,
    ...(init.store && { store: init.store }),
    // The agent's tools have their own approvals, so an LLM may call this skill.
    llm: 'allow',
    warn: (line) => init.onProblem?.(line),
  });
  if (init.isCallable) work.announce();
  endings.push(
    jobs,
    answerBroadcasts(agent, init),
    work.stop,
    onDebate(
      agent,
      (turn) => argueByModel(agentLoop, turn, signal),
      (error) => init.onProblem?.(`could not answer in a debate: ${error.message}`),
    ),
    answerBallots(
      agent,
      (question) => voteByModel({ agent, agentLoop }, question, signal, init.onProblem),
      undefined,
      // Only a member of a job or a search can judge the ballots of that job or search.
      (_, { kind }) => kind !== 'job' && kind !== 'search',
    ),
  );
  for (const space of init.watch ?? []) watchSpace(agent, agentLoop, init, space, signal);
  // Without skills or a choice of models there is nothing to learn.
  if (init.memory !== undefined || init.models.length > 1) {
    endings.push(
      agent.subscribe({ topic: 'events', kinds: ['outcome'] }, (outcome) => {
        if (outcome.agent === agent.did) {
          agentLoop.learn({ id: String(outcome.task), asker: String(outcome.rater) }, Number(outcome.score));
        }
      }),
    );
  }
  const stopAll = () => {
    for (const end of endings.splice(0)) end();
  };
  return Object.assign(stopAll, {
    drain: async () => void (await Promise.all([jobs.drain(), work.drain()])),
  });
}

export interface ModelExpertInit extends Pick<ModelAgentInit, 'can' | 'instructions' | 'onProblem'> {
  readonly model: Model;
  /** Tokens that the model reads and writes in one call. @default 8,192 */
  readonly windowTokens?: number;
}

/** The job-handling part of `serveModel` as an `Expert`, to pass to `runExpert` together with custom experts. */
export function createModelExpert(
  agent: Agent,
  { model, windowTokens = windowTokensDefault, ...rest }: ModelExpertInit,
): Expert {
  const init = {
    ...rest,
    models: [{ name: 'model', call: model, window: windowTokens }],
    budget: { callsAtOnce: Infinity },
  };
  const { judge, join } = createTeamRole(agent, assembleAgentLoop(agent, init).agentLoop, init, false);
  return { judge, join, contribute: () => [] };
}
