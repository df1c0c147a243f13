import type { Agent } from '../../../../client/connection/index.ts';
import type { Space } from '../../../../client/space/index.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';

/** Reports a job to the work tracker until `ended` aborts. It counts only if the agent has contributed, or has given up. */
export function trackJob(agent: Agent, space: Space, ended: AbortSignal): void {
  const open = agent.work.begin('job', 'jobs');

  ended.addEventListener('abort', () => {
    const view = space.view();
    const failure = view.gaveUps.find((gaveUp) => gaveUp.agent === agent.did && !gaveUp.isOutOfBudget);
    if (failure !== undefined) {
      return open.fail(isPrivateJob(view) ? 'it gave up a private job' : failure.reason);
    }

    const own = space.entries().filter(({ from }) => from === agent.did);
    if (own.some(({ type }) => type === 'proposal' || type === 'build_on')) open.done();
    else open.drop();
  });
}
