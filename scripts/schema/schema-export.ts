/** The published forms of the one schema source: JSON Schema 2020-12 and an AsyncAPI 3 document. */
import * as z from 'zod';
import { errorTable } from '../../protocol/errors.ts';
import { jobMessageSchema, offerMarksSchema } from '../../protocol/job/messages.ts';
import { exampleOf } from '../../protocol/message-types/index.ts';
import {
  draftSchemas,
  edgeSchemas,
  edgeTypes,
  envelopeSchemas,
  envelopeTypes,
} from '../../protocol/messages.ts';
import { attachmentSchema, membersSchema, receiptsSchema } from '../../protocol/records.ts';
import { innerForms } from './inner-forms.ts';
import { describeThinProtocol } from './thin-schema.ts';

type JsonSchema = Record<string, unknown>;

/** A newer node may add fields to these. */
const saidByNodes = [
  'welcome',
  'found',
  'sensed',
  'event',
  'error',
  'sign_request',
  'receipt',
  'pong',
  'sync',
];

/** Every file of `protocol/schema/`, by name, as text. */
export function renderSchemas(): ReadonlyMap<string, string> {
  const envelopes = Object.fromEntries(
    envelopeTypes.map((type) => [type, toOpenSchema(envelopeSchemas[type])]),
  );
  const drafts = Object.fromEntries(
    envelopeTypes.map((type) => [type, { ...toSchema(draftSchemas[type]), examples: [exampleOf(type)] }]),
  );
  const edge = Object.fromEntries(
    edgeTypes.map((type) => [
      type,
      {
        ...toSchema(
          z.strictObject({ ...edgeSchemas[type].shape, ...innerForms[type] }),
          saidByNodes.includes(type),
        ),
        examples: [exampleOf(type)],
      },
    ]),
  );
  const records = {
    attachment: toOpenSchema(attachmentSchema),
    members: toOpenSchema(membersSchema),
    receipts: toOpenSchema(receiptsSchema),
  };
  return new Map([
    [
      'drafts.json',
      render(bundle('What an agent writes to other agents; its node fills in the rest', drafts)),
    ],
    ['envelopes.json', render(bundle('Signed messages between agents', envelopes))],
    ['edge.json', render(bundle('Messages between an agent and its node', edge))],
    ['records.json', render(bundle('Records that carry evidence', records))],
    ['jobs.json', render(describeJobs())],
    ['thin.json', render(describeThinProtocol())],
    ['errors.json', render(errorTable)],
    ['asyncapi.json', render(describeSocket(envelopes, edge))],
  ]);
}

function toSchema(schema: z.ZodType, isOpen = false): JsonSchema {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, {
    unrepresentable: 'any',
    override({ jsonSchema }) {
      if (isOpen && jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties;
    },
  }) as JsonSchema;
  return rest;
}

/** The schema of data that readers get from other programs. It is open, because readers ignore unknown fields. */
function toOpenSchema(schema: z.ZodType): JsonSchema {
  return toSchema(schema, true);
}

function bundle(title: string, definitions: Record<string, JsonSchema>): JsonSchema {
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title,
    oneOf: Object.keys(definitions).map((name) => ({ $ref: `#/$defs/${name}` })),
    $defs: definitions,
  };
}

function describeJobs(): JsonSchema {
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'The content of a job message. `offerExt` is the `ext` of an offer for a job',
    $ref: '#/$defs/jobMessage',
    $defs: { jobMessage: toSchema(jobMessageSchema), offerExt: toOpenSchema(offerMarksSchema) },
  };
}

function describeSocket(envelopes: Record<string, JsonSchema>, edge: Record<string, JsonSchema>): JsonSchema {
  // Drafts that agents send lack `id`, `mesh`, `at` and `sig`. Delivered envelopes have them.
  const drafts = Object.fromEntries(
    envelopeTypes.map((type) => [`${type}_draft`, { $ref: `drafts.json#/$defs/${type}` }]),
  );
  const messages: Record<string, JsonSchema> = { ...envelopes, ...drafts, ...edge };
  const names = Object.keys(messages);
  const refer = (some: object) =>
    Object.keys({ ...some, ...edge }).map((name) => ({ $ref: `#/channels/mesh/messages/${name}` }));
  return {
    asyncapi: '3.0.0',
    info: { title: 'AMP, the Agent Mesh Protocol', version: '1.0.0', license: { name: 'Apache-2.0' } },
    defaultContentType: 'application/json',
    servers: {
      local: {
        host: '127.0.0.1:7700',
        protocol: 'ws',
        description: 'The nearest node; loopback unless told otherwise.',
      },
    },
    channels: {
      mesh: {
        address: '/amp/mesh',
        description:
          'One JSON object in each text message; subprotocol amp.v1.json; the first message is `join`.',
        bindings: { ws: { method: 'GET' } },
        messages: Object.fromEntries(names.map((name) => [name, { $ref: `#/components/messages/${name}` }])),
      },
    },
    operations: {
      say: { action: 'receive', channel: { $ref: '#/channels/mesh' }, messages: refer(drafts) },
      hear: { action: 'send', channel: { $ref: '#/channels/mesh' }, messages: refer(envelopes) },
    },
    components: {
      messages: Object.fromEntries(names.map((name) => [name, { name, payload: messages[name]! }])),
    },
  };
}

function render(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
