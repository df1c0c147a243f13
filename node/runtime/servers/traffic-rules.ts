/** The resource that each kind of traffic between nodes uses. An unlisted kind counts as `work`, which servers are denied. */
import type { Resource } from '../../../protocol/privacy/index.ts';
import type { Packet } from '../core/index.ts';

export type TrafficRule = Resource['kind'];

/** A `bundle` is judged by its parts. */
export const packetRules = {
  attachments: 'directory',
  /** Only searches and their answers. */
  mail: 'question',
  receipts: 'question',
  batch: 'work',
  space: 'work',
} as const satisfies Record<Exclude<Packet['packet'], 'machine' | 'bundle'>, TrafficRule>;

/** By the state machine of a `machine` packet. The router can dispatch only the names in this table. */
export const machineRules = {
  attachments: 'directory',
  beacon: 'directory',
  capability: 'directory',
  index: 'directory',
  probe: 'directory',
  roster: 'directory',
  tokens: 'directory',
  'batch-taken': 'work',
  consensus: 'work',
  'dead-letters': 'work',
  decision: 'work',
  evidence: 'work',
  handover: 'work',
  memory: 'work',
  moderation: 'work',
  names: 'work',
  outcome: 'work',
  play: 'work',
  'topic-heads': 'work',
} as const satisfies Record<string, TrafficRule>;
export type MachineName = keyof typeof machineRules;

/** By NAME in the protocol `/amp/MESH/NAME/VERSION`. */
export const streamRules = {
  /** This stream's handler answers only trusted machines. */
  access: 'directory',
  credentials: 'directory',
  record: 'directory',
  /** A server gets only the files that a call to it has named. */
  blob: 'question',
  /** This stream's handler answers only operator nodes. */
  invitations: 'work',
  channel: 'agent',
  models: 'model',
} as const satisfies Record<string, TrafficRule>;

export function findRule(rules: Readonly<Record<string, TrafficRule>>, name = ''): TrafficRule {
  return Object.hasOwn(rules, name) ? rules[name]! : 'work';
}

export function ruleOfPacket(packet: Packet): TrafficRule {
  return packet.packet === 'machine'
    ? findRule(machineRules, packet.machine)
    : findRule(packetRules, packet.packet);
}
