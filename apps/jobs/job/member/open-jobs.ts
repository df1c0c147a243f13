/** Stores the jobs that an expert takes part in, so that it resumes them after a restart. */

import type { Agent, AgentStore } from '../../../../client/connection/index.ts';
import { followSpace } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { Envelope } from '../../../../protocol/messages.ts';
import { membersSchema } from '../../../../protocol/records.ts';

/** The parts that each of the agent's experts promised. */
type Promised = readonly (readonly string[])[];

export interface OpenJobs {
  keep(space: string, provides: Promised): void;
  forget(space: string): void;
  /** Calls `goOn` for each stored job that is still running, with its full log. */
  resume(goOn: (space: Space, provides: Promised) => void, onProblem: (problem: unknown) => void): void;
}

const bucket = 'open-job/1';

export function keepOpenJobs(agent: Agent, store: AgentStore | undefined): OpenJobs {
  const forget = (space: string) => store?.save(bucket, space, null);
  let isOver = false;
  agent.on('over', () => {
    isOver = true;
  });

  async function catchUp(id: string): Promise<Space | undefined> {
    // Follow the space first, so that no entry is missed while the query is in flight.
    const meanwhile = followSpace(agent, id);
    try {
      const { items, explain } = await agent.query('space', id);
      const members = membersSchema.safeParse(explain?.members).data;
      if (members?.closed === true) return undefined;
      return followSpace(agent, id, { entries: [...(items as Envelope[]), ...meanwhile.entries()], members });
    } finally {
      meanwhile.forget();
    }
  }

  return {
    keep: (space, provides) => store?.save(bucket, space, JSON.stringify(provides)),
    forget,
    resume(goOn, onProblem) {
      for (const id of store?.keys(bucket) ?? []) {
        const provides: Promised = JSON.parse(store!.load(bucket, id)!);
        catchUp(id).then(
          (space) => (space === undefined ? forget(id) : goOn(space, provides)),
          (error: unknown) => {
            if (isOver) return;
            forget(id);
            onProblem(error);
          },
        );
      }
    },
  };
}
