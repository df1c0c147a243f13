/**
 * Scenario models of single mechanisms, which need no full peers: quick enough for wide sweeps.
 *
 * @example
 * votesModel.run({ voters: 101, options: 2, competence: 0.6, correlation: 0, elections: 1000, rule: 'majority' }, 1)
 */
import type { ScenarioModel } from '../../../sim/scenario/model.ts';
import { allocationModel } from './allocation-model.ts';
import { debateModel } from './debate-model.ts';
import { discoveryModel } from './discovery-model.ts';
import { driftModel } from './drift-model.ts';
import { errorsModel } from './errors-model.ts';
import { hypothesisModel } from './hypothesis-model.ts';
import { jobModel } from './job-model.ts';
import { knowledgeModel } from './knowledge-model.ts';
import { negotiationModel } from './negotiation-model.ts';
import { searchModel } from './search-model.ts';
import { tracesModel } from './traces-model.ts';
import { trustModel } from './trust-model.ts';
import { votesModel } from './votes-model.ts';

export const mechanismModels: readonly ScenarioModel[] = [
  votesModel,
  tracesModel,
  trustModel,
  allocationModel,
  knowledgeModel,
  hypothesisModel,
  searchModel,
  debateModel,
  negotiationModel,
  errorsModel,
  driftModel,
  jobModel,
  discoveryModel,
];

export { allocationModel, tracesModel, trustModel, votesModel };
