/**
 * A size-bounded cache of recent messages. It resolves `parent` and `references`, and provides thread history to new
 * participants. Spaces have their own durable log.
 */
import type { Did } from '../../../protocol/brand.ts';
import { CompactMap, LongCompactMap } from '../../../protocol/collections/compact-map.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { SealedEnvelope } from '../core/index.ts';

/** Total cache size in UTF-16 code units. Heuristic: one hour of traffic in a busy mesh. */
const memoryCharsMax = 4 * 1024 * 1024;
/** Maximum number of earlier messages that a new participant of a thread receives. */
const threadLengthMax = 256;

/** Returns a message's thread id. A thread's id is the id of its first message. */
export function threadOf(envelope: Pick<Envelope, 'id' | 'thread'>): string {
  return envelope.thread ?? envelope.id;
}

/** Signed texts are canonical JSON, so a text without the substring has no `thread` field and needs no parsing. */
function readThread(id: string, text: string): string {
  return text.includes('thread":') ? threadOf(JSON.parse(text) as Envelope) : id;
}

export class ThreadCache {
  chars = 0;
  /** Signed message texts by id. They are parsed again on each lookup. */
  readonly #messages = new LongCompactMap<string, string>();
  /** Message ids by thread, oldest first. Threads with only their first message, the common case, are omitted. */
  readonly #threads = new CompactMap<string, readonly string[]>();

  /** The local receivers of messages addressed to a capability, since such messages do not name their receivers. */
  readonly #hearers = new CompactMap<string, readonly Did[]>();

  addHearer(id: string, agent: Did): void {
    if (this.#messages.has(id) && !this.hasHeard(id, agent)) {
      this.#hearers.set(id, [...(this.#hearers.get(id) ?? []), agent]);
    }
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
    if ((thread !== id || known.length > 0) && known.length < threadLengthMax) {
      this.#threads.set(thread, known.concat(id));
    }
    this.#forgetOldest();
  }

  find(id: string): Envelope | undefined {
    const text = this.#messages.get(id);
    return text === undefined ? undefined : (JSON.parse(text) as Envelope);
  }

  /** Returns the messages of a thread, oldest first, except the message with the id `without`. */
  thread(id: string, without?: string): readonly SealedEnvelope[] {
    const ids = this.#idsOf(id).filter((id) => id !== without);
    return ids.map((id) => {
      const text = this.#messages.get(id)!;
      return { envelope: JSON.parse(text) as SealedEnvelope['envelope'], text };
    });
  }

  #idsOf(thread: string): readonly string[] {
    const listed = this.#threads.get(thread);
    if (listed !== undefined) return listed;
    // The message with this id may belong to another thread.
    const text = this.#messages.get(thread);
    return text !== undefined && readThread(thread, text) === thread ? [thread] : [];
  }

  /** Evicts in batches, once the cache is an eighth over its limit, because iterating from a Map's front is slow. */
  #forgetOldest(): void {
    if (this.chars <= memoryCharsMax * 1.125) return;
    for (const [id, text] of this.#messages) {
      if (this.chars <= memoryCharsMax) return;
      const thread = readThread(id, text);
      const rest = this.#idsOf(thread).filter((candidate) => candidate !== id);
      this.#messages.delete(id);
      this.#hearers.delete(id);
      this.chars -= text.length;
      if (rest.length === 0) this.#threads.delete(thread);
      else this.#threads.set(thread, rest);
    }
  }
}
