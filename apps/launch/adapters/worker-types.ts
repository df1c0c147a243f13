/** The interface between the mesh and an external program. */
import type { TeamContent } from '../../../client/internal.ts';
import type { Work } from '../../../client/patterns/index.ts';
import type { AgentSeat } from '../../host/agent-kind.ts';
import type { TextBallot } from './ballots.ts';
import type { TaskFolder } from './task-folder.ts';

export interface OutsideWorker {
  readonly name: string;
  /** The capabilities that the program declares, if any. */
  readonly can?: readonly string[];
  /** Tasks at once. */
  readonly concurrencyMax: number;
  /** Returns why the agent cannot start from the requester's commit. Only a coding agent has this method. */
  findObstacle?(baseCommit: string | undefined): Promise<string | undefined>;
  work(task: OutsideTask, seat: AgentSeat): Promise<TeamContent>;
  /** Set if the program can answer a ballot. */
  vote?(request: OutsideRequest, seat: AgentSeat): Promise<TeamContent>;
}

/** The fields that tasks and ballots have in common. */
export interface OutsideRequest extends TaskFolder {
  readonly work: Pick<
    Work,
    | 'id'
    | 'from'
    | 'content'
    | 'fencing'
    | 'deadlineAt'
    | 'isResumed'
    | 'revise'
    | 'known'
    | 'conversation'
    | 'contextId'
    | 'signal'
  >;
  /** The content as text, whatever it is. */
  readonly text: string;
  readonly ballot?: TextBallot;
}

export interface OutsideTask extends OutsideRequest {
  readonly work: Work;
}
