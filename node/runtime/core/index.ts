/** The base of all peer modules: I/O ports, group commit, timers, the event log, packets and signed envelopes. */
export { AttachmentCache } from './attachment-cache.ts';
export { createDecoding, type Decoding } from './decoding.ts';
export { describeMessage } from './describe-message.ts';
export {
  EnvelopeService,
  expiryOf,
  type SealedEnvelope,
  type Signer,
} from './envelope-service.ts';
export type { EventListener, EventLog, MeshEvent } from './events.ts';
export type { TransportGuard } from './guarded-transport.ts';
export { hasRows } from './has-rows.ts';
export { type InstanceRow, readInstances } from './instance-table.ts';
export type { MessageTrail } from './message-trail.ts';
export {
  encodeAttachments,
  encodeBatch,
  encodeEntries,
  encodeMail,
  encodePacket,
  isCallPacket,
  type Packet,
  type PacketOf,
} from './packets.ts';
export { PeerCore, type PeerCoreComponents, type PeerCoreInit } from './peer-core.ts';
export { blankTexts } from './private-spaces.ts';
export { judgeBundle } from './publication-service.ts';
export { RoundRobin } from './round-robin.ts';
export type { ServerTable } from './server-table.ts';
export type { TimerOwner } from './timers.ts';
export { meshIdOf, spaceTopicOf, topicsOf } from './topics.ts';
export { Turn } from './turn.ts';
