/**
 * Serves any skill as an agent of AG-UI 1.0. Each message of the user is one call, a *turn*. A question ends the HTTP
 * response with an interrupt, and the next request continues the same turn.
 *
 * @example
 * await threads.serve({ caller, skill, init, chooser }, body, response, closed);
 */
export type { ThreadTerms } from './thread-calls.ts';
export { Threads } from './threads.ts';
