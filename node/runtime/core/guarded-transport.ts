/** The transport as the services see it. No service can send a packet past its guard. */
import type { NodeId } from '../../../protocol/brand.ts';
import type { LinkPolicy, Transport, TransportEvent } from '../../../protocol/ports.ts';

export interface TransportGuard extends LinkPolicy {
  maySend(to: NodeId, bytes: Uint8Array): boolean;
  /** @param text a signed message for an agent on that node */
  mayMail(to: NodeId, text: string): boolean;
}

export class GuardedTransport {
  readonly #port: Transport;
  guard: TransportGuard | undefined;

  constructor(port: Transport) {
    this.#port = port;
  }

  start(listener: (event: TransportEvent) => void): void {
    this.#port.start(listener, this.guard);
  }

  send(to: NodeId, bytes: Uint8Array): void {
    if (this.guard?.maySend(to, bytes) !== false) this.#port.send(to, bytes);
  }

  publish(topic: string, bytes: Uint8Array): void {
    if (this.guard?.mayHear(this.#port.self, topic) !== false) this.#port.publish(topic, bytes);
  }

  subscribe(topic: string): void {
    this.#port.subscribe(topic);
  }

  unsubscribe(topic: string): void {
    this.#port.unsubscribe(topic);
  }

  peers(): readonly NodeId[] {
    return this.#port.peers();
  }

  get bytesMax(): number {
    return this.#port.bytesMax;
  }

  get featuresOf(): Transport['featuresOf'] {
    return this.#port.featuresOf?.bind(this.#port);
  }

  get clockAheadMs(): Transport['clockAheadMs'] {
    return this.#port.clockAheadMs?.bind(this.#port);
  }

  get lags(): Transport['lags'] {
    return this.#port.lags?.bind(this.#port);
  }

  receivedCountOf(node: NodeId): number | undefined {
    return this.#port.receivedCountOf?.(node);
  }

  reserveConnections(count: number): void {
    this.#port.reserveConnections?.(count);
  }

  keepConnection(node: NodeId): void {
    this.#port.keepConnection?.(node);
  }

  get roundTrips(): Transport['roundTrips'] {
    return this.#port.roundTrips?.bind(this.#port);
  }
}
