/**
 * The limits on a chain of handoffs.
 *
 * @example
 * findPathFault([ann, bo, ann], bo); // 'repeated-sequence'
 */
export { handoffsMax } from './bodies.ts';
export { findPathFault } from './detect-cycle.ts';
