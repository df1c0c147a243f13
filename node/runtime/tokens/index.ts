/** What operators sign for the whole mesh, further tokens and which nodes belong: told to all nodes, and confirmed by them. */
export { type AdmissionChange, otherNodes } from './admissions.ts';
export { type Confirmations, RollCall } from './roll-call.ts';
export { type OperatorNews, TokenService, type TokenServiceInit, tokenBucket } from './token-service.ts';
