/** Tells agents that their long call frames have arrived, so that they send further values in frames and not as blobs. */
import type { Did } from '../../../protocol/brand.ts';
import { type Arrivals, arrivalsFeature, callLimits } from '../../../protocol/calls/index.ts';
import type { AgentLink } from '../presence/index.ts';
import type { LineState } from './call-window.ts';
import type { MessagingComponents } from './messaging-components.ts';

const localLine: LineState = { roomBytes: callLimits.roomBytesMin, isSlow: false };

export class ArrivalReports {
  readonly #parts: Pick<MessagingComponents, 'core' | 'presence'>;
  readonly #readers = new WeakSet<AgentLink>();
  /** The arrivals of one turn share a report. */
  readonly #due = new Map<AgentLink, Arrivals>();

  constructor(parts: Pick<MessagingComponents, 'core' | 'presence'>) {
    this.#parts = parts;
  }

  connect(link: AgentLink, features: readonly string[]): void {
    if (features.includes(arrivalsFeature)) this.#readers.add(link);
  }

  /** Omit `line` for a frame that has not left this node. */
  note(sender: Did, line = localLine): void {
    const link = this.#parts.presence.local.get(sender)?.link;
    if (link === undefined || !this.#readers.has(link)) return;

    if (this.#due.size === 0) this.#parts.core.clock.defer(() => this.#send());
    this.#due.set(link, { count: (this.#due.get(link)?.count ?? 0) + 1, ...line });
  }

  #send(): void {
    for (const [link, event] of this.#due) {
      link.send(JSON.stringify({ type: 'event', subscription: arrivalsFeature, event }));
    }
    this.#due.clear();
  }
}
