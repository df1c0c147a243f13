/**
 * A worker's memory of its calls, by which none runs twice and a lost reply can be sent again. A caller's later calls say
 * which replies it has, so the memory stays small.
 * @see Lee et al. 2015, "Implementing linearizability at large scale and low latency" (RIFL)
 */

interface Session<Entry> {
  /** The caller has finished all calls below this number. */
  settled: number;
  /** A call below this number may have run, although it has no entry. */
  forgotten: number;
  readonly entries: Map<number, Entry>;
}

/** Replies that callers have not confirmed. */
const repliesMax = 8_192;
const replyCharsMax = 16 * 1024 * 1024;
const sessionsMax = 10_000;

export class CallMemory<Entry> {
  readonly #sessions = new Map<string, Session<Entry>>();
  /** The finished entries, the oldest first. */
  readonly #finished = new Map<Entry, { session: Session<Entry>; number: number; charCount: number }>();
  #charCount = 0;
  #hasDroppedSession = false;

  /** `forgotten`: the call may have run. `undefined`: it has never arrived. */
  find(from: string, id: string): Entry | 'forgotten' | undefined {
    const [key, number] = split(from, id);
    const session = this.#sessions.get(key);
    if (session === undefined) return this.#hasDroppedSession ? 'forgotten' : undefined;
    return session.entries.get(number) ?? (number < session.forgotten ? 'forgotten' : undefined);
  }

  /** Returns false if the call is a repeat. */
  add(from: string, id: string, entry: Entry): boolean {
    const [key, number] = split(from, id);
    const known = this.#sessions.get(key);
    if (known !== undefined && (known.entries.has(number) || number < known.forgotten)) return false;
    const session = known ?? {
      settled: 0,
      forgotten: this.#hasDroppedSession ? number : 0,
      entries: new Map(),
    };
    session.entries.set(number, entry);
    if (known !== undefined) return true;
    for (const [oldKey, { entries }] of this.#sessions) {
      if (this.#sessions.size < sessionsMax) break;
      if (entries.values().every((entry) => this.#finished.has(entry)) && this.#sessions.delete(oldKey)) {
        this.#hasDroppedSession = true;
      }
    }
    this.#sessions.set(key, session);
    return true;
  }

  /** Forgets the calls of the session below `settled`, and returns them. */
  settle(from: string, id: string, settled: number): readonly Entry[] {
    const session = this.#sessions.get(split(from, id)[0]);
    if (session === undefined || settled <= session.settled) return [];
    session.settled = settled;
    session.forgotten = Math.max(session.forgotten, settled);
    const dropped: Entry[] = [];
    for (const [number, entry] of session.entries) {
      if (number >= settled) break;
      session.entries.delete(number);
      this.#release(entry);
      dropped.push(entry);
    }
    return dropped;
  }

  /** From now on the entry only holds a reply of this size, and may be forgotten. */
  finish(from: string, id: string, entry: Entry, charCount: number): void {
    const [key, number] = split(from, id);
    const session = this.#sessions.get(key);
    if (session?.entries.get(number) !== entry) return;
    this.#finished.set(entry, { session, number, charCount });
    this.#charCount += charCount;
    for (const [oldest, place] of this.#finished) {
      if (this.#finished.size <= repliesMax && this.#charCount <= replyCharsMax) break;
      place.session.entries.delete(place.number);
      place.session.forgotten = Math.max(place.session.forgotten, place.number + 1);
      this.#release(oldest);
    }
  }

  /** For a caller without sessions, which may use the id again. */
  remove(from: string, id: string): void {
    const [key, number] = split(from, id);
    const session = this.#sessions.get(key);
    if (session?.entries.delete(number) && session.entries.size + session.forgotten === 0) {
      this.#sessions.delete(key);
    }
  }

  #release(entry: Entry): void {
    this.#charCount -= this.#finished.get(entry)?.charCount ?? 0;
    this.#finished.delete(entry);
  }
}

export const hasSession = (id: string) => /\.\d{1,15}$/.test(id);

function split(from: string, id: string): readonly [key: string, number: number] {
  const at = hasSession(id) ? id.lastIndexOf('.') : -1;
  return at < 0 ? [`${from} ${id}`, 0] : [`${from} ${id.slice(0, at + 1)}`, Number(id.slice(at + 1))];
}
