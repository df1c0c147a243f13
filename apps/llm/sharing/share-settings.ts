/** The settings of a shared model server and of a shared MCP server. */
import * as z from 'zod';
import { modelRatesSchema } from '../../../protocol/models/model-prices.ts';
import { audienceListSchema } from '../../documents/host/audience-file.ts';
import { modelShape, toolShape } from '../agent-file/agent-fields.ts';

const audience = audienceListSchema.min(1).optional();
const limit = z.strictObject({
  tokens: z.int().min(1).optional(),
  cost: z.number().min(0).max(1e9).optional(),
});

export const modelShareSchema = z.strictObject({
  /** The base URL of an OpenAI-compatible server. */
  url: modelShape.url.unwrap(),
  /** The server is this provider's API, whatever its address. */
  provider: z.enum(['openai', 'anthropic', 'google']).optional(),
  /** @default all that the server lists, or the current chat models of `provider` */
  only: z.array(modelShape.name).min(1).optional(),
  key: modelShape.key,
  headers: modelShape.headers,
  with: audience,
  concurrency: z.int().min(1).max(1_000).optional(),
  /** For all callers together, and for each person. Without either, a hosted server has `defaultBudget`. */
  budget: z.union([limit, z.literal('none')]).optional(),
  personBudget: limit.optional(),
  per: z.enum(['day', 'month']).optional(),
  // These replace what the server states.
  price: z.strictObject(modelRatesSchema.shape).optional(),
  window: modelShape.window,
  hosted: modelShape.hosted,
});
export type ModelShareSettings = z.infer<typeof modelShareSchema>;

/** In a server's command, it stands for the port on loopback that the server must open. */
export const portMark = '{port}';

export const serveSchema = z.strictObject({
  /** The command of an OpenAI-compatible server. */
  serve: z.string().includes(portMark, { error: `must have ${portMark} where the server’s port belongs` }),
  /** The GPUs of each server. @default 1, or 0 on a machine without GPUs */
  gpus: z.int().min(0).max(1_024).optional(),
  cwd: z.string().optional(),
  env: toolShape.env,
  ...modelShareSchema.omit({ url: true, provider: true }).shape,
});
export type ServeSettings = z.infer<typeof serveSchema>;

const { mcp, key, env, headers, only, may, reads, approve, timeout } = toolShape;

export const toolShareSchema = z.strictObject({
  mcp: mcp.unwrap(),
  with: audience,
  key,
  env,
  headers,
  only,
  may,
  reads,
  approve,
  timeout,
});
export type ToolShareSettings = z.input<typeof toolShareSchema>;
