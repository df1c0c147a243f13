/** Finds the entries that a compaction may omit under the setting `keepGraphDays`. */
import { entityId, entryOfEntity } from '../../../../crdt/graph/index.ts';
import type { EntryChange, GraphView, Replica, TraceView } from '../../../../crdt/index.ts';
import { hasExpired } from '../../../../crdt/texts/index.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';

export interface Views {
  readonly replica: Replica;
  readonly view: GraphView;
  readonly traces: TraceView;
}

/**
 * A claim is dead if it was retracted or expired before `beforeMs`, and nothing else depends on it. The claim's
 * retraction and attestations die with the claim. The returned test is valid until the views change.
 */
export function createDeathTest(
  { replica, view, traces }: Views,
  beforeMs: number,
): (entry: EntryChange) => boolean {
  /** By subject and predicate. */
  const replacers = new Map<string, ReadonlySet<string>>();

  function findValue(id: string) {
    const { author, key } = entryOfEntity(id);
    return replica.find(author, key);
  }

  function isAbsent(id: string): boolean {
    return !view.nodes.has(id) && findValue(id) === undefined;
  }

  function isRelated(id: string): boolean {
    const { relations } = view.store;
    return relations.at('from', id, {}).length > 0 || relations.at('to', id, {}).length > 0;
  }

  function isOver(id: string): boolean {
    const node = view.nodes.get(id);
    if (node === undefined) return isAbsent(id) || hasExpired(findValue(id), beforeMs);

    const retraction = node.retraction ?? view.conflicts.findRetractor(node);
    if (retraction === undefined || retraction.mark.at >= beforeMs) return false;
    if (isRelated(id) || view.isCertified(id)) return false;

    const group = JSON.stringify([node.body.subject, node.body.predicate]);
    if (!replacers.has(group)) replacers.set(group, new Set(view.conflicts.listNeededReplacers(node)));
    return !replacers.get(group)!.has(id);
  }

  return ({ author, key, value, mark }) => {
    if (mark.at >= beforeMs) return false;
    if (key.startsWith('d/')) return traces.hasFaded(author, key, beforeMs);
    if (key.startsWith('e/')) return isOver(entityId(author, key));
    if (key.startsWith('x/e/')) return isOver(entityId(author, key.slice(2)));
    if (!key.startsWith('a/')) return false;

    // This node had the target when it wrote the attestation. Another instance's retraction must outlast its target.
    const target = key.slice(2);
    return fieldsOf(value).retraction ? isAbsent(target) : isOver(target);
  };
}
