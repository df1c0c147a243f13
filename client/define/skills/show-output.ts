/** Writes a value of a skill as a text for an LLM or a person. */

/** An output as JSON text for an LLM, with long integers in full. */
export function showOutput(output: unknown): string {
  if (typeof output === 'string') return output;
  return JSON.stringify(output, (_, part) => {
    if (part instanceof Uint8Array || (typeof Blob === 'function' && part instanceof Blob)) {
      return `(${'size' in part ? part.size : part.length} bytes)`;
    }
    return typeof part === 'bigint' || (typeof part === 'number' && !Number.isFinite(part))
      ? String(part)
      : part;
  });
}
