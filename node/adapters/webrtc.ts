/**
 * WebRTC for direct connections between two nodes behind NATs. It costs memory, so a node loads it only when it knows a
 * STUN server and needs one.
 */
import type { Libp2p, Startable, Transport } from '@libp2p/interface';
import { AmpError } from '../../protocol/errors.ts';
import { componentsOf } from './libp2p-patches/libp2p-inside.ts';

/** In a node's features, followed by the UDP port on which it answers STUN requests. */
export const stunFeature = 'stun:';
/** In the features of a node that has loaded WebRTC. */
export const webRtcFeature = 'webrtc';

export class WebRtc {
  /** Whether WebRTC runs. */
  isOn = false;
  /** Why WebRTC could not be loaded. */
  failure: string | undefined;
  /** The STUN servers as `host:port`. No other server is contacted. */
  servers: readonly string[] = [];
  readonly #libp2p: Libp2p;
  #loading: Promise<void> | undefined;
  #transport: (Transport & Startable) | undefined;

  constructor(libp2p: Libp2p) {
    this.#libp2p = libp2p;
  }

  /**
   * Adds the transport to the running node. Idempotent.
   * @throws AmpError AMP-1501 if its native library is missing
   */
  start(): Promise<void> {
    this.#loading ??= this.#load();
    return this.#loading;
  }

  async stop(): Promise<void> {
    // A failed load was already reported to the caller of `start`.
    await this.#loading?.catch(() => undefined);
    this.isOn = false;
    await this.#transport?.stop();
    // Shut the WebRTC library down, or its threads would keep the process alive.
    if (this.#transport !== undefined) Reflect.get(this.#transport, 'shutdownController').abort();
  }

  async #load(): Promise<void> {
    const { webRTC } = await import('@libp2p/webrtc').catch((cause: unknown) => {
      this.failure = 'the optional package node-datachannel is missing, or does not support this system';
      throw new AmpError('AMP-1501', `WebRTC is not available: ${this.failure}.`, { name: 'stun' }, cause);
    });
    const components = componentsOf(this.#libp2p);
    const rtcConfiguration = () => ({
      iceServers: this.servers.map((server) => ({ urls: `stun:${server}` })),
    });
    this.#transport = webRTC({ rtcConfiguration })(components as never) as Transport & Startable;
    components.transportManager.add(this.#transport);
    await this.#transport.start();
    this.isOn = true;
  }
}
