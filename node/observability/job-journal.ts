/** The latest jobs that this node's agents asked or heard of, with their notes. Written once a second, not with each message. */

import { messageIdPattern } from '../../protocol/message-id.ts';
import type { Envelope, EnvelopeOf } from '../../protocol/messages.ts';
import { detachedMark } from '../../protocol/own-marks.ts';
import type { Store, Write } from '../../protocol/ports.ts';
import type { MeshEvent } from '../runtime/core/index.ts';
import { type JobNote, readJobNote, type Spent, sumSpent } from './job-note.ts';

export interface JobHead {
  /** Of the ask. */
  readonly id: string;
  readonly query: string;
  readonly files: Envelope['attachments'];
  readonly asker: string;
  readonly askerName: string | undefined;
  /** The detached job that the asker says this team works for. */
  readonly detached?: string | undefined;
  /** Only the asker's node sees all offers and costs. */
  isAskedHere: boolean;
  readonly at: number;
  /** The `trace` that the ask came with. */
  readonly trace: string | undefined;
  /** When its last sign of life came. */
  lastAt: number;
  space?: string | undefined;
  end?: { readonly at: number; readonly how: string; readonly why?: string };
  noteCount: number;
  /** By agent. */
  readonly spent: Record<string, Spent>;
}

const buckets = { heads: 'job-heads', notes: 'job-notes' } as const;
/** Judgement: more than a person pages through, in about a megabyte. */
const jobsMax = 300;
const notesMax = 2_000;
/** Of the agents that an ask did not wake, the nearest are noted. */
const asleepMax = 20;
/** An ask that has no team after so long without a word gets none: no agent may judge for longer in silence. */
const teamlessMs = 65_000;
/** Judgement: five times the silence after which an asker ends its job. */
const abandonedMs = 300_000;

export class JobJournal {
  readonly #store: Store;
  readonly #nowMs: () => number;
  readonly #onEnd: (head: JobHead) => void;
  readonly #heads = new Map<string, JobHead>();
  readonly #bySpace = new Map<string, JobHead>();
  readonly #changed = new Set<JobHead>();
  readonly #unwritten = new Map<string, string>();
  /** The first agent is woken before its node has seen the ask. */
  #lastWoken: MeshEvent | undefined;

  constructor(store: Store, nowMs: () => number, onEnd: (head: JobHead) => void) {
    this.#store = store;
    this.#nowMs = nowMs;
    this.#onEnd = onEnd;
    for (const { value } of store.scan(buckets.heads, '', '', Number.MAX_SAFE_INTEGER)) {
      const head = JSON.parse(value as string) as JobHead;
      // Its carrier ended with this node's last run.
      if (head.detached !== undefined && head.isAskedHere) head.end ??= { at: head.lastAt, how: 'moved' };
      this.#heads.set(head.id, head);
      if (head.space !== undefined) this.#bySpace.set(head.space, head);
    }
  }

  /** The newest first. */
  list(): readonly JobHead[] {
    return [...this.#heads.values()].reverse();
  }

  /** By the id of its ask or of its space. */
  find(id: string | undefined): JobHead | undefined {
    return id === undefined ? undefined : (this.#heads.get(id) ?? this.#bySpace.get(id));
  }

  notesOf({ id }: JobHead): readonly JobNote[] {
    const texts = new Map(this.#rowsOf(id).map(({ key, value }) => [key, value as string]));
    for (const [key, text] of this.#unwritten) if (key.startsWith(id)) texts.set(key, text);
    return [...texts.values()].map((text) => JSON.parse(text) as JobNote).sort((a, b) => a.at - b.at);
  }

  /** Answers with the job that the message belongs to. */
  seeMessage(message: Envelope, isSent: boolean): JobHead | undefined {
    const isAsk = message.type === 'broadcast' && message.job === true && message.space === undefined;
    const head = isAsk
      ? this.#open(message, isSent)
      : (this.find(message.space) ?? this.find(message.thread));
    if (head === undefined) return undefined;
    head.lastAt = this.#nowMs();
    this.#changed.add(head);
    if (message.from === head.asker) this.#hearAsker(head, message);
    const isForAsker = message.to === head.asker || message.type === 'capability_match';
    const note = isForAsker ? readJobNote(message) : undefined;
    if (note !== undefined) this.#keep(head, note);
    return head;
  }

  seeEvent(event: MeshEvent): void {
    if (event.kind !== 'agent-woken' && event.kind !== 'agents-not-woken') return;
    const head = this.#heads.get(String(event.message));
    this.#lastWoken = head === undefined ? event : undefined;
    if (head === undefined) return;
    const kind = event.kind === 'agent-woken' ? 'heard' : 'asleep';
    const agents = (event.agents ?? [event]) as { agent: string; name: string; similarity: number }[];
    const nearest = agents.toSorted((a, b) => b.similarity - a.similarity).slice(0, asleepMax);
    for (const { agent, name, similarity } of nearest)
      this.#keep(head, { id: `${kind} ${agent}`, kind, at: event.atMs, agent, name, similarity });
  }

  /** The asker's own word may follow an end that was only presumed; `onEnd` hears the first. */
  end(head: JobHead, end: NonNullable<JobHead['end']>): void {
    const isFirst = head.end === undefined;
    head.end = end;
    this.#changed.add(head);
    if (isFirst) this.#onEnd(head);
  }

  /** End the jobs that fell silent, forget the oldest, and write. @throws AmpError AMP-1301 */
  flush(): void {
    for (const head of this.#heads.values()) {
      const [how, silentMs] = head.space === undefined ? ['no-team', teamlessMs] : ['abandoned', abandonedMs];
      if (head.end === undefined && this.#nowMs() - head.lastAt > silentMs)
        this.end(head, { at: head.lastAt, how });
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

  /** Jobs that were only heard of go first, running ones last. */
  #forgetOldest(): void {
    const worth = ({ end, space, isAskedHere }: JobHead) =>
      2 * Number(end === undefined) + Number(space !== undefined || isAskedHere);
    const gone = [...this.#heads.values()].sort((a, b) => worth(a) - worth(b)).slice(0, -jobsMax);
    for (const { id, space = '' } of gone) {
      this.#heads.delete(id);
      this.#bySpace.delete(space);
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
      // This node carries it on.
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

  #hearAsker(head: JobHead, message: Envelope): void {
    const { space, at, id, to } = message;
    if (message.type === 'dissolve' && space === head.space)
      this.end(head, { at, how: message.reason.slice(0, 40) });
    if (message.type !== 'invite' || typeof to !== 'string' || space === undefined) return;
    if (head.space === undefined && this.find(space) === undefined) {
      head.space = space;
      delete head.end;
      this.#bySpace.set(space, head);
    }
    if (to !== head.asker) this.#keep(head, { id, kind: 'invited', at, agent: to });
  }

  #keep(head: JobHead, note: JobNote): void {
    const key = `${head.id}/${note.agent} ${note.id}`;
    const before = this.#unwritten.get(key) ?? (this.#store.get(buckets.notes, key) as string | undefined);
    if (before !== undefined && note.kind !== 'spent') return;
    if (before === undefined && head.noteCount >= notesMax) return;
    if (before === undefined) head.noteCount += 1;
    this.#unwritten.set(key, JSON.stringify(note));
    this.#changed.add(head);
    if (note.spent === undefined) return;
    const old = sumSpent([before === undefined ? undefined : (JSON.parse(before) as JobNote).spent]);
    const replaced = { calls: -old.calls, tokens: -old.tokens, cost: -old.cost };
    head.spent[note.agent] = sumSpent([head.spent[note.agent], replaced, note.spent]);
  }

  /** Whether further notes, and the costs in them, are left out. */
  isFull(head: JobHead): boolean {
    return head.noteCount >= notesMax;
  }

  #rowsOf(id: string) {
    return this.#store.scan(buckets.notes, `${id}/`, `${id}0`, notesMax);
  }
}
