/** Reads a file of the served folder: an LLM agent or a command, with optional scaling settings. */
import { createHash } from 'node:crypto';
import { parse as parsePath } from 'node:path';
import * as z from 'zod';
import { readGpuMemory } from '../../../node/internal.ts';
import { matchSchema } from '../../../protocol/decode.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { parseDurationMs } from '../../../protocol/formatting/duration.ts';
import { agentFields } from '../../llm/agent-file/agent-fields.ts';
import { parseAgentYaml, readAgentFile } from '../../llm/agent-file/read-agent-file.ts';

const serveFields = z
  .strictObject({
    min: z.int().min(0).max(1_000).default(0),
    max: z.int().min(0).max(1_000).optional(),
    /** The idle time in seconds after which an agent is stopped. */
    idle: z
      .preprocess(
        (given) => (parseDurationMs(String(given), 's') ?? Number.NaN) / 1_000,
        z.number({ error: 'must be a time like 90s or 5m' }).positive(),
      )
      .default(300),
    /** The number of open tasks per agent at which another agent is started. */
    backlog: z.int().min(1).default(4),
    cpu: z.number().min(0).default(0),
    /** The memory that one agent needs, in MiB. */
    memory: z
      .preprocess((given) => readGpuMemory(String(given)), z.number({ error: 'must be like 2GB' }))
      .default(128),
    share: z.number().min(0.01).max(0.99).default(0.25),
    trial: z.int().min(0).max(1_000).default(30),
  })
  .transform((said) => ({ ...said, max: said.max ?? Math.max(1, said.min) }))
  .refine(({ min, max }) => min <= max, { error: 'min is above max' })
  .prefault({});

const { name, can, needs, idempotent } = agentFields.shape;
const commandFields = z.strictObject({
  name,
  can,
  needs,
  idempotent,
  serve: serveFields,
  run: z
    .array(z.coerce.string(), { error: 'must be a list of words, like [python3, count.py]' })
    .min(1)
    .optional(),
  /** For a command: as the flags of `agent run`. An LLM agent's `mesh` may also list operations. */
  readOnly: z.boolean().optional(),
  vote: z.boolean().optional(),
  mesh: z.union([z.boolean(), z.array(z.string())]).optional(),
  queue: z
    .string()
    .regex(/^[\w.:-]{1,64}$/)
    .optional(),
});

export interface ScalingFile extends z.infer<typeof commandFields> {
  readonly name: string;
  readonly path: string;
  readonly text: string;
  readonly version: string;
}

/** @throws AmpError AMP-1501 */
export function readScalingFile(path: string, text: string): ScalingFile {
  const { document, toJson } = parseAgentYaml(path, text);
  const isCommand = document.has('run');
  if (!isCommand) readAgentFile(path, text);
  const read = matchSchema(isCommand ? commandFields : z.object(commandFields.shape), toJson());
  if (!read.ok) {
    throw new AmpError('AMP-1501', `${path}: ${read.refusal.path}: ${read.refusal.message}`, { file: path });
  }
  const version = createHash('sha256').update(text).digest('hex').slice(0, 8);
  return { ...read.value, name: read.value.name ?? parsePath(path).name, path, text, version };
}
