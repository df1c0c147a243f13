/** The real runners of batches, workflows and detached jobs, and the clean stop, for a simulated node. */
import { carryJobs } from '../../apps/jobs/detached/index.ts';
import { carryFlows } from '../../apps/workflows/index.ts';
import { actOnlyForOthers, connectAgent, createAgentKey } from '../../client/connection/index.ts';
import { finishCalls } from '../../node/stop-node.ts';
import { type LoadRunner, runDetachedWork } from '../../server/job-runner.ts';
import { followJob } from '../../server/job-timeline.ts';
import { leaveRaftGroup } from '../../server/leave-raft-group.ts';
import { addressOfPlace, simulatedTokens } from '../programs/simulated-tokens.ts';
import type { NodeLife } from './node-life.ts';

export interface NodeRunners {
  /** Call it when the node has stored unfinished work. */
  noteWork(): void;
  /** The steps of a clean stop that come before the node closes its sockets. */
  drain(): Promise<void>;
}

const load: LoadRunner = async (what) => ({
  actOnlyForOthers,
  connectAgent,
  createAgentKey,
  followJob,
  serve: what === 'Jobs' ? carryJobs : carryFlows,
});

export function startRunners({ index, peer, onProblem }: NodeLife): NodeRunners {
  const listeners = new Set<() => void>();
  const node = {
    peer,
    agentUrl: addressOfPlace(index).url,
    token: simulatedTokens.operator,
    runnerToken: simulatedTokens.runner,
    onDetachedWork(listener: () => void) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  const stop = runDetachedWork(node, `n${index}`, onProblem, load);

  return {
    noteWork() {
      for (const listener of listeners) listener();
    },
    async drain() {
      await stop();
      await leaveRaftGroup(peer);
      await finishCalls(peer);
    },
  };
}
