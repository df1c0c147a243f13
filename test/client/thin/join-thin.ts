/** Thin agents on real sockets. */
import { once } from 'node:events';
import { type ClientOptions, WebSocket } from 'ws';
import type { NodeAddress } from '../../../client.ts';
import { type Frame, NodeError, ThinClient, type ThinHandlers } from './thin-client.ts';

export interface ThinSocket {
  readonly socket: WebSocket;
  readonly client: ThinClient;
  readonly call: ThinClient['call'];
  /** Resolves with the close code. */
  readonly closed: Promise<number>;
}

export interface JoinedThin extends ThinSocket {
  readonly welcome: Frame;
}

/** Connects, and sends nothing. */
export async function openThin(
  url: string,
  handlers?: ThinHandlers,
  options?: ClientOptions,
  subprotocols: readonly string[] = [],
): Promise<ThinSocket> {
  const socket = new WebSocket(url, ['amp.v1.thin', ...subprotocols], options);
  const client = new ThinClient((text) => socket.send(text), handlers);
  const closed = new Promise<number>((resolve) => socket.on('close', resolve));
  // Most tests expect an error elsewhere, or none.
  client.welcome.promise.catch(() => undefined);
  socket.on('message', (data) => client.receive(String(data)));

  await once(socket, 'open');
  return { socket, client, call: client.call, closed };
}

/** Resolves once the agent has started. The `handlers` of the join are those whose names begin with "on". */
export async function joinThin(
  { url, token }: NodeAddress,
  join: Frame,
  handlers: ThinHandlers = {},
  options?: ClientOptions,
): Promise<JoinedThin> {
  const started = Promise.withResolvers<void>();
  const named = ['onStop', 'onBid', 'onBallot', 'onBroadcast', 'onClaim', 'onFact', 'onMessage'];
  const opened = await openThin(url, { ...handlers, onStart: () => started.resolve() }, options);

  opened.client.send({
    type: 'join',
    token,
    handlers: ['onStart', ...named.filter((name) => name in handlers)],
    ...join,
  });
  const welcome = await opened.client.welcome.promise;
  // The node checks a state key after its welcome.
  const refusal = await Promise.race([
    started.promise,
    opened.closed.then(() => opened.client.frames.at(-1)),
  ]);
  if (refusal !== undefined) throw new NodeError(refusal);
  return { ...opened, welcome };
}
