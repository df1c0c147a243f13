/**
 * One way of speaking about work: call, bid, award, report, for a single task, a contract, a team or a handoff.
 *
 * @example
 * const word = readWork(message); // { type: 'bid', from, body: { task, offer }, … } or undefined
 * await agent.send({ ...writeWork({ type: 'result', body }), to });
 */

export { Breakers } from './breaker.ts';
export { readWork, toAmount, toCeiling } from './read-work.ts';
export { type WorkBodies, type WorkSaying, type WorkType, type WorkWord, workMark } from './words.ts';
export { writeWork } from './write-work.ts';
