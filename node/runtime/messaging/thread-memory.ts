/**
 * What was said lately, so that `parent` and `references` resolve and a newcomer to a thread is given that
 * thread. Bounded in bytes; spaces have their own durable log.
 */
import type { Did } from '../../../protocol/brand.ts';
import { CompactMap, LongCompactMap } from '../../../protocol/compact-map.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { SealedEnvelope } from '../core/index.ts';

/** All remembered messages together, in UTF-16 code units. Judgement: an hour of a lively mesh. */
const memoryCharsMax = 4 * 1024 * 1024;
/** Messages of one thread that a newcomer is given. */
const threadLengthMax = 256;

/** A message that starts a thread names it by its own id. */
export function threadOf(envelope: Pick<Envelope, 'id' | 'thread'>): string {
  return envelope.thread ?? envelope.id;
}

/** Signed texts are canonical JSON: one without the word has no such field, and need not be parsed. */
function readThread(id: string, text: string): string {
  return text.includes('thread":') ? threadOf(JSON.parse(text) as Envelope) : id;
}

export class ThreadMemory {
  chars = 0;
  /** Signed texts, by id: what was said is read again from them when somebody asks. */
  readonly #messages = new LongCompactMap<string, string>();
  /** Ids of messages by thread, oldest first. Most threads are of the one message that started them: not listed here. */
  readonly #threads = new CompactMap<string, readonly string[]>();

  /** Who heard what was said to the capable: the message itself does not name them. */
  readonly #hearers = new CompactMap<string, readonly Did[]>();

  addHearer(id: string, agent: Did): void {
    if (this.#messages.has(id) && !this.hasHeard(id, agent))
      this.#hearers.set(id, [...(this.#hearers.get(id) ?? []), agent]);
  }

  hasHeard(id: string, agent: Did): boolean {
    return this.#hearers.get(id)?.includes(agent) === true;
  }

  remember({ envelope, text }: SealedEnvelope): void {
    const { id } = envelope;
    if (this.#messages.has(id)) return;
    const thread = threadOf(envelope);
    const known = this.#idsOf(thread);
    this.#messages.set(id, text);
    this.chars += text.length;
    if ((thread !== id || known.length > 0) && known.length < threadLengthMax)
      this.#threads.set(thread, known.concat(id));
    this.#forgetOldest();
  }

  find(id: string): Envelope | undefined {
    const text = this.#messages.get(id);
    return text === undefined ? undefined : (JSON.parse(text) as Envelope);
  }

  /** Messages of a thread, oldest first, but for the one named. */
  thread(id: string, without?: string): readonly SealedEnvelope[] {
    const ids = this.#idsOf(id).filter((one) => one !== without);
    return ids.map((one) => {
      const text = this.#messages.get(one)!;
      return { envelope: JSON.parse(text) as SealedEnvelope['envelope'], text };
    });
  }

  #idsOf(thread: string): readonly string[] {
    const listed = this.#threads.get(thread);
    if (listed !== undefined) return listed;
    // A message of that name may belong to another thread.
    const text = this.#messages.get(thread);
    return text !== undefined && readThread(thread, text) === thread ? [thread] : [];
  }

  /** An eighth more than the most, then down to it: the front of a map is walked seldom. */
  #forgetOldest(): void {
    if (this.chars <= memoryCharsMax * 1.125) return;
    for (const [id, text] of this.#messages) {
      if (this.chars <= memoryCharsMax) return;
      const thread = readThread(id, text);
      const rest = this.#idsOf(thread).filter((one) => one !== id);
      this.#messages.delete(id);
      this.#hearers.delete(id);
      this.chars -= text.length;
      if (rest.length === 0) this.#threads.delete(thread);
      else this.#threads.set(thread, rest);
    }
  }
}
