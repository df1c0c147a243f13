/** Found tools as text: for an LLM, and as a command for a person. */
import * as z from 'zod';
import { oneLine } from '../../protocol/models/fence.ts';
import type { FoundTool, SharedTool } from './find-tools.ts';

const fieldsForm = z.object({
  properties: z.record(z.string(), z.unknown()).default({}),
  required: z.array(z.string()).default([]),
});
const typeForm = z.object({ type: z.union([z.string(), z.array(z.string())]).optional() });
const fieldForm = typeForm.extend({ anyOf: z.array(typeForm).optional() });
const placeholders = new Map([
  ['string', '"…"'],
  ['array', '[…]'],
  ['object', '{…}'],
]);
const otherServersMax = 8;

const readFields = (schema: unknown) => fieldsForm.safeParse(schema).data ?? { properties: {}, required: [] };
const listOutputs = ({ outputSchema }: SharedTool) =>
  Object.keys(readFields(outputSchema).properties).join(', ');

/** A schema without what only costs tokens. The pattern beside a format such as `date` has hundreds of characters. */
export function trimSchema(schema: SharedTool['inputSchema']): SharedTool['inputSchema'] {
  const text = JSON.stringify({ ...schema, $schema: undefined }, (_, value) =>
    typeof value?.format === 'string' && typeof value.pattern === 'string'
      ? { ...value, pattern: undefined }
      : value,
  );
  return JSON.parse(text);
}

/** Search results for an LLM, with all that it needs for a call. */
export function describeFoundTools(tools: readonly FoundTool[]): string {
  const described = tools.map((tool) => {
    const { id, description, inputSchema, isReadOnly, needsApproval, alsoAt } = tool;
    const readOnlyMark = isReadOnly ? ' (read-only)' : '';
    const approvalMark = needsApproval ? ' (waits for a person’s approval)' : '';
    const marks = `${readOnlyMark}${approvalMark}`;
    const outputs = listOutputs(tool);
    return [
      `${id}${marks}: ${oneLine(description, 2_000)}`,
      `arguments: ${JSON.stringify(trimSchema(inputSchema))}`,
      ...(outputs === '' ? [] : [`returns: ${oneLine(outputs, 400)}`]),
      ...(alsoAt.length === 0 ? [] : [`also on the servers: ${alsoAt.slice(0, otherServersMax).join(', ')}`]),
    ].join('\n');
  });
  return described.join('\n\n') || 'No tool that is shared with you fits.';
}

/** One line, by which an LLM can choose the tool and see what the tool needs from other tools. */
export function summariseTool(tool: SharedTool): string {
  const inputs = oneLine(readFields(tool.inputSchema).required.join(', '), 100);
  const outputs = oneLine(listOutputs(tool), 80);
  return `${tool.id}(${inputs})${outputs && ` -> ${outputs}`}: ${oneLine(tool.description, 140)}`;
}

/** The command that calls the tool, with a placeholder for each required argument. */
export function describeToolCommand({
  id,
  inputSchema,
}: {
  readonly id: string;
  readonly inputSchema: unknown;
}): string {
  const quote = (word: string) => (/^[\w/.~-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);
  const { properties, required } = readFields(inputSchema);
  const fields = required.map((name) => `${JSON.stringify(name)}:${toPlaceholder(properties[name])}`);
  return `ampmesh call ${quote(id)} ${quote(`{${fields.join(',')}}`)}`;
}

/** A placeholder has the quotes or brackets of the field's type, so that the user replaces only the dots. */
function toPlaceholder(schema: unknown): string {
  const { type, anyOf = [] } = fieldForm.safeParse(schema).data ?? {};
  const first = [type, ...anyOf.map((option) => option.type)]
    .flat()
    .find((name) => name !== undefined && name !== 'null');
  return placeholders.get(first ?? 'string') ?? '…';
}
