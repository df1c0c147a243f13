/** Cut links, as TCP connections experience them: data waits for a short cut to end, and a long one closes the connection. */
import type { SimKernel } from '../clock/kernel.ts';

/** Selects packets by the indexes of their sender and receiver. */
export type Links = (from: number, to: number) => boolean;

/** A real node closes a connection after this much silence (`connection-watch.ts`). */
export const silentConnectionMs = 15_000;
/** Without acknowledgements, TCP sends no new data after its first retransmission timeout. */
const retransmissionMs = 500;

interface Cut {
  readonly links: Links;
  readonly sinceMs: number;
  isClosed: boolean;
  /** The packets that TCP would deliver if the link returned. */
  readonly stalled: (() => void)[];
}

export class LinkCuts {
  readonly #kernel: SimKernel;
  readonly #onChange: () => void;
  #cuts: Cut[] = [];

  /** `onChange` is called when {@link isClosed} has changed. */
  constructor(kernel: SimKernel, onChange: () => void) {
    this.#kernel = kernel;
    this.#onChange = onChange;
  }

  /** Returns a function that ends the cut. */
  add(links: Links, closesAfterMs = silentConnectionMs): () => void {
    const cut: Cut = { links, sinceMs: this.#kernel.nowMs(), isClosed: false, stalled: [] };
    this.#cuts.push(cut);
    const cancel = this.#kernel.schedule(cut.sinceMs + closesAfterMs, () => {
      cut.isClosed = true;
      cut.stalled.length = 0;
      this.#onChange();
    });

    return () => {
      cancel();
      this.#cuts = this.#cuts.filter((candidate) => candidate !== cut);
      if (cut.isClosed) this.#onChange();
      for (const send of cut.stalled.splice(0)) send();
    };
  }

  isCut(from: number, to: number): boolean {
    return this.#find(from, to) !== undefined;
  }

  isClosed(a: number, b: number): boolean {
    return this.#cuts.some(({ isClosed, links }) => isClosed && (links(a, b) || links(b, a)));
  }

  /** Calls `send` now, or when the link returns. On a closed connection the transport reports the failure. */
  transmit(from: number, to: number, send: () => void): void {
    const cut = this.#find(from, to);
    if (cut === undefined || this.isClosed(from, to)) send();
    else cut.stalled.push(() => this.transmit(from, to, send));
  }

  #find(from: number, to: number): Cut | undefined {
    return this.#cuts.find(
      ({ links, sinceMs }) =>
        links(from, to) || (links(to, from) && this.#kernel.nowMs() > sinceMs + retransmissionMs),
    );
  }
}
