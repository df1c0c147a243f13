/**
 * Deduplicates identical requests: same text, files and context, addressed to the whole mesh. A duplicate joins the
 * running job as a reader.
 */
import { utf8 } from '../bytes.ts';
import type { Envelope } from '../messages.ts';
import { toCanonicalJson } from '../signing/canonical.ts';

export interface AskFacts {
  readonly baseCommit?: string | undefined;
  readonly query: string;
  readonly files?: readonly { readonly sha256: string }[] | undefined;
  readonly context?: Readonly<Record<string, unknown>> | undefined;
}

/** The canonical bytes of a request, whose hexadecimal SHA-256 is its key. Fields added by nodes are excluded. */
export function askBytes({ query, files, context, baseCommit }: AskFacts): Uint8Array {
  const { digest: _added, ...said } = context ?? {};
  const facts = [query, (files ?? []).map((file) => file.sha256), said];
  return utf8(`amp/1/ask\n${toCanonicalJson(baseCommit === undefined ? facts : [...facts, baseCommit])}`);
}

type Broadcast = Extract<Envelope, { type: 'broadcast' }>;

/**
 * Whether a request may be merged with an identical one. Requests to named agents, in a space, or marked private never
 * are.
 */
export function isMergeable(envelope: Envelope): envelope is Broadcast {
  if (envelope.type !== 'broadcast' || envelope.job !== true || envelope.private === true) return false;
  return envelope.to === undefined && (envelope.space === undefined || envelope.space === 'commons');
}
