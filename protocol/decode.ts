/** From untrusted text or objects to typed messages: total functions that answer with a value or a refusal. */
import * as z from 'zod';
import type { Did } from './brand.ts';
import { utf8 } from './bytes.ts';
import { type SignatureDomain, signingBytes } from './canonical.ts';
import { accept, type Checked, refuse } from './errors.ts';
import { type JsonObject, readJsonObject } from './json.ts';
import { limits } from './limits.ts';
import {
  type Draft,
  draftSchemas,
  type EdgeMessage,
  type Envelope,
  edgeSchemas,
  envelopeSchemas,
  isEdgeType,
  isEnvelopeType,
  laterEnvelopeSchema,
} from './messages.ts';
import type { SignatureClaim } from './signing.ts';

export const protocolVersion = '1';
export const envelopeDomain: SignatureDomain = 'amp/1/envelope';

/** What an agent's socket carried: a draft to sign and send on, or a message for the node itself. */
export type AgentMessage =
  | { readonly kind: 'draft'; readonly draft: Draft }
  | { readonly kind: 'edge'; readonly message: EdgeMessage };

/** Read one text message of an agent. */
export function readAgentMessage(text: string): Checked<AgentMessage> {
  const json = readJsonObject(text);
  return json.ok ? readAgentObject(json.value) : json;
}

export function readAgentObject(object: JsonObject): Checked<AgentMessage> {
  const head = checkHead(object);
  if (!head.ok) return head;
  const type = head.value;
  if (isEnvelopeType(type)) {
    const draft = matchSchema(draftSchemas[type] as z.ZodType<Draft>, object);
    return draft.ok ? checkSizes(draft.value, { kind: 'draft', draft: draft.value }) : draft;
  }
  if (!isEdgeType(type))
    return refuse('AMP-1006', `There is no message type "${type.slice(0, 64)}".`, 'type');
  const message = matchSchema(edgeSchemas[type] as z.ZodType<EdgeMessage>, object);
  return message.ok ? accept({ kind: 'edge', message: message.value }) : message;
}

/**
 * Check an object that claims to be a signed envelope. Signature, mesh and time are the runtime's to check. A newer
 * node may say more than is known here: fields and types that are unknown stay in the envelope, whole.
 */
export function readEnvelope(object: JsonObject): Checked<Envelope> {
  const head = checkHead(object);
  if (!head.ok) return head;
  const schema = isEnvelopeType(head.value) ? envelopeSchemas[head.value] : laterEnvelopeSchema;
  const envelope = matchReceived(schema as z.ZodType<Envelope>, object);
  return envelope.ok ? checkSizes(envelope.value, envelope.value) : envelope;
}

function checkHead(object: JsonObject): Checked<string> {
  if (object.amp !== undefined && object.amp !== protocolVersion) {
    return refuse(
      'AMP-1007',
      `This node speaks AMP version ${protocolVersion}, not ${String(object.amp).slice(0, 16)}.`,
      'amp',
    );
  }
  if (typeof object.type !== 'string') return refuse('AMP-1005', 'The field must be a text.', 'type');
  return accept(object.type);
}

function checkSizes<T>(message: Draft | Envelope, value: T): Checked<T> {
  if (isLarger(message.ext, limits.extBytesMax)) {
    return refuse('AMP-1002', `\`ext\` is larger than ${limits.extBytesMax} bytes.`, 'ext');
  }
  if (isLarger(message.context, limits.contextBytesMax)) {
    return refuse('AMP-1002', `\`context\` is larger than ${limits.contextBytesMax} bytes.`, 'context');
  }
  return accept(value);
}

function isLarger(part: object | undefined, bytesMax: number): boolean {
  const text = part === undefined ? '' : JSON.stringify(part);
  return text.length * 3 > bytesMax && utf8(text).length > bytesMax;
}

/** For each schema, how often it was used, or its compiled form. */
const compiled = new WeakMap<z.ZodType, z.ZodType | number>();
/** Compiling costs about as much as this many checks. */
const usesBeforeCompiling = 16;

/** A schema that is used often is compiled; what the compiled form refuses, the schema itself explains. */
export function hastened<T>(schema: z.ZodType<T>): z.ZodType<T> {
  const known = compiled.get(schema) ?? 0;
  if (typeof known !== 'number') return known as z.ZodType<T>;
  compiled.set(schema, known < usesBeforeCompiling ? known + 1 : z.compile(schema));
  return schema;
}

/** Apply a schema to what was typed here: unknown keys are refused. The refusal names the first wrong path. */
export function matchSchema<T>(schema: z.ZodType<T>, value: unknown): Checked<T> {
  const result = hastened(schema).safeParse(value);
  return result.success ? accept(result.data) : refuseFor(result.error.issues);
}

/**
 * Apply a schema to what another node or an older file says. Keys that are unknown here, nested ones too, are no fault:
 * they stay where they are, so that signatures hold and the whole can be passed on.
 */
export function matchReceived<T>(schema: z.ZodType<T>, value: unknown): Checked<T> {
  const result = hastened(schema).safeParse(value);
  if (result.success) return accept(result.data);
  const wrong = result.error.issues.filter((issue) => !isOnlyUnknown(issue));
  return isKnownPart<T>(wrong, value) ? accept(value) : refuseFor(wrong);
}

/** The schema found nothing but unknown keys, so that what it knows of the value has its form. */
function isKnownPart<T>(wrong: readonly Issue[], _value: unknown): _value is T {
  return wrong.length === 0;
}

function isOnlyUnknown(issue: Issue): boolean {
  if (issue.code === 'unrecognized_keys') return true;
  return (
    issue.code === 'invalid_union' &&
    issue.errors.some((branch) => branch.length > 0 && branch.every(isOnlyUnknown))
  );
}

function refuseFor(issues: readonly Issue[]): Checked<never> {
  const issue = deepestIssue(issues);
  const path = issue.path.map(String).join('.');
  if (issue.code === 'unrecognized_keys') {
    const key = issue.keys[0] ?? '';
    return refuse(
      'AMP-1009',
      `The key "${key.slice(0, 64)}" is unknown.`,
      path === '' ? key : `${path}.${key}`,
    );
  }
  return refuse('AMP-1005', `${issue.message}.`, path);
}

type Issue = z.core.$ZodIssue;

/** Of a union's branches, the issue that got furthest says most. */
function deepestIssue(issues: readonly Issue[]): Issue {
  const first = issues[0]!;
  if (first.code !== 'invalid_union') return first;
  const inner = first.errors
    .filter((branch) => branch.length > 0)
    .map((branch) => deepestIssue(branch))
    .sort((a, b) => b.path.length - a.path.length)[0];
  if (inner === undefined || inner.path.length === 0) return first;
  return { ...inner, path: [...first.path, ...inner.path] };
}

/** All signatures that an envelope carries, nested ones too. The key in `key` needs an attachment beside it. */
export function listSignatures(envelope: Envelope): readonly SignatureClaim[] {
  return [
    {
      signer: (envelope.key ?? envelope.from) as Did,
      bytes: signingBytes(envelopeDomain, envelope),
      sig: envelope.sig,
    },
  ];
}
