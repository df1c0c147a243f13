/** Operator-signed access tokens, people, groups and node admissions, distributed to all nodes with acknowledgements. */
export { type AdmissionChange, otherNodes } from './admissions.ts';
export { type Confirmations, ConfirmedSender } from './confirmed-sender.ts';
export type { Identities } from './identities.ts';
export { operatorChangesMax } from './operator-log.ts';
export type { NameChange, NameRecord } from './people.ts';
export {
  type OperatorUpdate,
  type RequestObserver,
  TokenService,
} from './token-service.ts';
