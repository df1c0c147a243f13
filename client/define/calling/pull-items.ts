/** Turns a producer that pushes items into a generator. */

export class StreamLeft extends Error {}

/** `onItem` resolves when the consumer asks for the next item. If it leaves instead, `onItem` rejects and `left` aborts. */
export async function* pullItems<Item>(
  produce: (onItem: (item: Item) => Promise<void>, left: AbortSignal) => Promise<unknown>,
): AsyncGenerator<Item, void> {
  type Offer = { readonly item: Item; readonly taken: PromiseWithResolvers<void> };
  const left = new AbortController();
  let next = Promise.withResolvers<Offer | undefined>();
  let wanted = next.promise;
  let offer: Offer | undefined;

  function onItem(item: Item): Promise<void> {
    const offered = next;
    const taken = Promise.withResolvers<void>();
    next = Promise.withResolvers();
    offered.resolve({ item, taken });
    return taken.promise;
  }

  const produced = produce(onItem, left.signal);
  // The consumer may be busy, or gone, when the producer fails.
  void Promise.allSettled([produced]).then(() => next.resolve(undefined));

  try {
    for (offer = await wanted; offer !== undefined; offer = await wanted) {
      wanted = next.promise;
      yield offer.item;
      offer.taken.resolve();
    }
    await produced;
  } finally {
    left.abort(new StreamLeft('The stream was left.'));
    offer?.taken.reject(left.signal.reason);
  }
}
