/**
 * Task handoff between agents: explicit acceptance, full or filtered context, confirmation, rollback and loop
 * detection.
 *
 * @example
 * const handoff = createHandoff({ self, handoff: id });
 * handoff.step({ type: 'offer-task', atMs, to, body }); // persist, stop-work, set-timer, send-handoff
 */
export { type Handoff, handoffsMax } from './bodies.ts';
export { findPathFault } from './detect-cycle.ts';
export { type ContextEntry, type ContextFilter, filterContext } from './filter-context.ts';
export { createHandoff, type HandoffEffect, type HandoffInput, handoffBucket } from './handoff-machine.ts';
