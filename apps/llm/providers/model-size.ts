/** The number of a model's parameters decides whether it gets tools for a lookup. */
import * as z from 'zod';
import type { ServerAddress } from './describe-server.ts';

const requestMs = 5_000;
const count = z.number().positive().optional().catch(undefined);
const reportSchema = z.object({
  // Ollama
  model_info: z.object({ 'general.parameter_count': count }).optional().catch(undefined),
  // llama.cpp
  data: z
    .array(z.object({ id: z.string(), meta: z.object({ n_params: count }).nullish() }))
    .optional()
    .catch(undefined),
});

/** Asks the server, and otherwise reads the name. */
export async function fetchModelSize({
  url,
  name,
  headers = {},
}: ServerAddress & { readonly name: string }): Promise<number | undefined> {
  const read = (address: string, init?: RequestInit) =>
    fetch(address, { headers, redirect: 'error', signal: AbortSignal.timeout(requestMs), ...init })
      .then(async (response) => reportSchema.parse(await response.json()))
      .catch((): z.infer<typeof reportSchema> => ({}));
  const [{ model_info }, { data = [] }] = await Promise.all([
    read(`${url.replace(/\/v1$/, '')}/api/show`, { method: 'POST', body: JSON.stringify({ model: name }) }),
    read(`${url}/models`),
  ]);
  // llama.cpp serves its one model under any name.
  const listed = data.length === 1 ? data[0] : data.find(({ id }) => id === name);
  return model_info?.['general.parameter_count'] ?? listed?.meta?.n_params ?? readSizeInName(name);
}

/** "qwen3-4b" has 4 billion. In "8x7b" and "30b-a3b", the smaller number is that of one expert. */
export function readSizeInName(name: string): number | undefined {
  const billions = /(?<![a-z\d.])(\d+(?:\.\d+)?)b(?![a-z\d])/i.exec(name)?.[1];
  return billions === undefined ? undefined : Number(billions) * 1e9;
}
