/**
 * Keeps a burst of long call frames out of the queues to one node, where short frames could not overtake them. Only a
 * window of them is under way, and the others wait here until that node has confirmed earlier ones.
 */
import type { Did } from '../../../protocol/brand.ts';
import { type Arrivals, type CallFrame, callLimits, isBurstCall } from '../../../protocol/calls/index.ts';
import { LineSpeed } from './line-speed.ts';

/** A shorter frame takes no room, and waits only for frames that it must follow. */
const longCharsMin = 2 * 1024;
/** Half a second of 2 Mbit/s. */
const windowCharsMin = 128 * 1024;
/** The window grows to what the line has moved within this time and a round trip. */
const queueMs = 500;
/** So that several confirmations are under way in the smallest window. */
const markChars = windowCharsMin / 4;
/** As much as the transport queues for one node. Beyond it, all frames are passed on. */
const heldCharsMax = 8 * 1024 * 1024;
/** The senders' room covers two round trips, and this much for the nodes' own work. */
const roomMs = 50;
/** A mark or its confirmation can be lost. Without any progress in this time, the window counts as empty. */
export const confirmationMsMax = 2_000;

export interface OutgoingFrame {
  readonly from: Did;
  readonly frame: CallFrame;
  readonly text: string;
}

export type LineState = Omit<Arrivals, 'count'>;

export interface WindowOutput {
  pass(frame: OutgoingFrame): void;
  /** Asks the node to confirm this number once it has the frames before it. */
  mark(sentChars: number): void;
  /** A frame that `isPaced` has arrived. `roomBytes` is its sender's share of the line. */
  report(sender: Did, line: LineState): void;
}

export class CallWindow {
  readonly #output: WindowOutput;
  readonly #held = new Set<OutgoingFrame>();
  /** The number of held frames of each pair of agents, and of each of their calls. */
  readonly #heldCounts = new Map<string, number>();
  readonly #speed = new LineSpeed();
  #heldChars = 0;
  #sentChars = 0;
  #markedChars = 0;
  #confirmedChars = 0;
  /** The open marks. A mark that follows a paced frame names the frame's sender. */
  readonly #marks = new Map<number, { readonly atMs: number; readonly sender: Did | undefined }>();
  /** The number of paced frames of each sender that are held or under way. */
  readonly #pacedCounts = new Map<Did, number>();
  #roundTripMs = confirmationMsMax;
  #moved = { chars: 0, atMs: 0 };
  #progressAtMs = 0;

  constructor(output: WindowOutput) {
    this.#output = output;
  }

  /** When to call `expire`, if frames wait. */
  get dueAtMs(): number | undefined {
    return this.#held.size === 0 ? undefined : this.#progressAtMs + confirmationMsMax;
  }

  send(frame: OutgoingFrame, atMs: number): void {
    if (isPaced(frame)) addCount(this.#pacedCounts, frame.from, 1);

    const mustWait = isLong(frame) && (this.#held.size > 0 || this.#isFull(atMs));
    if (!mustWait && !this.#mustFollow(frame)) return this.#pass(frame, atMs);

    this.#held.add(frame);
    this.#count(frame, 1);
    if (this.#heldChars > heldCharsMax) this.releaseAll(atMs);
  }

  confirm(chars: number, atMs: number): void {
    const markedAtMs = this.#marks.get(chars)?.atMs;
    if (markedAtMs === undefined) return;

    this.#roundTripMs = Math.min(this.#roundTripMs, Math.max(0, atMs - markedAtMs));
    this.#moved = { chars: this.#readMovedChars(atMs) + chars - this.#confirmedChars, atMs };

    this.#speed.noteConfirmed(chars, markedAtMs, atMs);
    const line = { roomBytes: this.#shareRoom(), isSlow: this.#speed.isSlow };
    for (const [mark, { sender }] of this.#marks) {
      if (mark > chars) break;
      if (sender !== undefined) this.#output.report(sender, line);
    }
    this.#free(chars, atMs);
  }

  /** Together, the senders get enough room to fill the line, and no more than this window can hold. */
  #shareRoom(): number {
    const charsPerMs = this.#moved.chars / (queueMs + this.#roundTripMs);
    const lineChars = Math.max(callLimits.roomBytesMin, charsPerMs * (2 * this.#roundTripMs + roomMs));
    return Math.floor(Math.min(heldCharsMax, lineChars) / Math.max(1, this.#pacedCounts.size));
  }

  expire(atMs: number): void {
    if (atMs >= (this.dueAtMs ?? Number.POSITIVE_INFINITY)) this.#free(this.#sentChars, atMs);
  }

  releaseAll(atMs: number): void {
    for (const frame of this.#held) this.#release(frame, atMs);
  }

  /**
   * Frames of one call keep their order. A probe or a status reports on all earlier frames of its two agents, so it
   * follows them. So does a call whose input has moved into a blob during a burst, or it would overtake earlier calls.
   */
  #mustFollow(frame: OutgoingFrame): boolean {
    return (
      this.#held.size > 0 && this.#heldCounts.has(listKeys(frame).at(isBurstCall(frame.frame) ? 0 : -1)!)
    );
  }

  #isFull(atMs: number): boolean {
    return this.#sentChars - this.#confirmedChars >= Math.max(windowCharsMin, this.#readMovedChars(atMs));
  }

  #readMovedChars(atMs: number): number {
    return this.#moved.chars * Math.exp(Math.min(0, this.#moved.atMs - atMs) / (queueMs + this.#roundTripMs));
  }

  #free(chars: number, atMs: number): void {
    this.#confirmedChars = chars;
    this.#progressAtMs = atMs;
    for (const [mark, { sender }] of this.#marks) {
      if (mark > chars) break;
      this.#marks.delete(mark);
      if (sender !== undefined) addCount(this.#pacedCounts, sender, -1);
    }

    for (const frame of this.#held) {
      if (isLong(frame) && this.#isFull(atMs)) return;
      this.#release(frame, atMs);
    }
  }

  #release(frame: OutgoingFrame, atMs: number): void {
    this.#held.delete(frame);
    this.#count(frame, -1);
    this.#pass(frame, atMs);
  }

  #pass(frame: OutgoingFrame, atMs: number): void {
    this.#output.pass(frame);
    if (!isLong(frame)) return;

    this.#sentChars += frame.text.length;
    this.#progressAtMs = atMs;
    const sender = isPaced(frame) ? frame.from : undefined;
    if (sender === undefined && this.#sentChars - this.#markedChars < markChars) return;

    this.#markedChars = this.#sentChars;
    this.#marks.set(this.#sentChars, { atMs, sender });
    this.#output.mark(this.#sentChars);
  }

  #count(frame: OutgoingFrame, change: 1 | -1): void {
    this.#heldChars += change * frame.text.length;
    for (const key of listKeys(frame)) addCount(this.#heldCounts, key, change);
  }
}

function addCount<Key>(counts: Map<Key, number>, key: Key, change: 1 | -1): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

/** Whether the frame's sender waits for the report that it has arrived. */
export function isPaced({ text }: Pick<OutgoingFrame, 'text'>): boolean {
  return text.length > callLimits.pacedBytesMin;
}

export function isLong({ text }: Pick<OutgoingFrame, 'text'>): boolean {
  return text.length > longCharsMin;
}

/** The key of the two agents, and then the key of the call, if the frame belongs to a call. */
function listKeys({ from, frame }: OutgoingFrame): readonly string[] {
  const pair = `${from} ${frame.to}`;
  return 'id' in frame ? [pair, `${pair} ${frame.id}`] : [pair];
}
