/** The JSON Schemas of `amp.v1.thin`, from the tables in `client/thin/`. */
import * as z from 'zod';
import { frameSchemas, handlers, methods } from '../../client/thin/index.ts';

export type JsonSchema = z.core.JSONSchema.JSONSchema;

/** A frame leaves out a value that is `undefined`. */
export function toJsonSchema(schema: z.ZodType): JsonSchema {
  if (schema instanceof z.ZodUndefined) return { type: 'null' };
  const { $schema: _, ...rest } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
  return rest;
}

export const toValueSchema = (shape: z.ZodRawShape | undefined) =>
  shape ? z.strictObject(shape) : z.looseObject({});

/** Makes `graph.get` and `call_reply` the names of types: `GraphGet` and `CallReply`. */
const toTypeName = (name: string) => name.replaceAll(/(?:^|[._])(\w)/g, (_, letter) => letter.toUpperCase());

export function describeThinProtocol(): object {
  const definitions: Record<string, JsonSchema> = {};

  function add(name: string, schema: z.ZodType, description?: string): void {
    // A reference starts at the root of the file.
    const text = JSON.stringify(toJsonSchema(schema)).replaceAll(
      '"$ref":"#',
      () => `"$ref":"#/$defs/${name}`,
    );
    definitions[name] = { ...(description && { description }), ...JSON.parse(text) };
  }

  for (const [type, schema] of Object.entries(frameSchemas.fromAgent)) {
    add(`Agent${toTypeName(type)}`, schema);
  }
  for (const [type, schema] of Object.entries(frameSchemas.fromNode)) add(`Node${toTypeName(type)}`, schema);

  for (const [name, { summary, value, result }] of Object.entries(methods)) {
    add(`${toTypeName(name)}Value`, toValueSchema(value), summary);
    add(`${toTypeName(name)}Result`, result);
  }

  for (const [name, handler] of Object.entries(handlers)) {
    const fields = 'fields' in handler && handler.fields;
    const value = !(handler.value instanceof z.ZodUndefined) && { value: handler.value };
    const call = frameSchemas.fromNode.call.extend({ method: z.literal(name), ...fields, ...value });
    add(`${toTypeName(name)}Call`, call, handler.summary);
    add(`${toTypeName(name)}Result`, handler.result);
  }

  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'The frames, methods and handlers of the subprotocol amp.v1.thin',
    $defs: definitions,
  };
}
