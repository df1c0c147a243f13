/**
 * The signed record of an agent's capability. It holds text and no vectors. Each reader computes the vector, so an
 * agent cannot claim a meaning that its text lacks.
 */

import * as z from 'zod';
import type { Did } from '../protocol/brand.ts';
import { callsTag, idempotentTag } from '../protocol/calls/frames.ts';
import { accept, type Checked, refuse } from '../protocol/errors.ts';
import { limits } from '../protocol/limits.ts';
import * as f from '../protocol/message-fields.ts';
import {
  agentSkillTag,
  documentsCapability,
  documentsTag,
  modelsTag,
  toolsTag,
} from '../protocol/own-marks.ts';
import type { Keys } from '../protocol/ports.ts';
import { attachmentSchema } from '../protocol/records.ts';
import type { Verified } from '../protocol/signing/signing.ts';
import { discoveryLimits } from './limits.ts';
import type { SealedBytes } from './sealed.ts';
import { type CheckContext, isSignedBy, type RecordForm, readSigned, sealRecord } from './signed-record.ts';

const label = z.string().min(1).max(64);
const labels = (countMax: number) => z.array(label).max(countMax);
const schemaObject = z.record(z.string(), z.unknown());

export const capabilitySchema = z.strictObject({
  record: z.literal('capability'),
  mesh: f.name,
  agent: f.did,
  /**
   * The node where the agent was attached when signing. It is a routing hint, and its beacons show that the agent is
   * alive.
   */
  node: f.did,
  /** The agent's name for the capability. All versions of a record share the same (agent, capability). */
  capability: f.name,
  /** Increases with every version of the record. */
  seq: z.int().min(1).max(Number.MAX_SAFE_INTEGER),
  /** True in a record that withdraws the capability. Such a record needs no other content. */
  withdrawn: z.literal(true).optional(),
  /** What the agent can do, in its own words. */
  text: z.string().max(discoveryLimits.textLengthMax),
  /** BCP 47, for example `en`. */
  lang: z.string().min(2).max(16).optional(),
  tags: labels(32).optional(),
  /** JSON Schemas of the input and output. A result that violates `output` counts as a failure. */
  input: schemaObject.optional(),
  output: schemaObject.optional(),
  resources: z
    .strictObject({
      gpuMemoryMiB: f.count.optional(),
      models: labels(16).optional(),
      tools: labels(32).optional(),
    })
    .optional(),
  maxTimeMs: f.durationMs.optional(),
  guarantees: labels(16).optional(),
  cost: z.strictObject({ amount: z.number().min(0).max(1e12), unit: label }).optional(),
  /** Tasks that the agent takes on at once. */
  capacity: z.int().min(1).max(10_000).optional(),
  /** The record's visibility: the whole mesh, or the named spaces and agents. The announcing node enforces it. */
  audience: z.union([
    z.literal('mesh'),
    z
      .array(z.union([f.did, f.spaceId]))
      .min(1)
      .max(32),
  ]),
  /**
   * Set if this is one of several versions of a service; `trafficShare` is the share of queries that should find
   * this version.
   */
  version: z.strictObject({ name: label, trafficShare: f.share }).optional(),
  createdAt: f.unixMs,
  /** At most 24 h after `createdAt`. */
  expiresAt: f.unixMs,
  /** The session key that signed for the agent, if any. `attachment` then proves its authority. */
  key: f.did.optional(),
  attachment: attachmentSchema.optional(),
  sig: z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'is not valid base64url of 64 bytes'),
});

export type CapabilityRecord = z.infer<typeof capabilitySchema>;
export type CapabilityDraft = Omit<CapabilityRecord, 'sig'>;
export type SealedCapability = SealedBytes<CapabilityRecord>;

export const capabilityForm: RecordForm<CapabilityRecord> = {
  domain: 'amp/1/capability',
  schema: capabilitySchema,
  bytesMax: discoveryLimits.capabilityBytesMax,
};

export interface CapabilityContext extends CheckContext {
  /**
   * Returns the key that must have signed: the agent's key, or a session key attached with the scope `records`.
   * `undefined` means that no key may sign this record. {@link ownKeyOnly} is the strictest implementation.
   */
  checkAuthority(record: CapabilityRecord): Did | undefined;
}

/** Authority for meshes without session keys: only the agent itself signs. */
export function ownKeyOnly(record: CapabilityRecord): Did | undefined {
  return record.key === undefined ? (record.agent as Did) : undefined;
}

/** Read and check a record from untrusted bytes. Total: refuses with a reason and never throws. */
export function decodeCapability(
  bytes: Uint8Array,
  context: CapabilityContext,
): Checked<Verified<SealedCapability>> {
  const sealed = readSigned(capabilityForm, bytes, context.keys.hash);
  return sealed.ok ? checkSealedCapability(sealed.value, context) : sealed;
}

/** Checks what the schema cannot: mesh, time, authority and signature. */
export function checkSealedCapability(
  sealed: SealedCapability,
  context: CapabilityContext,
): Checked<Verified<SealedCapability>> {
  const times = checkCapability(sealed.body, context);
  if (!times.ok) return times;
  const signer = context.checkAuthority(sealed.body);
  if (signer === undefined) return refuse('AMP-1603', 'The key in `key` may not sign for this agent.', 'key');
  if (!isSignedBy(context, signer, capabilityForm.domain, sealed.body)) {
    return refuse('AMP-1101', 'The signature of the capability record is wrong.', 'sig');
  }
  return accept(sealed as Verified<SealedCapability>);
}

/** Checks what the schema cannot: mesh, time and lifetime. Expiry counts from the earlier of signing and receipt. */
export function checkCapability(
  record: CapabilityRecord,
  context: Pick<CapabilityContext, 'mesh' | 'nowMs'>,
): Checked<CapabilityRecord> {
  if (record.mesh !== context.mesh) {
    return refuse('AMP-1105', `The record is for mesh ${record.mesh}.`, 'mesh');
  }
  if (record.createdAt > context.nowMs + limits.clockSkewMs) {
    return refuse('AMP-1012', 'The record is dated in the future.', 'createdAt');
  }
  const lifetimeMs = record.expiresAt - record.createdAt;
  if (lifetimeMs <= 0 || lifetimeMs > discoveryLimits.recordLifetimeMs) {
    return refuse(
      'AMP-1602',
      'The lifetime of the record must be more than 0 ms and at most 24 h.',
      'expiresAt',
    );
  }
  if (record.expiresAt <= context.nowMs) return refuse('AMP-1602', 'The record has expired.', 'expiresAt');
  if (record.withdrawn === undefined && record.text.trim() === '') {
    return refuse('AMP-1601', 'A capability needs a text.', 'text');
  }
  return accept(record);
}

/**
 * Sign a record with the agent's key, or with the session key that the draft's `key` names.
 * @throws AmpError AMP-1102 when the key is not here.
 */
export function sealCapability(
  draft: CapabilityDraft,
  keys: Pick<Keys, 'sign' | 'hash'>,
): Verified<SealedCapability> {
  const sealed = sealRecord(capabilityForm, draft, keys, (draft.key ?? draft.agent) as Did);
  return sealed as Verified<SealedCapability>;
}

/** Drafts the tombstone that withdraws a capability. It is retained until all older versions have expired. */
export function withdrawalOf(record: CapabilityRecord, nowMs: number): CapabilityDraft {
  const { record: kind, mesh, agent, node, capability, seq, audience, key, attachment } = record;
  const signer = key === undefined ? {} : { key, ...(attachment === undefined ? {} : { attachment }) };
  return {
    record: kind,
    mesh,
    agent,
    node,
    capability,
    audience,
    ...signer,
    seq: seq + 1,
    withdrawn: true,
    text: '',
    createdAt: nowMs,
    expiresAt: nowMs + discoveryLimits.recordLifetimeMs,
  };
}

/** On a withdrawal: the node wrote it, because the agent is offline. */
export const absentTag = 'amp/absent';

/** The key that all versions of a capability record share. */
export function capabilityKey(record: Pick<CapabilityRecord, 'agent' | 'capability'>): string {
  return `${record.agent} ${record.capability}`;
}

/**
 * Example requests. They travel as the JSON Schema keyword `input.examples`, because nodes refuse a
 * record with an unknown field.
 */
export function examplesOf({ input }: Pick<CapabilityRecord, 'input'>): readonly string[] {
  const given: unknown[] = Array.isArray(input?.examples) ? input.examples : [];
  return given.filter((example) => typeof example === 'string').slice(0, discoveryLimits.examplesMax);
}

/** Whether the record describes an agent's documents instead of a skill. */
export function isAboutDocuments({ tags }: { readonly tags?: readonly string[] | undefined }): boolean {
  return tags?.includes(documentsTag) === true;
}

/** Returns the tag of a record that describes documents, models or a tool. Such a record is no offer to work. */
export function resourceTagOf({
  tags,
}: {
  readonly tags?: readonly string[] | undefined;
}): string | undefined {
  return tags?.find((tag) => tag === documentsTag || tag === modelsTag || tag === toolsTag);
}

export function isAgentSkill({ tags }: Pick<CapabilityRecord, 'tags'>): boolean {
  return tags?.includes(agentSkillTag) === true;
}

/**
 * Whether the record is a model, a tool, one topic of an owner's summary, or a skill that is named after its agent. Lists
 * of capabilities leave these out.
 */
export function isUnlisted(record: Pick<CapabilityRecord, 'tags' | 'capability'>): boolean {
  if (isAgentSkill(record)) return true;
  return resourceTagOf(record) !== undefined && record.capability !== documentsCapability.capability;
}

/** Whether the record is one topic of an owner's summary. */
export function isDocumentSummary(record: Pick<CapabilityRecord, 'tags' | 'capability'>): boolean {
  return isAboutDocuments(record) && isUnlisted(record);
}

/**
 * Returns the text from which a capability's vector is computed. It leaves out the tags that state options, such as
 * `readOnly`, which say nothing about the work. Every skill keeps its name and `callsTag`, because that is the text with
 * which clients look skills up and list them.
 */
export function capabilityText({ text, tags = [] }: Pick<CapabilityRecord, 'text' | 'tags'>): string {
  const isSkill = tags.includes(callsTag);
  const isEmbedded = (tag: string) =>
    isSkill ? tag === callsTag || tag.startsWith('skill:') : tag !== idempotentTag;
  return [text, ...tags.filter(isEmbedded)].join(' ');
}
