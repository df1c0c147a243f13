/**
 * Six specialized experts that build a small working app from a sentence.
 *
 * One derives a plan from the request. Storage, server and frontend are then written in parallel. The reviewer's
 * concern makes the server's author revise, and the deployment expert integrates the parts.
 *
 * @example
 * const plan = architecture.work({
 *   intent: 'an inventory tool with suppliers', attachments: [], contributions: [], concerns: [],
 * });
 */
import { apiDescription } from './api-description.ts';
import { architecture } from './architecture.ts';
import { backend } from './backend.ts';
import { database } from './database.ts';
import { deployment } from './deployment.ts';
import { frontend } from './frontend.ts';
import { securityExpert } from './security.ts';

/** The six specialists of the app team. `apiDescription` joins later. */
export const experts = [architecture, database, backend, frontend, securityExpert, deployment] as const;
export { missingKinds } from './deployment.ts';
export { derivePlan } from './derive-plan.ts';
export { collectFiles, isAppPath } from './expert.ts';
export { apiDescription, architecture, backend, database, deployment, frontend, securityExpert };
