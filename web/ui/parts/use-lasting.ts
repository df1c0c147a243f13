/** Keeps a list of cards still, so that a click never lands on another card than the one that the user saw. */
import { useRef } from 'preact/hooks';

export interface Lasting<Item> {
  readonly item: Item;
  /** The item has left the list, and stays only as a receipt. */
  readonly isEnded: boolean;
}

/** Returns every item since the view was opened, in the order of their first appearance. */
export function useLasting<Item extends { readonly id: string }>(items: readonly Item[]): Lasting<Item>[] {
  const seen = useRef(new Map<string, Item>()).current;
  for (const item of items) seen.set(item.id, item);

  const open = new Set(items.map(({ id }) => id));
  return Array.from(seen.values(), (item) => ({ item, isEnded: !open.has(item.id) }));
}
