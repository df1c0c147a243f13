/**
 * Joins the short items that a stream yields in one turn into one frame, since the nodes check each frame.
 * `python/ampmesh/calls/item_lists.py` does the same.
 */
import { callLimits, type FrameOf } from '../../protocol/calls/index.ts';
import { afterMicrotasks } from '../after-microtasks.ts';

type Item = FrameOf<'call_item'>;

/** Even with escapes a list fits a message, and without them it needs no pacing. */
const listCharsMax = 12 * 1024;

export class ItemLists {
  readonly #send: (frame: Item) => void;
  #first: Item | undefined;
  #more: unknown[] = [];
  #charCount = 0;

  constructor(send: (frame: Item) => void) {
    this.#send = send;
  }

  add(item: Item, charCount: number): void {
    if (this.#mayJoin(item, charCount)) {
      this.#more.push(item.value);
      this.#charCount += charCount;
      return;
    }

    this.flush();
    this.#first = item;
    this.#charCount = charCount;
    afterMicrotasks(() => this.flush());
  }

  flush(): void {
    const first = this.#first;
    const more = this.#more;
    if (first === undefined) return;

    this.#first = undefined;
    this.#more = [];
    this.#send(more.length === 0 ? first : { ...first, more });
  }

  #mayJoin({ value, types, shown }: Item, charCount: number): boolean {
    const isPlain = value !== undefined && types === undefined;
    const fits = this.#more.length < callLimits.listItemsMax && this.#charCount + charCount <= listCharsMax;
    return this.#first !== undefined && this.#first.shown === shown && isPlain && fits;
  }
}
