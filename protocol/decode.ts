/** Decodes untrusted text and objects into typed messages. The functions return a value or an error and never throw. */

import * as z from 'zod';
import type { Did } from './brand.ts';
import { utf8 } from './bytes.ts';
import { isCallType } from './calls/index.ts';
import { accept, type Checked, isCodeNamed, type Refusal, refuse } from './errors.ts';
import { fieldsOf } from './fields-of.ts';
import { checkJson, describeLength, type JsonObject, parseJsonObject } from './json.ts';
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
import { type SignatureDomain, signingBytes } from './signing/canonical.ts';
import type { SignatureClaim } from './signing/signing.ts';
import { cutText } from './text/cut-text.ts';

export const protocolVersion = '1';
export const envelopeDomain: SignatureDomain = 'amp/1/envelope';

/** A message from an agent's socket: a draft to sign and forward, or a request to the node itself (an edge message). */
export type AgentMessage =
  | { readonly kind: 'draft'; readonly draft: Draft }
  | { readonly kind: 'edge'; readonly message: EdgeMessage };

/** Parses and validates one text message from an agent. */
export function readAgentMessage(text: string): Checked<AgentMessage> {
  const parsed = parseJsonObject(text);
  // A node forwards a call's text and never reads its value, so the value may have any keys and depth.
  const json = parsed.ok && !isCallType(parsed.value.type) ? checkJson(parsed.value) : parsed;
  if (json.ok) return readAgentObject(json.value);
  return parsed.ok && isCodeNamed(json.refusal.code, 'too-large')
    ? withOwnLimit(parsed.value, json.refusal)
    : json;
}

/** A text is too long for any field. The limit of its own field is the one that the sender needs to know. */
function withOwnLimit(object: JsonObject, refusal: Refusal): Checked<never> {
  const { code, path } = refusal;
  const read = readAgentObject(object);
  const isSameField = !read.ok && read.refusal.path === path.replaceAll(/\[(\d+)\]/g, '.$1');
  return refuse(code, isSameField ? read.refusal.message : refusal.message, path);
}

export function readAgentObject(object: JsonObject): Checked<AgentMessage> {
  const head = checkHead(object);
  if (!head.ok) return head;
  const type = head.value;
  if (isEnvelopeType(type)) {
    const draft = matchSchema(draftSchemas[type] as z.ZodType<Draft>, object);
    return draft.ok ? checkSizes(draft.value, { kind: 'draft', draft: draft.value }) : draft;
  }
  if (!isEdgeType(type)) {
    return refuse('AMP-1006', `There is no message type "${cutText(type, 64)}".`, 'type');
  }
  const message = matchSchema(edgeSchemas[type] as z.ZodType<EdgeMessage>, object);
  return message.ok ? accept({ kind: 'edge', message: message.value }) : message;
}

/**
 * Validates the schema of a signed envelope. The runtime checks signature, mesh and time. Unknown fields and types from
 * newer nodes are preserved.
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
      `This node speaks AMP version ${protocolVersion}, not ${cutText(String(object.amp), 16)}.`,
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

/** For each schema, its use count or its compiled form. */
const compiled = new WeakMap<z.ZodType, z.ZodType | number>();
/** Compiling costs about as much as this many checks. */
const usesBeforeCompiling = 16;

/** Returns a schema's compiled form once it has been used often enough. Error details still come from the original. */
export function compileIfHot<T>(schema: z.ZodType<T>): z.ZodType<T> {
  const known = compiled.get(schema) ?? 0;
  if (typeof known !== 'number') return known as z.ZodType<T>;
  compiled.set(schema, known < usesBeforeCompiling ? known + 1 : z.compile(schema));
  return schema;
}

/** Validates local input strictly, rejecting unknown keys. The error names the first invalid path. */
export function matchSchema<T>(schema: z.ZodType<T>, value: unknown): Checked<T> {
  const result = compileIfHot(schema).safeParse(value);
  return result.success ? accept(result.data) : refuseFor(result.error.issues, value);
}

/**
 * Validates data from another node or an older file. Unknown keys at any depth are allowed and preserved, so that
 * signatures stay valid and the value can be forwarded.
 */
export function matchReceived<T>(schema: z.ZodType<T>, value: unknown): Checked<T> {
  const result = compileIfHot(schema).safeParse(value);
  if (result.success) return accept(result.data);
  const wrong = result.error.issues.filter((issue) => !isOnlyUnknown(issue));
  return isKnownPart<T>(wrong, value) ? accept(value) : refuseFor(wrong, value);
}

/** Type guard: if the only issues were unknown keys, the value matches the schema. */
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

function refuseFor(issues: readonly Issue[], value: unknown): Checked<never> {
  const issue = deepestIssue(issues);
  const path = issue.path.map(String).join('.');
  if (issue.code === 'unrecognized_keys') {
    const key = issue.keys[0] ?? '';
    return refuse(
      'AMP-1009',
      `The key "${cutText(key, 64)}" is unknown.`,
      path === '' ? key : `${path}.${key}`,
    );
  }
  return refuse('AMP-1005', describeSize(issue, issues, value) ?? `${issue.message}.`, path);
}

/** Describes a text or a list that is too long. Of several limits on one field, the lowest counts. */
function describeSize(issue: Issue, all: readonly Issue[], whole: unknown): string | undefined {
  if (issue.code !== 'too_big') return undefined;
  const isAlike = (other: Issue): other is typeof issue =>
    other.code === 'too_big' && `${other.path}` === `${issue.path}`;
  const limit = Math.min(...[issue, ...all.filter(isAlike)].map(({ maximum }) => Number(maximum)));

  const value = issue.path.reduce((part, key) => fieldsOf(part)[key], whole);
  if (typeof value === 'string') return describeLength(value, limit);
  return Array.isArray(value) ? `The list has ${value.length} items; the limit is ${limit}.` : undefined;
}

type Issue = z.core.$ZodIssue;

/** Returns the issue from the union branch that matched deepest, which is the most informative. */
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

/** Lists the signatures to verify for an envelope. A session key in `key` also needs an attachment record. */
export function listSignatures(envelope: Envelope): readonly SignatureClaim[] {
  return [
    {
      signer: (envelope.key ?? envelope.from) as Did,
      bytes: signingBytes(envelopeDomain, envelope),
      sig: envelope.sig,
    },
  ];
}
