/** A search as the wire answers it. */
import type { Agent } from '../../client.ts';

export interface FoundHit {
  readonly agent: string;
  readonly capability: string;
  readonly score: number;
  readonly factors: {
    readonly similarity: number;
    readonly reputation: number;
    readonly because: { readonly confidenceRaw?: number; readonly confidenceCalibrated?: number };
  };
  readonly record: { readonly text: string };
}

/** The hits of a search, best first, and how it was found. */
export async function discover(agent: Agent, text: string, filter: Record<string, unknown> = {}) {
  const { items, explain } = await agent.query('discover', text, filter);
  const [part] = items as { hits: FoundHit[] }[];
  return { hits: part?.hits ?? [], explain: (explain ?? {}) as Record<string, unknown> };
}
