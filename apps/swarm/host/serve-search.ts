/** Turns a repository, a sandbox and an editor into the problem and the workers of a swarm search. */
import { pathToFileURL } from 'node:url';
import type { Agent } from '../../../client/connection/index.ts';
import { listLocalNodes } from '../../../node/internal.ts';
import { originOf } from '../../../protocol/machines/local-node.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { runCheck } from '../../build/board/run-check.ts';
import { runSetup } from '../../build/board/run-setup.ts';
import { type GpuPool, networkChoices } from '../../build/sandbox/index.ts';
import type { WorkspaceSettings } from '../../build/team/index.ts';
import {
  helpWith,
  type ParentRule,
  type Swarm,
  type SwarmProblem,
  type SwarmTerms,
  type SwarmWorker,
  watchSwarms,
} from '../client/index.ts';
import type { Editor } from './editors.ts';
import {
  listScorerFiles,
  problemOf,
  type RepositoryTerms,
  type Revision,
  repositoryProblems,
  repositoryTermsSchema,
  revisionSchema,
} from './repository-terms.ts';
import { createScorer, type SearchPlace, throwFailure } from './score-commits.ts';
import { openSearchRepository, type SearchRepository } from './search-repository.ts';

/** The resources that a machine's owner contributes. */
export interface Contribution {
  readonly workspace: WorkspaceSettings;
  readonly gpus?: GpuPool | undefined;
  /** One editor for each worker. */
  readonly editors: readonly Editor[];
  readonly signal: AbortSignal;
}

export type RepositorySearch = Awaited<ReturnType<typeof openRepositorySearch>>;

/** Git reads the settings of a nested repository, which can name commands. Python leaves caches wherever it runs. */
const cleanUp =
  'find . -path ./.git -prune -o \\( -name .git -o -name __pycache__ \\) -prune -exec rm -rf {} +';

/** `repository` must have the start's commit. */
export async function openRepositorySearch(
  repository: SearchRepository,
  terms: RepositoryTerms,
  scoring: Pick<SwarmTerms, 'goal' | 'exact' | 'timing'>,
  { workspace: { sandbox, timeoutMs }, gpus, editors, signal }: Contribution,
) {
  const protect =
    terms.protect ??
    (
      await listScorerFiles(repository.path, terms.base, [
        terms.scorer,
        ...terms.tests.map(({ command }) => command),
      ])
    ).filter((path) => !terms.edit?.includes(path));
  const place: SearchPlace = { repository, terms, protect, gpus, shell: { sandbox, timeoutMs, signal } };
  const { goal, exact } = scoring;
  const scorer = createScorer(place, editors.length + 3, () => !exact && scoring.timing !== false);
  const problem: SwarmProblem<Revision> = {
    name: problemOf(terms),
    goal,
    exact,
    score: (revision, _, context) => scorer.score(revision, context),
    fetch: repository.fetch,
    merge: repository.merge,
  };

  const toWorker = (swarm: Swarm, edit: Editor): SwarmWorker<Revision> => ({
    strategies: edit.takesStrategies ? ['refine', 'rewrite', 'combine', 'repair'] : undefined,
    async propose(context) {
      const copy = await repository.checkOut(context.parent.candidate.commit);
      const shell = { ...place.shell, signal: context.signal };
      try {
        if (terms.setup !== undefined) {
          throwFailure(await runSetup(copy, terms.setup, shell));
          await copy.ignoreUntracked(copy.base);
        }
        const summary = await edit({
          ...context,
          ...place,
          shell,
          swarm,
          copy,
          limitMs: scorer.scorerLimitMs(),
        });
        if (process.platform !== 'win32') throwFailure(await runCheck(cleanUp, { ...shell, cwd: copy.path }));
        const { tree } = await copy.snapshot();
        return {
          ...summary,
          ...(await repository.propose(copy.reader, tree, [copy.base], summary.idea || 'Improve the score')),
        };
      } finally {
        await repository.release(copy, sandbox !== undefined && edit.isUnconfined !== true);
      }
    },
  });

  return {
    ...place,
    ...scorer,
    problem,
    memberOf: async (swarm: Swarm) => ({
      signal,
      workers: editors.map((edit) => toWorker(swarm, edit)),
      parent: await loadParentRule(swarm.agent),
    }),
  };
}

/** The export `parent` of the rules module of the agent's node, if that node runs on this machine. */
async function loadParentRule(agent: Agent): Promise<ParentRule | undefined> {
  const origin = originOf(agent.blobs.address('').url);
  const rules = listLocalNodes().find(({ httpUrl }) => originOf(httpUrl) === origin)?.rules;
  return rules === undefined ? undefined : (await import(pathToFileURL(rules).href)).parent;
}

function lacksNetwork({ network }: RepositoryTerms, { sandbox }: WorkspaceSettings): boolean {
  return networkChoices.indexOf(network) > networkChoices.indexOf(sandbox?.network ?? 'all');
}

/** Works on each search of the mesh whose start passes its tests on this machine, until `signal` aborts. */
export function joinRepositorySearches(
  agent: Agent,
  init: Contribution & { note(line: string): void; warn(line: string): void; isPaused?(): boolean },
): Promise<void> {
  return watchSwarms(agent, repositoryProblems, init, async (swarm, signal) => {
    const { data, title } = swarm.view.terms;
    const terms = repositoryTermsSchema.parse(data);
    const start = revisionSchema.parse(swarm.view.start.candidate);
    const name = `the search ${swarm.id.slice(0, 6)}`;
    if (lacksNetwork(terms, init.workspace)) {
      return init.warn(`stays out of ${name}, which needs "network" to be ${terms.network}.`);
    }
    const unmounted = terms.mounts?.find((mount) => !init.workspace.sandbox?.mounts.includes(mount));
    if (unmounted !== undefined) {
      return init.warn(
        `stays out of ${name}, which needs the data folder ${oneLine(unmounted, 100)} (--mount).`,
      );
    }
    if (init.isPaused?.()) throw new Error('It is paused.');
    const repository = await openSearchRepository(agent, terms.base);
    const left = new AbortController();
    try {
      await repository.fetch(start);
      const search = await openRepositorySearch(repository, terms, swarm.view.terms, {
        ...init,
        signal: AbortSignal.any([signal, left.signal]),
      });
      await search.score(start);
      init.note(`joins ${name}: ${oneLine(title, 100)}`);
      await helpWith(swarm, search.problem, await search.memberOf(swarm));
      init.note(`has finished ${name}.`);
    } finally {
      left.abort();
      await repository.close();
    }
  });
}
