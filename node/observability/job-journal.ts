/** A journal of the latest jobs that local agents requested or saw, with their notes. It is flushed once per second. */

import { type Pooling, readPooling } from '../../protocol/job/pooling.ts';
import { messageIdPattern } from '../../protocol/message-id.ts';
import type { Envelope, EnvelopeOf } from '../../protocol/messages.ts';
import { detachedMark } from '../../protocol/own-marks.ts';
import type { Store, Write } from '../../protocol/ports.ts';
import type { MeshEvent } from '../runtime/core/index.ts';
import { type JobRecord, readJobRecord, type Spent, sumSpent } from './job-record.ts';

export interface JobHead {
  /** The id of the request that started the job. */
  readonly id: string;
  readonly query: string;
  readonly files: Envelope['attachments'];
  readonly asker: string;
  readonly askerName: string | undefined;
  /** The id of the detached job that this team works for, as reported by the requester. */
  readonly detached?: string | undefined;
  /** Whether the requester is a local agent. Only the requester's node sees all offers and costs. */
  isAskedHere: boolean;
  readonly at: number;
  /** The request's `trace` field (W3C trace context). */
  readonly trace: string | undefined;
  /** When the job's last message was seen. */
  lastAt: number;
  space?: string | undefined;
  end?: { readonly at: number; readonly how: string; readonly why?: string };
  noteCount: number;
  /** LLM usage by agent. */
  readonly spent: Record<string, Spent>;
}

const buckets = { heads: 'job-heads', notes: 'job-notes' } as const;
/** Heuristic: more jobs than a person pages through, in about one megabyte. */
const jobsMax = 300;
const notesMax = 2_000;
/** Number of closest non-matching agents recorded for a request. */
const asleepMax = 20;
/** A job with no team ends after this much inactivity. No agent may evaluate a request for longer without reporting. */
const teamlessMs = 65_000;
/** Heuristic: five times the idle timeout after which a requester ends its own job. */
const abandonedMs = 300_000;

export class JobJournal {
  readonly #store: Store;
  readonly #nowMs: () => number;
  readonly #onEnd: (head: JobHead) => void;
  readonly #heads = new Map<string, JobHead>();
  readonly #bySpace = new Map<string, JobHead>();
  readonly #changed = new Set<JobHead>();
  readonly #unwritten = new Map<string, string>();
  /** Never stored, because a fact may be private. The job's brief has the lasting copy. */
  readonly #pooling = new WeakMap<JobHead, Pooling>();
  /** The first `agent-woken` event arrives before the journal has seen the request. */
  #lastWoken: MeshEvent | undefined;

  constructor(store: Store, nowMs: () => number, onEnd: (head: JobHead) => void) {
    this.#store = store;
    this.#nowMs = nowMs;
    this.#onEnd = onEnd;
    for (const { value } of store.scan(buckets.heads, '', '', Number.MAX_SAFE_INTEGER)) {
      const head = JSON.parse(value as string) as JobHead;
      // The job's runner ended with this node's previous run.
      if (head.detached !== undefined && head.isAskedHere) head.end ??= { at: head.lastAt, how: 'moved' };
      this.#heads.set(head.id, head);
      if (head.space !== undefined) this.#bySpace.set(head.space, head);
    }
  }

  /** The newest first. */
  list(): readonly JobHead[] {
    return [...this.#heads.values()].reverse();
  }

  /** Finds a job by the id of its request or of its space. */
  find(id: string | undefined): JobHead | undefined {
    return id === undefined ? undefined : (this.#heads.get(id) ?? this.#bySpace.get(id));
  }

  notesOf({ id }: JobHead): readonly JobRecord[] {
    const texts = new Map(this.#rowsOf(id).map(({ key, value }) => [key, value as string]));
    for (const [key, text] of this.#unwritten) if (key.startsWith(id)) texts.set(key, text);
    return [...texts.values()].map((text) => JSON.parse(text) as JobRecord).sort((a, b) => a.at - b.at);
  }

  /** The facts so far, while the job runs. */
  poolingOf(head: JobHead): Pooling | undefined {
    return this.#pooling.get(head);
  }

  /** Records a message and returns the job that it belongs to. */
  seeMessage(message: Envelope, isSent: boolean): JobHead | undefined {
    const isAsk = message.type === 'broadcast' && message.job === true && message.space === undefined;
    const head = isAsk
      ? this.#open(message, isSent)
      : (this.find(message.space) ?? this.find(message.thread));
    if (head === undefined) return undefined;
    head.lastAt = this.#nowMs();
    this.#changed.add(head);
    if (message.from === head.asker) this.#applyRequesterMessage(head, message);
    const isForAsker = message.to === head.asker || message.type === 'capability_match';
    const note = isForAsker ? readJobRecord(message) : undefined;
    if (note !== undefined) this.#addNote(head, note);
    return head;
  }

  seeEvent(event: MeshEvent): void {
    const erased = event.kind === 'space-erased' ? this.find(String(event.space)) : undefined;
    if (erased !== undefined) this.#forget([erased]);
    if (event.kind !== 'agent-woken' && event.kind !== 'agents-not-woken') return;
    const head = this.#heads.get(String(event.message));
    this.#lastWoken = head === undefined ? event : undefined;
    if (head === undefined) return;
    const kind = event.kind === 'agent-woken' ? 'heard' : 'asleep';
    const agents = (event.agents ?? [event]) as { agent: string; name: string; similarity: number }[];
    const nearest = agents.toSorted((a, b) => b.similarity - a.similarity).slice(0, asleepMax);
    for (const { agent, name, similarity } of nearest) {
      this.#addNote(head, { id: `${kind} ${agent}`, kind, at: event.atMs, agent, name, similarity });
    }
  }

  /** Marks a job as ended. A reported end may replace a presumed one, but `onEnd` is called only the first time. */
  end(head: JobHead, end: NonNullable<JobHead['end']>): void {
    const isFirst = head.end === undefined;
    head.end = end;
    this.#pooling.delete(head);
    this.#changed.add(head);
    if (isFirst) this.#onEnd(head);
  }

  /** Ends inactive jobs, writes pending changes and evicts the oldest jobs. @throws AmpError AMP-1301 */
  flush(): void {
    for (const head of this.#heads.values()) {
      const hasTeam = head.space !== undefined;
      const how = hasTeam ? 'abandoned' : 'no-team';
      const silentMs = hasTeam ? abandonedMs : teamlessMs;
      if (head.end === undefined && this.#nowMs() - head.lastAt > silentMs) {
        this.end(head, { at: head.lastAt, how });
      }
    }
    const writes: Write[] = [
      ...[...this.#changed].map((head) => ({
        bucket: buckets.heads,
        key: head.id,
        value: JSON.stringify(head),
      })),
      ...[...this.#unwritten].map(([key, value]) => ({ bucket: buckets.notes, key, value })),
    ];
    this.#changed.clear();
    this.#unwritten.clear();
    if (writes.length > 0) this.#store.commit(writes);
    if (this.#heads.size > jobsMax) this.#forgetOldest();
  }

  dropBefore(beforeMs: number): void {
    this.#forget([...this.#heads.values()].filter(({ lastAt }) => lastAt < beforeMs));
  }

  /** Evicts jobs over the limit: merely observed jobs first, running jobs last. */
  #forgetOldest(): void {
    const worth = ({ end, space, isAskedHere }: JobHead) =>
      2 * Number(end === undefined) + Number(space !== undefined || isAskedHere);
    this.#forget([...this.#heads.values()].sort((a, b) => worth(a) - worth(b)).slice(0, -jobsMax));
  }

  #forget(gone: readonly JobHead[]): void {
    for (const head of gone) {
      this.#heads.delete(head.id);
      this.#bySpace.delete(head.space ?? '');
      this.#changed.delete(head);
      for (const key of this.#unwritten.keys()) if (key.startsWith(head.id)) this.#unwritten.delete(key);
    }
    this.#store.commit(
      gone.flatMap(({ id }) => [
        { bucket: buckets.heads, key: id, value: null },
        ...this.#rowsOf(id).map(({ key }) => ({ bucket: buckets.notes, key, value: null })),
      ]),
    );
  }

  #open(ask: EnvelopeOf<'broadcast'>, isAskedHere: boolean): JobHead {
    const id = ask.thread ?? ask.id;
    const known = this.find(id);
    if (isAskedHere && known?.detached !== undefined && known.asker === ask.from && ask.to === ask.from) {
      // This node has taken over the detached job.
      known.isAskedHere = true;
      delete known.end;
    }
    if (known !== undefined) return known;
    const { from: asker, name: askerName, at, trace, attachments: files } = ask;
    const query = ask.query.slice(0, 1_000).toWellFormed();
    const detached = ask.ext?.[detachedMark];
    const head = {
      id,
      detached: typeof detached === 'string' && messageIdPattern.test(detached) ? detached : undefined,
      query,
      files,
      asker,
      askerName,
      isAskedHere,
      at,
      trace,
      lastAt: at,
      noteCount: 0,
      spent: {},
    };
    this.#heads.set(id, head);
    if (this.#lastWoken !== undefined) this.seeEvent(this.#lastWoken);
    return head;
  }

  #applyRequesterMessage(head: JobHead, message: Envelope): void {
    const { space, at, id, to } = message;
    const pooling = head.isAskedHere && readPooling(message);
    if (pooling) this.#pooling.set(head, pooling);
    if (message.type === 'dissolve' && space === head.space) {
      this.end(head, { at, how: message.reason.slice(0, 40) });
    }
    const isSeeking = head.isAskedHere && head.space === undefined && head.end === undefined;
    if (isSeeking && message.type === 'cancel' && message.task === head.id) {
      this.end(head, { at, how: message.reason?.slice(0, 40) ?? 'no-team' });
    }
    if (message.type !== 'invite' || typeof to !== 'string' || space === undefined) return;
    if (head.space === undefined && this.find(space) === undefined) {
      head.space = space;
      delete head.end;
      this.#bySpace.set(space, head);
    }
    if (to !== head.asker) this.#addNote(head, { id, kind: 'invited', at, agent: to });
  }

  #addNote(head: JobHead, note: JobRecord): void {
    const key = `${head.id}/${note.agent} ${note.id}`;
    const before = this.#unwritten.get(key) ?? (this.#store.get(buckets.notes, key) as string | undefined);
    if (before !== undefined && note.kind !== 'spent') return;
    if (before === undefined && head.noteCount >= notesMax) return;
    if (before === undefined) head.noteCount += 1;
    this.#unwritten.set(key, JSON.stringify(note));
    this.#changed.add(head);
    if (note.spent === undefined) return;
    const old = sumSpent([before === undefined ? undefined : (JSON.parse(before) as JobRecord).spent]);
    const replaced = { calls: -old.calls, tokens: -old.tokens, cost: -old.cost };
    head.spent[note.agent] = sumSpent([head.spent[note.agent], replaced, note.spent]);
  }

  /** Whether the job has reached its note limit, so that further notes and their costs are dropped. */
  isFull(head: JobHead): boolean {
    return head.noteCount >= notesMax;
  }

  #rowsOf(id: string) {
    return this.#store.scan(buckets.notes, `${id}/`, `${id}0`, notesMax);
  }
}
