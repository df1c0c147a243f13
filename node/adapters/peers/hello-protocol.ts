/**
 * The protocol `/amp/<mesh>/hello/1`, which asks a neighbour for its name, features, clock time and connections. Each
 * side sends one JSON frame, and readers ignore unknown fields.
 */
import { connect } from 'node:net';
import type { Connection, Stream } from '@libp2p/interface';
import * as z from 'zod';
import { readUtf8, utf8 } from '../../../protocol/bytes.ts';
import { encodeFrames } from '../frame-reader.ts';
import { readFrames, whileOpen } from '../record-protocol.ts';
import { addressesMax, ipOf, isRelayed } from './addresses.ts';

export const neighboursListedMax = 32;
const helloBytesMax = 256 * 1024;
const callBackMs = 4_000;

const addresses = z.array(z.string().max(400)).max(addressesMax);

/** A hash of the ids of a node and all its neighbours. It is equal on all nodes of a fully connected mesh. */
const circle = z.string().max(64).optional();

/** True while other nodes cannot dial the sender, so that it does not serve the DHT. */
const isDhtClient = z.boolean().optional();

const question = z.object({
  circle,
  isDhtClient,
  nowMs: z.number(),
  addresses,
  /** True if the sender has found that the direct path between the two drops large packets. */
  isPathStalled: z.boolean().optional(),
  /** Asks the receiver to test whether the sender can be dialed. */
  wantsCall: z.boolean().optional(),
  /** False if the sender does not need the list of neighbours, which is most of a reply. */
  wantsNeighbours: z.boolean().optional(),
});
export type HelloQuestion = z.infer<typeof question>;

const answer = z.object({
  circle,
  isDhtClient,
  name: z.string().max(128),
  release: z.string().max(64),
  features: z.array(z.string().max(64)).max(64),
  /** True while the node can store nothing, and so drops messages. */
  isDiskFull: z.boolean().optional(),
  /** When the request arrived (`heardAtMs`) and when this reply was sent (`nowMs`). */
  heardAtMs: z.number(),
  nowMs: z.number(),
  addresses,
  /** Nodes with a direct connection. */
  neighbours: z.array(z.object({ node: z.string().max(64), addresses })).max(neighboursListedMax),
  call: z.object({ seenAs: z.string().max(64), result: z.string().max(32) }).optional(),
});
export type HelloAnswer = z.infer<typeof answer>;

export function askHello(stream: Stream, asked: HelloQuestion, signal: AbortSignal): Promise<HelloAnswer> {
  return whileOpen(stream, signal, async () => {
    const [heard] = await Promise.all([readJson(stream), writeJson(stream, asked, signal)]);
    return answer.parse(heard);
  });
}

export function answerHello(
  stream: Stream,
  reply: (asked: HelloQuestion) => Promise<HelloAnswer>,
  signal: AbortSignal,
): Promise<void> {
  return whileOpen(stream, signal, async () =>
    writeJson(stream, await reply(question.parse(await readJson(stream))), signal),
  );
}

/**
 * Dials the requester back to test its reachability. The result is `reached`, `blocked`, or `translated` if it connects
 * from an address that it does not listen on (NAT). Only the connection's source address is dialed, so a peer cannot
 * direct this node at a third party.
 */
export async function callBack(
  { remoteAddr, direct }: Connection,
  asked: HelloQuestion,
): Promise<HelloAnswer['call']> {
  const seenAs = ipOf(remoteAddr.toString());
  if (!direct || seenAs === undefined || isRelayed(remoteAddr.toString())) return undefined;
  const own = asked.addresses.find(
    (address) => !isRelayed(address) && (ipOf(address) === seenAs || address.startsWith('/dns')),
  );
  const port = Number(/\/tcp\/(\d+)/.exec(own ?? '')?.[1] ?? 0);
  if (port === 0) return { seenAs, result: 'translated' };
  const socket = connect({ host: seenAs, port, timeout: callBackMs });
  const result = await new Promise<string>((resolve) => {
    socket.on('connect', () => resolve('reached'));
    for (const event of ['error', 'timeout']) socket.on(event, () => resolve('blocked'));
  });
  socket.destroy();
  return { seenAs, result };
}

export async function readJson(stream: Stream): Promise<unknown> {
  const [frame = new Uint8Array()] = await readFrames(stream, helloBytesMax, 1);
  return JSON.parse(readUtf8(frame) ?? '');
}

export async function writeJson(stream: Stream, said: object, signal: AbortSignal): Promise<void> {
  stream.send(encodeFrames([utf8(JSON.stringify(said))]));
  await stream.close({ signal });
}
