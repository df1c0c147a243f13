/**
 * Swarm searches whose candidates are git commits: `ampmesh build --minimize`. The search itself is in `apps/swarm/client/`.
 * Start reading at `serve-search.ts`.
 */
export { type Editor, editWithAcp, editWithLlm, editWithProgram } from './editors.ts';
export { listMetrics } from './read-score.ts';
export {
  listScorerFiles,
  mayChange,
  type RepositoryTerms,
  type Revision,
  repositoryProblems,
  repositoryTermsSchema,
} from './repository-terms.ts';
export { openSearchRepository } from './search-repository.ts';
export {
  joinRepositorySearches,
  openRepositorySearch,
  type RepositorySearch,
} from './serve-search.ts';
