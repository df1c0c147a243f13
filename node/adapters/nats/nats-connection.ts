/** The connection to NATS that all logs of a node share. It opens on first use, and again after it has closed. */
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import {
  JetStreamApiError,
  type JetStreamClient,
  type JetStreamManager,
  jetstream,
  jetstreamManager,
} from '@nats-io/jetstream';
import { connect, credsAuthenticator, type NatsConnection } from '@nats-io/transport-node';
import type { NatsTarget } from './nats-settings.ts';

export interface NatsSession {
  readonly connection: NatsConnection;
  readonly client: JetStreamClient;
  /** A client with the longer timeout for files. */
  readonly fileClient: JetStreamClient;
  readonly manager: JetStreamManager;
}

/** A request to a server that has just died is never answered. Every request is safe to repeat. */
const requestTimeoutMs = 2_000;
const fileTimeoutMs = 30_000;

export class SharedConnection {
  readonly #target: NatsTarget;
  #session: Promise<NatsSession> | undefined;
  #isClosed = false;
  #isHandshakeFirst = false;

  constructor(target: NatsTarget) {
    this.#target = target;
  }

  /** Runs `work` on the connection, and words its errors for an operator. */
  async use<Result>(work: (session: NatsSession) => Promise<Result>): Promise<Result> {
    this.#session ??= this.#open();
    const opening = this.#session;
    let session: NatsSession | undefined;
    try {
      session = await opening;
      return await work(session);
    } catch (error) {
      if (this.#session === opening && session?.connection.isClosed() !== false) this.#session = undefined;
      const { name, message } = error as Error;
      // The client library reports every request that nobody receives under this name.
      const reason =
        name === 'JetStreamNotEnabled'
          ? 'JetStream or the stream is unavailable (a leaf server needs "?domain=NAME" in the URL)'
          : message;
      throw new Error(`NATS at ${this.#target.servers.join(', ')}: ${reason}.`, { cause: error });
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // A connection that failed needs no closing.
    await this.#session?.then(
      ({ connection }) => connection.close(),
      () => undefined,
    );
  }

  async #open(): Promise<NatsSession> {
    const connection = await this.#connect(this.#isHandshakeFirst).catch(async (error: Error) => {
      if (!this.#target.isTls) throw error;
      // A server with `handshake_first` sends nothing until the client starts TLS, so it cannot say that it needs TLS
      // first.
      const other = await this.#connect(!this.#isHandshakeFirst).catch((second: Error) => {
        throw error.name === 'TimeoutError' ? second : error;
      });
      this.#isHandshakeFirst = !this.#isHandshakeFirst;
      return other;
    });
    const options = { timeout: requestTimeoutMs, checkAPI: false, ...this.#target.domain };
    return {
      connection,
      manager: await jetstreamManager(connection, options),
      client: jetstream(connection, options),
      fileClient: jetstream(connection, { ...options, timeout: fileTimeoutMs }),
    };
  }

  async #connect(handshakeFirst: boolean): Promise<NatsConnection> {
    if (this.#isClosed) throw new Error('the node is stopping');
    const { servers, login, creds, isTls } = this.#target;
    return connect({
      servers,
      name: 'ampmesh',
      ...login,
      ...(creds && { authenticator: credsAuthenticator(creds) }),
      ...(isTls && { tls: { ...createTlsOptions(servers), handshakeFirst } }),
      timeout: requestTimeoutMs,
      maxReconnectAttempts: -1,
      reconnectTimeWait: 250,
      pingInterval: 2 * requestTimeoutMs,
      noAsyncTraces: true,
    });
  }
}

export function hasCode(error: unknown, ...codes: readonly number[]): boolean {
  return error instanceof JetStreamApiError && codes.includes(error.code);
}

/**
 * The client library gives Node.js no name for a server that it reaches by IP address, so the certificate would be
 * checked against `localhost`. This checks it against the configured hosts instead.
 */
function createTlsOptions(servers: readonly string[]): object {
  const hosts = servers.map((server) => server.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1'));
  return {
    checkServerIdentity(name, certificate) {
      const names = hosts.includes(name) ? [name] : hosts;
      const errors = names.map((name) => checkServerIdentity(name, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  } satisfies ConnectionOptions;
}
