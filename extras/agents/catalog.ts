/** Every example agent by its name, and the teams that the demonstrations start. */

import { otherDomains, travellers } from './domains/index.ts';
import { apiDescription, experts } from './saas/index.ts';
import { workModules } from './work/index.ts';
import type { WorkModule } from './work/work.ts';

/** The agents that `many.ts` can start, by name. */
export const catalog: ReadonlyMap<string, WorkModule> = new Map(
  [...workModules, ...experts, apiDescription, ...travellers, ...otherDomains].map(
    (module) => [module.name, module] as const,
  ),
);

const names = (modules: readonly WorkModule[]): readonly string[] => modules.map((module) => module.name);

/** The agents that each demo starts. */
export const teams = {
  /**
   * "What stands out in this data?": fifteen agents. One answers only concrete questions, and one from another domain
   * does not offer.
   */
  data: [...names(workModules), 'translator'],
  /** The team for "Build me a SaaS app": six agents that offer and nine that do not. */
  saas: [...names(experts), ...names(otherDomains)],
  /** The team for "Book travel to NYC": three agents that offer among fifteen. */
  travel: [...names(travellers), ...names(otherDomains), 'summary', 'statistics', 'report-writer'],
} as const;
