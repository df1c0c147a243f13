/**
 * `formCoalition` and `callForProposals` of `ampmesh/client`, as two uses of the auction in `../auction/`.
 *
 * @example
 * const team = await formCoalition(agent, { goal: 'A page about tea', skills: ['write', 'translate'] });
 * const { results } = await team.ended;
 */
import type { Agent } from '../../connection/index.ts';
import * as patterns from '../../patterns/index.ts';
import { formInside } from './form-coalition.ts';

export {
  type ContractEvent,
  type ContractInit,
  callForProposals,
  resumeContracts,
} from './call-for-proposals.ts';
export { formCoalition, formInside, type ResumeInit, resumeCoalitions } from './form-coalition.ts';

const withForm = (agent: Agent, init: patterns.ServeWorkInit | undefined): patterns.ServeWorkInit => ({
  ...init,
  form: async (work, inner) => formInside(agent, work, inner),
});

/** Serves work with one handler, however it was assigned: by `requestTask`, by bidding, in a team or by a handoff. */
export const serveWork: typeof patterns.serveWork = (agent, handler, init) =>
  patterns.serveWork(agent, handler, withForm(agent, init));

/** Bids for the parts of `formCoalition`, and does the parts that it wins. */
export const serveCoalitions: typeof patterns.serveCoalitions = (agent, handler, init) =>
  patterns.serveCoalitions(agent, handler, withForm(agent, init));
