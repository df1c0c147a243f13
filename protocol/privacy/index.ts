/**
 * Access: who an agent acts for, who may do what with a part, and how a job's members prove their requester's
 * permissions. `docs/access.md` and `docs/set-up-a-team.md` describe it.
 */
export {
  type AudienceRule,
  coversRule,
  findHostedFault,
  findReaderFault,
  isInAudience,
  isSamePerson,
  isTrustedMachine,
  readAudienceTags,
  restrictedTag,
  teamGuarantee,
  toAudienceTags,
  unadmittedHosted,
  unlistedReader,
} from './audience.ts';
export { type AccessAction, type Decision, decide, type Resource } from './decide.ts';
export {
  audienceLabel,
  type Delegation,
  delegationDomain,
  delegationLifetimeMsMax,
  delegationSchema,
  epochTag,
  type Grant,
  grantSchema,
  isAudienceLabel,
  isPrivateJob,
  jobLabelMax,
  mergeOwners,
  type PrivateOwner,
  privateMark,
  privateOwnersOf,
  privateOwnersSchema,
  privateTeamMax,
  type Reader,
  readEpoch,
  readerSchema,
  readPrivateOwners,
} from './delegation.ts';
export { type DailyUsage, Gate, type RequestRow } from './gate.ts';
export {
  type Credential,
  credentialDomain,
  credentialLifetimeMs,
  credentialSchema,
  type GuestLimits,
  guestLimitsSchema,
  guestPrefix,
  type Identity,
  personNamePattern,
  privacyGuarantee,
  readGuestName,
  signatureField,
} from './identity.ts';
export {
  createLabelCheck,
  type Label,
  type RuledSource,
  type SourceRule,
  sourceRuleSchema,
} from './label.ts';
export { didOfMandate, type Mandates, mandateLifetimeMs } from './mandate.ts';
export {
  attachPartRule,
  dailySchema,
  type PartRule,
  partRuleFields,
  splitPartToken,
} from './part-token.ts';
export {
  ownServeOnlyRefusal,
  type ServerGrant,
  serveOnlyOwner,
  serveOnlyReason,
  serveOnlyRefusal,
  serverLabelsSchema,
} from './serve-only.ts';
