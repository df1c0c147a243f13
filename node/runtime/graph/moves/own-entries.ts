/** Lets a write build on its author's earlier ones, which this node may lack. See `client/graph/own-entries.ts`. */
import type { Edit } from '../../../../crdt/index.ts';
import { traceKey } from '../../../../crdt/traces/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { parseJsonObject } from '../../../../protocol/json.ts';
import type { EditMessage } from '../memory-edits.ts';
import type { MemorySpace } from '../memory-space.ts';

function keyOf(message: EditMessage): string | undefined {
  if (message.type === 'deposit') return traceKey(message.location, message.kind);
  if (message.type !== 'amend' || message.kind === 'lease') return undefined;
  return `c/${message.kind === 'last-writer-set' ? 'lww' : message.kind}/${message.name}`;
}

/** The author's entry that a message has written, as the text that the agent keeps. A register needs only its time. */
export function describeBase(
  { replica }: MemorySpace,
  author: Did,
  message: EditMessage,
): string | undefined {
  const key = keyOf(message);
  const entry = key === undefined ? undefined : replica.entry(author, key);
  const value = key?.startsWith('c/register/') ? undefined : entry?.value;
  return entry && JSON.stringify({ author, at: entry.mark.at, value });
}

/**
 * Moves the space's logical clock past the author's earlier writes. Returns the edit that stores the message's `base`, if
 * that is newer than this node's entry.
 */
export function adoptBase(space: MemorySpace, author: Did, message: EditMessage): Edit | undefined {
  if (message.afterMs !== undefined) space.give({ type: 'time-seen', seenAt: message.afterMs });

  const key = keyOf(message);
  const base = 'base' in message && message.base !== undefined ? parseJsonObject(message.base) : undefined;
  // A hosted agent gets a new author DID when it moves to another node, so its earlier writes are no longer
  // its own.
  if (key === undefined || !base?.ok || base.value.author !== author) return undefined;

  const { at, value } = base.value as { at: number; value?: Edit['value'] };
  if (!Number.isSafeInteger(at) || at <= (space.replica.entry(author, key)?.mark.at ?? 0)) return undefined;

  space.give({ type: 'time-seen', seenAt: at });
  return value === undefined ? undefined : { key, value };
}
