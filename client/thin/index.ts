/**
 * Runs a defined agent whose handlers are in another process, for the subprotocol `amp.v1.thin`. Each handler and each
 * method of `self` is one `call` and one `call_reply`, so no rule of auctions, votes or budgets is repeated.
 *
 * @example
 * const agent = startThinAgent({ type: 'join', name: 'rover', handlers: ['onBallot'] }, host);
 * agent.receive('{"type":"call_reply","id":"h0","value":"yes"}');
 */

export { frameSchemas } from './frames.ts';
export { handlers } from './handlers.ts';
export { methods, omittedMethods } from './methods.ts';
export { startThinAgent } from './start-thin-agent.ts';
