/** An LLM agent that only leads jobs, and only those of the requesters that it is given. */
import type { Agent } from '../../../client/connection/index.ts';
import { serveJobs } from '../../jobs/job/index.ts';
import { assembleAgentLoop, type ModelAgentInit } from './assemble-agent-loop.ts';
import { waitingMsMax } from './calling/model-calls.ts';
import { createTeamRole } from './team/join-team.ts';

export function serveLead(agent: Agent, init: ModelAgentInit, accepts: (requester: string) => boolean) {
  const loop = assembleAgentLoop(agent, init);
  const role = createTeamRole(agent, loop.agentLoop, init);
  let jobCount = 0;
  const join: typeof role.join = (job) => {
    jobCount += 1;
    job.signal.addEventListener('abort', () => void jobCount--);
    role.join(job);
  };
  const stopJobs = serveJobs(
    agent,
    { ...role, bidders: [role], join },
    { ...init, callMs: waitingMsMax, accepts },
  );
  return {
    isBusy: () => jobCount > 0,
    stop() {
      stopJobs();
      loop.stop();
    },
  };
}
