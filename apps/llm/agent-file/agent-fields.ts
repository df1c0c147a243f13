/** The fields of an agent's file. Each error completes the sentence that begins with the field's name. */

import * as z from 'zod';
import { readGpuMemory } from '../../../node/internal.ts';
import { parseDurationMs } from '../../../protocol/formatting/duration.ts';
import { suggest } from '../../../protocol/formatting/suggest.ts';
import { didPattern } from '../../../protocol/identity/did.ts';
import { callPriorities } from '../../../protocol/models/model-slots.ts';
import { meshModelPrefix } from '../../../protocol/models/shared-models.ts';
import { audienceListSchema } from '../../documents/host/audience-file.ts';
import { networkChoices } from '../../host/network-choices.ts';

export const secretForm = /^(env|file):(.+)$/;
export const agentNameForm = /^[\p{L}\p{N}][\p{L}\p{N} ._-]{0,55}$/u;

const text = (error: string, lengthMax = 1_000) =>
  z
    .string({ error })
    .trim()
    .min(1)
    .max(lengthMax, { error: `must be at most ${lengthMax} characters long` });
const whole = (min: number, max: number) =>
  z
    .int({ error: `must be a whole number from ${min} to ${max}` })
    .min(min)
    .max(max);
const amount = z.number({ error: 'must be an amount without a currency, such as 2.50' }).min(0).max(1e6);
const seconds = z.preprocess(
  (given) => (typeof given === 'string' ? (parseDurationMs(given, 's') ?? Number.NaN) / 1_000 : given),
  z.number({ error: 'must be a time up to one day, like 90s or 5m' }).positive().max(86_400),
);
const oneOf = <const Words extends readonly string[]>(words: Words) =>
  z.enum(words, { error: `must be one of ${words.join(', ')}` });
/** Accepts a list, or a single item in place of a list. */
const listOf = <Item extends z.ZodType>(item: Item) =>
  z.preprocess((given) => (Array.isArray(given) ? given : [given]), z.array(item).max(256));
const secretAdvice = 'must say where the key is, not the key itself: env:NAME_OF_A_VARIABLE or file:PATH';
const secret = z.string({ error: secretAdvice }).regex(secretForm);

function fields<Shape extends z.ZodRawShape>(shape: Shape, form: string) {
  const known = Object.keys(shape);
  return z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `is not a field at this level of an agent file.${suggest(issue.keys[0]!, known)}${suggestPlace(issue.keys[0]!)} The fields allowed here are ${known.join(', ')}`
        : form,
  });
}

/** Stands for `model: auto` until `resolveModel` has found a server. The top-level domain `invalid` never resolves. */
export const autoModel = { url: 'http://auto.invalid/v1', name: 'auto' } as const;

/** Stands for the `/v1` of the agent's node, in the choice of a shared model. */
export const meshUrl = 'http://mesh.invalid/v1';

export const providerUrls = {
  openai: 'https://api.openai.com/v1',
  anthropic: 'https://api.anthropic.com/v1',
  google: 'https://generativelanguage.googleapis.com/v1beta',
} as const;

const headers = z
  .record(z.string().regex(/^[\w!#$%&'*+.^`|~-]+$/), z.coerce.string(), {
    error: 'must map HTTP header names to values: { X-Team: billing, X-Key: env:MY_KEY }',
  })
  .optional();

const addressAdvice = 'must be the address of a model server, such as http://127.0.0.1:11434/v1';
const modelAdvice = 'must have url and name: { url: http://127.0.0.1:11434/v1, name: qwen3 }';
export const modelShape = {
  url: z
    .url({ protocol: /^https?$/, error: addressAdvice })
    .refine((url) => !/^\w+:\/\/[^/]*@|\?/.test(url), {
      error: 'must not contain a password or "?". Put the API key in `key`',
    })
    .optional(),
  name: text('must be the name of a model, such as qwen3', 200),
  provider: oneOf(['openai', 'anthropic', 'google']).optional(),
  api: oneOf(['chat', 'responses']).optional(),
  key: secret.optional(),
  window: whole(1_024, 10_000_000).optional(),
  hosted: z.boolean({ error: 'must be true or false' }).optional(),
  images: z.boolean({ error: 'must be true or false' }).optional(),
  tools: z.boolean({ error: 'must be true or false' }).optional(),
  silence: seconds.default(120),
  timeout: seconds.optional(),
  price: fields(
    { in: amount, out: amount },
    'must say what a million tokens cost: { in: 0.15, out: 0.60 }',
  ).optional(),
  upTo: whole(1, 10).optional(),
  temperature: z.number({ error: 'must be a number from 0 to 2' }).min(0).max(2).optional(),
  maxTokens: whole(1, 10_000_000).optional(),
  seed: z.int({ error: 'must be a whole number' }).optional(),
  headers,
  providerOptions: z
    .record(z.string(), z.json(), { error: 'must map options of the provider to values: { top_p: 0.9 }' })
    .optional(),
};

function withUrl<Said extends z.infer<z.ZodObject<typeof modelShape>>>(said: Said, context: z.RefinementCtx) {
  const url = said.url ?? (said.provider && providerUrls[said.provider]);
  if (url === undefined && said.name.startsWith(meshModelPrefix)) {
    return { ...said, url: meshUrl, name: said.name.slice(meshModelPrefix.length) };
  }
  if (url === undefined) context.addIssue({ code: 'custom', path: ['url'], message: addressAdvice });
  return { ...said, url: url?.replace(/\/+$/, '') ?? '' };
}

/** `mesh/NAME` is short for `{ name: mesh/NAME }`. */
const fromMeshName = (given: unknown) =>
  typeof given === 'string' && given.startsWith(meshModelPrefix) ? { name: given } : given;
const oneModel = z.preprocess(fromMeshName, fields(modelShape, modelAdvice).transform(withUrl));

export const meshModelChoice = (name: string): ModelChoice => oneModel.parse(`${meshModelPrefix}${name}`);

const fallback = listOf(z.union([oneModel, modelShape.name])).optional();

const toolNames = listOf(text('must be the name of a tool'));
export const toolShape = {
  mcp: z
    .union([
      text('must be the command that starts an MCP server, or its address', 10_000),
      z.array(z.coerce.string()).min(1),
    ])
    .optional(),
  agent: text('must be the name or the DID of an agent that shares its tools').optional(),
  key: secret.optional(),
  env: z
    .record(z.string(), z.coerce.string(), { error: 'must name variables: { TOKEN: env:MY_TOKEN }' })
    .optional(),
  headers,
  only: toolNames.optional(),
  may: oneOf(['read', 'write']).default('write'),
  reads: toolNames.optional(),
  approve: z.union([oneOf(['writes', 'all', 'none']), z.array(z.string())]).optional(),
  price: amount.optional(),
  budget: fields(
    { calls: whole(1, 1e6).optional(), cost: amount.optional() },
    'must be like { calls: 20, cost: 0.50 }',
  ).optional(),
  timeout: seconds.default(60),
  share: z
    .union([
      z.boolean({ error: 'must be true, false, or a list of DIDs' }),
      z.array(z.string({ error: 'must be a DID' }).regex(didPattern)),
    ])
    .default(false),
};
const toolEntry = fields(toolShape, 'must be like "- mcp: COMMAND", or the path of an .mcp.json')
  .refine(({ mcp, agent }) => (mcp === undefined ? agent !== undefined : agent === undefined), {
    error: 'must have either mcp or agent',
  })
  .refine((tool) => tool.agent === undefined || tool.share === false, {
    path: ['share'],
    error: 'applies only to the agent’s own tools, not to shared ones',
  });

const sharedBlock = fields(
  {
    name: text('must name the block', 64).refine((name) => name !== 'core', {
      error: 'must not be "core", which is reserved for the agent’s own memory',
    }),
    space: text('must be job, commons, or the id of a space'),
    may: oneOf(['read', 'write']).default('write'),
  },
  'must be like { name: style, space: commons }',
);
const memory = fields(
  {
    // Stored deployments contain `asker`.
    per: z.preprocess(
      (given) => (given === 'asker' ? 'person' : given),
      oneOf(['person', 'agent']).default('person'),
    ),
    skills: oneOf(['own', 'shared']).default('own'),
    shared: listOf(sharedBlock).default([]),
  },
  'must be true, false, or like { per: agent }',
);

const personOrDid = audienceListSchema.element;

const knowledge = fields(
  {
    folder: text('must be the path of a folder, such as ./contracts', 4_096),
    share: oneOf(['passages', 'files', 'answers']).default('passages'),
    with: listOf(personOrDid)
      .refine((all) => all.length >= 1 && all.length <= 256, {
        error: 'must name 1 to 256 people, groups or DIDs',
      })
      .optional(),
    readers: listOf(personOrDid).optional(),
    hosted: z.boolean({ error: 'must be true or false' }).optional(),
    exclude: z.array(z.string().min(1)).optional(),
    unmask: z.array(z.string().min(1)).optional(),
    keepLogDays: whole(1, 36_500).optional(),
    summary: oneOf(['words', 'vectors', 'none']).optional(),
    converters: z
      .record(z.string(), text('must be a command, or libreoffice', 4_096), {
        error: 'must be like { wpd: libreoffice }',
      })
      .optional(),
    embeddings: fields(
      {
        url: z.url({ protocol: /^https?$/, error: 'must be an http or https URL' }),
        model: text('must be the name of an embedding model'),
      },
      'must be like { url: http://gpu-box:11434/v1, model: nomic-embed-text }',
    ).optional(),
  },
  'must be a folder, or like { folder: ./contracts, share: answers }',
);

export const commandTimeoutSeconds = 600;
const workspace = fields(
  {
    sandbox: z.boolean({ error: 'must be true or false' }).optional(),
    network: oneOf(networkChoices).optional(),
    read: listOf(text('must be the path of a file or folder', 4_096)).optional(),
    env: listOf(text('must be the name of an environment variable', 200)).optional(),
    memoryMiB: whole(64, 2 ** 24).optional(),
    timeout: seconds.default(commandTimeoutSeconds),
  },
  'must be true, false, or like { network: setup }',
);

const meshTools = ['search_memory', 'add_memory', 'traces', 'queue'] as const;

const budget = fields(
  {
    tokens: whole(1, 1e12).optional(),
    cost: amount.optional(),
    calls: whole(1, 1e9).optional(),
    per: oneOf(['day', 'job', 'ever']).exactOptional(),
    callsAtOnce: whole(1, 1_000).default(1),
    steps: whole(1, 1_000).exactOptional(),
  },
  'must be like { tokens: 200000, cost: 2.00 }',
);

export const agentFields = fields(
  {
    name: z
      .string({ error: 'must be a name of at most 56 alphanumeric characters, ".", "_" and "-"' })
      .regex(agentNameForm)
      .optional(),
    can: text('must describe in one sentence what the agent can do; the agent is discovered by this text'),
    examples: listOf(text('must be a typical request to the agent'))
      .refine((all) => all.length <= 16, { error: 'must be at most 16 requests' })
      .optional(),
    instructions: text('must be the agent’s instructions, as text', 1_000_000).optional(),
    knowledge: z
      .preprocess((given) => (typeof given === 'string' ? { folder: given } : given), knowledge)
      .optional(),
    provides: text('must describe the part of an answer that the agent contributes').optional(),
    requires: listOf(text('must describe the parts that the agent needs first')).optional(),
    watch: listOf(text('must be commons, or the id of a space')).optional(),
    model: z
      .preprocess(
        (given) => (given === 'auto' ? autoModel : fromMeshName(given)),
        fields({ ...modelShape, fallback }, modelAdvice).transform(withUrl),
      )
      .optional(),
    models: listOf(oneModel).optional(),
    tools: listOf(toolEntry).optional(),
    code: z.boolean({ error: 'must be true or false' }).optional(),
    workspace: z
      .preprocess((given) => {
        if (given === true) return {};
        return given === false ? undefined : given;
      }, workspace.optional())
      .optional(),
    search: z.boolean({ error: 'must be true or false' }).optional(),
    mesh: z
      .preprocess(
        (given) => {
          if (typeof given === 'boolean') return given ? [...meshTools] : [];
          return given;
        },
        listOf(oneOf(meshTools)),
      )
      .optional(),
    sharedTools: z.boolean({ error: 'must be true or false' }).optional(),
    divide: z.boolean({ error: 'must be true or false' }).optional(),
    idempotent: z.boolean({ error: 'must be true or false' }).optional(),
    checkpoints: oneOf(['own', 'shared']).optional(),
    memory: z
      .preprocess((given) => {
        if (given === true) return {};
        return given === false ? undefined : given;
      }, memory.optional())
      .optional(),
    budget: budget.prefault({}),
    priority: oneOf(callPriorities).optional(),
    /** Read by `ampmesh agent serve`. */
    serve: z.unknown().optional(),
    needs: fields(
      {
        gpuMemory: z
          .preprocess((given) => readGpuMemory(String(given)), z.number({ error: 'must be like 16GB' }))
          .optional(),
        model: listOf(modelShape.name).optional(),
        tools: toolNames.optional(),
      },
      'must be like { gpuMemory: 16GB, model: qwen3, tools: [ffmpeg] }',
    ).optional(),
  },
  '',
).refine((file) => file.model !== undefined || (file.models ?? []).length > 0, {
  path: ['model'],
  error: modelAdvice,
});

/** Returns a sentence that says where a field belongs, or '' if no common section has that field. */
function suggestPlace(field: string): string {
  const places = Object.entries({
    'at the top level': agentFields.shape,
    'under "model"': { ...modelShape, fallback },
    'under "budget"': budget.shape,
    'under "knowledge"': knowledge.shape,
    'under "memory"': memory.shape,
    'under "workspace"': workspace.shape,
    'in an entry of "tools"': toolEntry.shape,
  }).flatMap(([place, shape]) => (Object.hasOwn(shape, field) ? [place] : []));
  return places.length === 0 ? '' : ` "${field}" belongs ${places.join(' or ')}.`;
}

export type ModelChoice = z.infer<typeof oneModel>;
export type ToolEntry = z.infer<typeof toolEntry>;
export type AgentFile = z.infer<typeof agentFields> & { readonly name: string };
