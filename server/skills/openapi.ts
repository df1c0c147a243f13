/** Describes skills in OpenAPI 3.1. */
import type { SkillContract } from '../../client/define/index.ts';
import { release } from '../../protocol/connections/releases.ts';

const text = { type: 'string' } as const;
const whole = { type: 'integer', minimum: 0 } as const;

const refer = (name: string) => ({ $ref: `#/components/schemas/${name}` });
const asJson = (schema: object) => ({ 'application/json': { schema } });
const objectOf = (properties: object, required = Object.keys(properties)) => ({
  type: 'object',
  properties,
  required,
});
const parameter = (place: string, name: string, schema: object, description: string) => ({
  in: place,
  name,
  schema,
  description,
});

const failure = { description: 'The call failed.', content: asJson(refer('Failure')) };
const environment = parameter('query', 'environment', text, 'The environment of the skill.');
const commonParameters = [
  parameter('query', 'timeoutMs', whole, 'The deadline.'),
  parameter('query', 'chooser', { enum: ['llm'] }, 'An LLM chose the call, so it may need approval.'),
  parameter('query', 'user', text, 'The end user, for skills with `usersFrom`.'),
  parameter(
    'query',
    'showTexts',
    { type: 'boolean' },
    'OpenTelemetry spans may hold inputs, prompts and outputs.',
  ),
  environment,
];
const keyedParameters = [
  { ...parameter('query', 'key', text, 'Selects the state.'), required: true },
  parameter('query', 'delayMs', whole, 'The call begins after this time.'),
  parameter('header', 'Idempotency-Key', text, 'A repetition gets the outcome of the first call.'),
  parameter('header', 'Prefer', { enum: ['respond-async'] }, 'Replies as soon as the call is stored.'),
];

export function describeSkills(
  mesh: string,
  contracts: readonly SkillContract[],
  isComplete: boolean,
): object {
  const skills = [...new Map(contracts.map((contract) => [contract.name, contract])).values()].sort((a, b) =>
    a.name.localeCompare(b.name),
  );
  const schemas = skills.flatMap(({ name, schemas: { input, output } }) => [
    toComponent(`${name}.input`, input),
    toComponent(`${name}.output`, output),
  ]);
  const Failure = objectOf({ code: text, error: text, outcome: text, name: text, data: {}, traceId: text }, [
    'error',
  ]);
  const description = isComplete
    ? undefined
    : 'Some skills may be missing. GET /skills/NAME describes any one.';

  return {
    openapi: '3.1.0',
    info: { title: `Skills of ${mesh}`, version: release, description },
    security: [{ token: [] }],
    paths: Object.assign({}, ...skills.map(describePaths)),
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      schemas: { ...Object.fromEntries(schemas), Failure },
    },
  };
}

/** A schema's references begin at its own root, which moves into the document. */
function toComponent(name: string, schema: object = text): [string, unknown] {
  const move = (key: string, value: unknown) =>
    key === '$ref' && typeof value === 'string' ? value.replace(/^#/, refer(name).$ref) : value;
  return [name, JSON.parse(JSON.stringify(schema, move))];
}

function describePaths({ name, description, stream, state }: SkillContract): object {
  const output = refer(`${name}.output`);
  const result = {
    description: 'The result, or the events start, item, restart, waiting, and then done or failed.',
    content: {
      ...asJson(objectOf(stream ? { items: { type: 'array', items: output } } : { output })),
      'text/event-stream': { schema: text },
    },
  };
  const stored = { description: 'The call is stored.', content: asJson(objectOf({ id: text })) };
  const post = {
    operationId: name,
    summary: description,
    parameters: [
      ...(state ? keyedParameters : [parameter('query', 'to', text, 'One agent.')]),
      ...commonParameters,
    ],
    requestBody: { required: true, content: asJson(refer(`${name}.input`)) },
    responses: { 200: result, ...(state && { 202: stored }), default: failure },
  };
  if (state === undefined) return { [`/skills/${name}`]: { post } };

  return {
    [`/skills/${name}`]: { post },
    [`/skills/${name}/calls/{id}`]: {
      parameters: [{ ...parameter('path', 'id', text, 'The id of a call.'), required: true }, environment],
      get: { operationId: `${name}.follow`, responses: { 200: result, default: failure } },
      delete: {
        operationId: `${name}.cancel`,
        responses: { 204: { description: 'It is cancelled.' }, default: failure },
      },
    },
  };
}
