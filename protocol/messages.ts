/**
 * The schemas and TypeScript types of AMP, the Agent Mesh Protocol. They combine the definitions in `message-types/`
 * with the header fields that all envelopes share.
 */
import * as z from 'zod';
import * as f from './message-fields.ts';
import { messageTypes } from './message-types/index.ts';

const envelopeHead = {
  amp: z.literal('1'),
  id: f.messageId,
  mesh: f.name,
  from: f.did,
  /** A display name, when the agent has one. */
  name: f.name.optional(),
  /** The session key that signed, when it was not the key in `from`. */
  key: f.did.optional(),
  to: f.address.optional(),
  space: f.spaceId.optional(),
  thread: f.messageId.optional(),
  parent: f.reference.optional(),
  at: f.unixMs,
  ttlMs: f.durationMs,
  budget: f.budget.optional(),
  trace: z
    .string()
    .regex(/^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/)
    .optional(),
  context: f.jsonObject.optional(),
  attachments: z.array(f.fileReference).max(64).optional(),
  ext: f.jsonObject.optional(),
};

type Types = typeof messageTypes;
type Bodies<Kind> = {
  readonly [Type in keyof Types as Types[Type]['kind'] extends Kind ? Type : never]: Types[Type]['fields'];
};
export type EnvelopeType = keyof Bodies<'envelope'>;
export type EdgeType = keyof Bodies<'edge'>;

function bodiesOf<Kind extends 'envelope' | 'edge'>(kind: Kind): Bodies<Kind> {
  const ofKind = Object.entries(messageTypes).filter(([, definition]) => definition.kind === kind);
  return Object.fromEntries(ofKind.map(([type, { fields }]) => [type, fields])) as Bodies<Kind>;
}

const envelopeBodies = bodiesOf('envelope');
const edgeBodies = bodiesOf('edge');

const signature = z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'is not valid base64url of 64 bytes');

function envelopeSchema<Type extends EnvelopeType>(type: Type) {
  return z.strictObject({ ...envelopeHead, type: z.literal(type), ...envelopeBodies[type], sig: signature });
}

/**
 * The schema for message types that only newer nodes know. The node reads these fields from any message, so a new type
 * must not use their names with a different shape.
 */
export const laterEnvelopeSchema = z.strictObject({
  ...envelopeHead,
  type: f.name,
  query: f.text.optional(),
  content: f.content.optional(),
  references: f.references.optional(),
  confidence: f.share.optional(),
  task: f.messageId.optional(),
  fencing: f.count.optional(),
  sig: signature,
});

/**
 * Builds the schema of a draft, which is what an agent sends. The node fills in `amp`, `id`, `mesh`, `at`, `ttlMs`,
 * `from` and `sig`. A `from` that is not a DID is used as the display name.
 */
function draftSchema<Type extends EnvelopeType>(type: Type) {
  return z.strictObject({
    ...envelopeHead,
    amp: envelopeHead.amp.optional(),
    id: f.messageId.optional(),
    mesh: f.name.optional(),
    from: z.string().min(1).max(128).optional(),
    at: f.unixMs.optional(),
    ttlMs: f.durationMs.optional(),
    type: z.literal(type),
    ...envelopeBodies[type],
    sig: signature.optional(),
  });
}

function edgeSchema<Type extends EdgeType>(type: Type) {
  return z.strictObject({ amp: z.literal('1').optional(), type: z.literal(type), ...edgeBodies[type] });
}

type EnvelopeSchemas = { readonly [Type in EnvelopeType]: ReturnType<typeof envelopeSchema<Type>> };
type DraftSchemas = { readonly [Type in EnvelopeType]: ReturnType<typeof draftSchema<Type>> };
type EdgeSchemas = { readonly [Type in EdgeType]: ReturnType<typeof edgeSchema<Type>> };

function mapTypes<Key extends string, Value>(
  keys: readonly Key[],
  make: (key: Key) => Value,
): Record<Key, Value> {
  return Object.fromEntries(keys.map((key) => [key, make(key)])) as Record<Key, Value>;
}

export const envelopeTypes = Object.keys(envelopeBodies) as EnvelopeType[];
export const edgeTypes = Object.keys(edgeBodies) as EdgeType[];

export const envelopeSchemas = mapTypes(envelopeTypes, envelopeSchema) as EnvelopeSchemas;
export const draftSchemas = mapTypes(envelopeTypes, draftSchema) as DraftSchemas;
export const edgeSchemas = mapTypes(edgeTypes, edgeSchema) as EdgeSchemas;

/** A signed message of one type. */
export type EnvelopeOf<Type extends EnvelopeType> = z.infer<EnvelopeSchemas[Type]>;
/** A signed message of any type. */
export type Envelope = { [Type in EnvelopeType]: EnvelopeOf<Type> }[EnvelopeType];
export type DraftOf<Type extends EnvelopeType> = z.infer<DraftSchemas[Type]>;
/** An unsigned message of any type, as an agent sends it. */
export type Draft = { [Type in EnvelopeType]: DraftOf<Type> }[EnvelopeType];
export type EdgeMessageOf<Type extends EdgeType> = z.infer<EdgeSchemas[Type]>;
export type EdgeMessage = { [Type in EdgeType]: EdgeMessageOf<Type> }[EdgeType];
export type FileReference = z.infer<typeof f.fileReference>;
export type Requirement = z.infer<typeof f.requirement>;
export type Budget = z.infer<typeof f.budget>;

export function isEnvelopeType(type: string): type is EnvelopeType {
  return Object.hasOwn(envelopeBodies, type);
}

export function isEdgeType(type: string): type is EdgeType {
  return Object.hasOwn(edgeBodies, type);
}
