/** Generates frames for an agent's socket: the example of a message type, with an odd text in one of its places. */
import * as z from 'zod';
import { messageTypes } from '../../../protocol/message-types/index.ts';
import { draftSchemas, edgeSchemas, isEnvelopeType } from '../../../protocol/messages.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { drawLength, type TextKind, textKinds } from './texts.ts';

export type Frame = Record<string, unknown> & { readonly type: string };

/** A text, or with `isKey` a key of the object at that path. */
interface Place {
  readonly type: string;
  readonly path: readonly (string | number)[];
  readonly isKey?: boolean;
  readonly lengthMax?: number | undefined;
}

type Schema = z.core.JSONSchema.JSONSchema;

/** Only nodes send these, or they belong to the handshake or to an operator. */
const skippedTypes = [
  'join',
  'welcome',
  'sign_request',
  'signature',
  'share_models',
  'found',
  'sensed',
  'event',
  'error',
];
/** Fields that the node fills in. */
const skippedFields = ['mesh', 'type', 'amp'];
/** All messages between agents have these fields, so one type for each way of sending them is enough. */
const headFields = ['from', 'name', 'to', 'parent', 'budget', 'context', 'attachments', 'ext'];
const typesWithHead = ['broadcast', 'award', 'revise'];

function isSkipped(type: string, field: string): boolean {
  const isRepeated = isEnvelopeType(type) && headFields.includes(field) && !typesWithHead.includes(type);
  return isRepeated || skippedFields.includes(field);
}

/** The places that the schema has, also in optional fields. */
function listDeclared(type: string, path: Place['path'], schema: Schema): Place[] {
  if (schema.anyOf !== undefined) {
    return schema.anyOf.flatMap((jsonSchema) => listDeclared(type, path, jsonSchema));
  }
  if (schema.type === 'string') {
    return schema.pattern || schema.enum || schema.const ? [] : [{ type, path, lengthMax: schema.maxLength }];
  }
  if (schema.type === 'array') return listDeclared(type, [...path, 0], Object(schema.items));
  if (schema.type !== 'object') return [];
  if (schema.properties === undefined) {
    return [
      { type, path, isKey: true, lengthMax: 256 },
      { type, path: [...path, 'own'] },
    ];
  }
  return Object.entries(schema.properties).flatMap(([key, property]) =>
    path.length === 0 && isSkipped(type, key) ? [] : listDeclared(type, [...path, key], Object(property)),
  );
}

/** The texts of an example inside objects whose form only their handler knows. */
function listShown(type: string, path: Place['path'], value: unknown): Place[] {
  if (typeof value === 'string') return path.length > 1 ? [{ type, path }] : [];
  return Object.entries(Object(value)).flatMap(([key, field]) =>
    listShown(type, [...path, Array.isArray(value) ? Number(key) : key], field),
  );
}

const placesByType = Object.entries({ ...draftSchemas, ...edgeSchemas })
  .filter(([type]) => !skippedTypes.includes(type))
  .map(([type, schema]) => [
    ...listDeclared(type, [], z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' })),
    ...listShown(type, [], messageTypes[type as keyof typeof messageTypes].example),
  ])
  .filter(({ length }) => length > 0);

export const framePlaces: readonly Place[] = placesByType.flat();

function put(whole: unknown, [key, ...rest]: Place['path'], value: unknown): unknown {
  if (key === undefined) return value;
  const own = Object(typeof whole === 'object' ? whole : undefined);
  if (typeof key === 'number') {
    return Object.assign(Array.isArray(whole) ? [...whole] : [], { [key]: put(own[key], rest, value) });
  }
  return { ...own, [key]: put(own[key], rest, value) };
}

/** Consecutive seeds go through all places. Returns the frame, and a description of it. */
export function drawFrame(seed: number): { readonly frame: Frame; readonly about: string } {
  const random = RandomStream.fromSeed(seed);
  // A prime stride spreads a few seeds over all message types.
  const { type, path, isKey, lengthMax } = framePlaces[(seed * 7_919) % framePlaces.length]!;
  const kinds = Object.keys(textKinds) as TextKind[];
  const kind = kinds[random.below(kinds.length)]!;
  const text = textKinds[kind](drawLength(random, lengthMax));

  const example = { type, ...messageTypes[type as keyof typeof messageTypes].example };
  const frame = put(example, isKey ? [...path, text] : path, isKey ? 1 : text) as Frame;
  return {
    frame,
    about: `seed ${seed}: ${type} ${path.join('.')}${isKey ? ' (key)' : ''}, ${kind}, ${text.length}`,
  };
}
