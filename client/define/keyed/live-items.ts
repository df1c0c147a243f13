/** Both ends of a live stream. It is a text with one line for each item, which travels in chunks through the leader. */
import { AmpError } from '../../../protocol/errors.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import type { CallFollowed } from '../../../protocol/queue/task-record.ts';
import type { Agent } from '../../connection/index.ts';
import type { KeyedTask, QueueLink } from '../../queue/index.ts';
import { fromText, toText } from './texts.ts';

/** Later items arrive with the result. */
const liveLengthMax = 4 * 1024 * 1024;
const requestLengthMax = 32 * 1024;

export class LiveWriter {
  readonly #link: QueueLink;
  readonly #task: KeyedTask;
  readonly #chunks: string[] = [];
  #length = 0;
  #sentCount = 0;
  #hasFailed = false;
  /** Set while items are on their way to the leader. Never rejects. */
  sending: Promise<void> | undefined;

  constructor(link: QueueLink, task: KeyedTask) {
    this.#link = link;
    this.#task = task;
  }

  async write(item: unknown): Promise<void> {
    if (this.#hasFailed || this.#length > liveLengthMax) return;

    // With escapes, no chunk ends within a character.
    const text = await toText('An item', item);
    const line = `${text.replaceAll(/[\ud800-\udfff]/g, (half) => `\\u${half.charCodeAt(0).toString(16)}`)}\n`;
    this.#length += line.length;
    if (this.#length > liveLengthMax) return;

    for (let at = 0; at < line.length; at += queueLimits.chunkLengthMax) {
      this.#chunks.push(line.slice(at, at + queueLimits.chunkLengthMax));
    }
    this.sending ??= this.#send();
  }

  async #send(): Promise<void> {
    const { id, attempt: fencing } = this.#task;

    try {
      while (this.#sentCount < this.#chunks.length) {
        const terms = { id, fencing, from: this.#sentCount, chunks: this.#takeChunks() };
        this.#sentCount = (await this.#link.call<number>('emit', terms)).items[0]!;
      }
    } catch {
      // The result has all items.
      this.#hasFailed = true;
    }
    this.sending = undefined;
  }

  #takeChunks(): string[] {
    let length = 0;
    return this.#chunks.slice(this.#sentCount, this.#sentCount + queueLimits.batchMax).filter((chunk) => {
      length += chunk.length;
      return length <= requestLengthMax;
    });
  }
}

export interface ItemListeners {
  readonly onItem: (item: unknown) => unknown;
  readonly onRestart?: (() => unknown) | undefined;
}

/** Compares each attempt's items with the items that the caller has seen, and passes on only the new items. */
export class LiveReader {
  readonly #agent: Agent;
  readonly #listeners: ItemListeners;
  #delivered: string[] = [];
  #itemCount = 0;
  #partialLine = '';
  /** Where the next chunk is. */
  cursor = { fencing: 0, from: 0 };

  constructor(agent: Agent, listeners: ItemListeners) {
    this.#agent = agent;
    this.#listeners = listeners;
  }

  async read({ fencing, chunks }: CallFollowed): Promise<void> {
    if (chunks.length === 0) return;
    if (fencing !== this.cursor.fencing) {
      this.cursor = { fencing, from: 0 };
      this.#itemCount = 0;
      this.#partialLine = '';
    }

    const lines = `${this.#partialLine}${chunks.join('')}`.split('\n');
    this.#partialLine = lines.pop()!;
    this.cursor.from += chunks.length;
    for (const line of lines) await this.#offer((await fromText(this.#agent, line)).value);
  }

  /** Takes the items of the committed result. */
  async finish(items: readonly unknown[]): Promise<void> {
    this.#itemCount = 0;
    for (const item of items) await this.#offer(item);
    if (this.#delivered.length > items.length) await this.#restart(items.length);
  }

  async #offer(item: unknown): Promise<void> {
    const text = await toText('An item', item);
    const index = this.#itemCount++;
    if (this.#delivered[index] === text) return;

    if (index < this.#delivered.length) await this.#restart(index);
    this.#delivered.push(text);
    await this.#listeners.onItem(item);
  }

  async #restart(validCount: number): Promise<void> {
    const { onItem, onRestart } = this.#listeners;
    if (onRestart === undefined) {
      throw new AmpError(
        'AMP-1430',
        'The stream starts again with other items, because its handler ran again. The call continues.',
        { outcome: 'unknown', kind: 'stream-restarted' },
        undefined,
        'Pass `onRestart`, and discard the earlier items in it.',
      );
    }

    await onRestart();
    this.#delivered = this.#delivered.slice(0, validCount);
    for (const text of this.#delivered) await onItem((await fromText(this.#agent, text)).value);
  }
}
