/**
 * Patches gossipsub to split its replies. Gossipsub answers an IWANT for several messages with one packet, but
 * receivers close the stream on an oversized packet. They also drop a packet with an overlong list entirely, including
 * its GRAFTs, so lists of ids and messages are split too.
 */

/** Stays below the receiver's packet limit, leaving space for message headers and signatures. */
const answerBytesMax = 192 * 1024;

/** Maximum number of ids per list, and of messages per packet, in what this node sends. */
const listLengthMax = 200;

/** Up to this many message ids are tracked, so that each is requested only once per heartbeat. */
const askedMax = 5_000;

interface IdList {
  readonly messageIDs: readonly Uint8Array[];
}

/** A message in gossipsub's cache. */
interface CachedMessage {
  readonly data?: Uint8Array | undefined;
}

/** Internals of the gossipsub class that its public interface omits. */
interface GossipAnswering<Message extends CachedMessage> {
  readonly heartbeatTicks: number;
  msgIdToStrFn(id: Uint8Array): string;
  handleIWant(peer: string, wanted: unknown): readonly Message[];
  handleIHave(peer: string, offered: unknown): readonly IdList[];
  pushGossip(peer: string, offer: IdList): void;
  sendRpc(peer: string, packet: { subscriptions: never[]; messages: readonly Message[] }): boolean;
}

/** Patches a gossipsub instance so that its replies stay within the packet limits that receivers enforce. */
export function limitGossipAnswers(pubsub: unknown): void {
  const inside = pubsub as GossipAnswering<CachedMessage>;
  const answerAll = inside.handleIWant.bind(inside);
  inside.handleIWant = (peer, wanted) => {
    const [first = [], ...rest] = cutByBytes(answerAll(peer, wanted), answerBytesMax);
    for (const messages of rest) inside.sendRpc(peer, { subscriptions: [], messages });
    return first;
  };
  const wantAll = inside.handleIHave.bind(inside);
  // Gossipsub requests a message from every neighbour that offers it. On a slow link, all offer before one delivers.
  const askedAtTick = new Map<string, number>();
  const isDue = (id: Uint8Array) => {
    const key = inside.msgIdToStrFn(id);
    if (askedAtTick.has(key)) return false;
    if (askedAtTick.size < askedMax) askedAtTick.set(key, inside.heartbeatTicks);
    return true;
  };
  inside.handleIHave = (peer, offered) => {
    for (const [key, tick] of askedAtTick) {
      if (tick === inside.heartbeatTicks) break;
      askedAtTick.delete(key);
    }
    return wantAll(peer, offered).flatMap(({ messageIDs }) =>
      cutList({ messageIDs: messageIDs.filter(isDue) }),
    );
  };
  const offer = inside.pushGossip.bind(inside);
  inside.pushGossip = (peer, list) => {
    for (const part of cutList(list)) offer(peer, part);
  };
}

function cutList(list: IdList): readonly IdList[] {
  return Array.from({ length: Math.ceil(list.messageIDs.length / listLengthMax) }, (_, at) => ({
    ...list,
    messageIDs: list.messageIDs.slice(at * listLengthMax, (at + 1) * listLengthMax),
  }));
}

/** Splits messages into batches of at most `bytesMax`. A larger message gets a batch of its own. */
export function cutByBytes<Message extends CachedMessage>(
  messages: readonly Message[],
  bytesMax: number,
): readonly (readonly Message[])[] {
  const runs: Message[][] = [];
  let runBytes = 0;
  for (const message of messages) {
    const bytes = message.data?.length ?? 0;
    const run = runs.at(-1);
    if (run === undefined || runBytes + bytes > bytesMax || run.length >= listLengthMax) {
      runs.push([message]);
      runBytes = bytes;
    } else {
      run.push(message);
      runBytes += bytes;
    }
  }
  return runs;
}
