/** The tables of the section "Jobs" in `docs/reference/protocol.md`, from the schemas and from the conformance kit's rules. */
import * as z from 'zod';
import { evidenceSchema, ownBidSchema } from '../../protocol/job/brief.ts';
import { jobMessageSchema, offerMarksSchema, spendingSchema } from '../../protocol/job/messages.ts';
import { credentialSchema } from '../../protocol/privacy/identity.ts';
import { rules } from '../../testing/conformance/rules.ts';

type Schema = z.core.JSONSchema.JSONSchema;

const propertiesOf = (schema: Schema) => Object.entries(schema.properties ?? {}) as [string, Schema][];
const fieldsOf = (schema: z.ZodType) => propertiesOf(z.toJSONSchema(schema, { unrepresentable: 'any' }));

/** The page defines these shapes once. A shape comes before the shapes that it contains. */
const sharedShapes = Object.entries({
  Bid: ownBidSchema,
  Credential: credentialSchema,
  Evidence: evidenceSchema,
  Usage: spendingSchema,
}).map(([name, schema]) => {
  const shape = renderShape(z.toJSONSchema(schema, { unrepresentable: 'any' }));
  return { name, shape };
});

export function renderJobTables(): readonly (readonly [string, string])[] {
  const kinds = fieldsOf(jobMessageSchema);
  const team = propertiesOf(kinds.find(([name]) => name === 'team')![1]);
  const describe = ([name, schema]: [string, Schema]) => [
    `\`${name}\``,
    name === 'team' ? 'see below' : renderValue(schema),
    schema.description ?? '',
  ];
  return [
    [
      'rules',
      renderTable(
        ['Rule', 'For', 'Duty'],
        Object.entries(rules).map(([id, { of, text }]) => [id, of, text]),
      ),
    ],
    [
      'offer-fields',
      renderTable(['Field of `ext`', 'Value', 'Meaning'], fieldsOf(offerMarksSchema).map(describe)),
    ],
    [
      'shared-shapes',
      renderTable(
        ['Type', 'Value'],
        sharedShapes.map(({ name, shape }) => [`\`${name}\``, `\`${shape}\``]),
      ),
    ],
    ['job-messages', renderTable(['Kind', 'Value', 'Meaning'], kinds.map(describe))],
    [
      'team-fields',
      renderTable(
        ['Field of `team`', 'Value'],
        team.map(([name, setting]) => [`\`${name}\``, renderValue(setting)]),
      ),
    ],
  ];
}

/** A table's cell, with the names of the shared shapes in place of their fields. */
function renderValue(schema: Schema): string {
  let text = renderShape(schema);
  for (const { name, shape } of sharedShapes) {
    const extended = `${shape.slice(0, -1)}, `;
    text = text.replaceAll(shape, name).replaceAll(extended, `{...${name}, `);
  }
  return `\`${text}\``;
}

/** A schema in TypeScript's notation. The type `string` is left out, because it is the most frequent. */
function renderShape(schema: Schema): string {
  const choices = schema.enum ?? (schema.const === undefined ? undefined : [schema.const]);
  if (choices !== undefined) return choices.map((choice) => JSON.stringify(choice)).join(' | ');
  if (schema.anyOf !== undefined) return schema.anyOf.map(renderShape).join(' | ');
  if (schema.type === 'array') return `${renderShape(schema.items as Schema)}[]`;
  if (schema.properties === undefined) return String(schema.type ?? 'any');
  const fields = propertiesOf(schema).map(([name, field]) => {
    const shape = renderShape(field);
    const optionalMark = schema.required?.includes(name) ? '' : '?';
    const typeSuffix = shape === 'string' ? '' : `: ${shape}`;
    return `${name}${optionalMark}${typeSuffix}`;
  });
  return `{${fields.join(', ')}}`;
}

function renderTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |\n`;
  return `${line(head)}|${'---|'.repeat(head.length)}\n${rows.map(line).join('')}`;
}
