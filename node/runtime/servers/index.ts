/**
 * The boundary around serve-only machines. Every node applies it to what it sends and receives, so a changed server
 * gains nothing. `traffic-rules.ts` says what each kind of traffic is for, and `decide` allows or denies that.
 */
export { mayPassFrame } from './call-rules.ts';
export { ServerBoundary } from './server-boundary.ts';
export { type MachineName, machineRules, ruleOfPacket, streamRules } from './traffic-rules.ts';
