/**
 * Gossipsub answers a request for several messages (IWANT) with one packet, and a receiver that bounds packets
 * closes the stream of a peer that sends a longer one. So honest nodes must cut their answers. A packet with
 * too long a list is dropped whole, grafts included, so lists of ids and of messages are cut too.
 */

/** Below the receiver's limit by the headers and signatures of the messages. */
const answerBytesMax = 192 * 1024;

/** Ids in one list, and messages in one packet, that nodes of the first release take. */
const listLengthMax = 200;

/** So many messages are asked for only once in a heartbeat. */
const askedMax = 5_000;

interface IdList {
  readonly messageIDs: readonly Uint8Array[];
}

/** A message as gossipsub keeps it. */
interface KeptMessage {
  readonly data?: Uint8Array | undefined;
}

/** The parts of gossipsub's class that its interface leaves out. */
interface GossipAnswering<Message extends KeptMessage> {
  readonly heartbeatTicks: number;
  msgIdToStrFn(id: Uint8Array): string;
  handleIWant(peer: string, wanted: unknown): readonly Message[];
  handleIHave(peer: string, offered: unknown): readonly IdList[];
  pushGossip(peer: string, offer: IdList): void;
  sendRpc(peer: string, packet: { subscriptions: never[]; messages: readonly Message[] }): boolean;
}

/** From now on this gossipsub answers in packets that its own limits would let in. */
export function limitGossipAnswers(pubsub: unknown): void {
  const inside = pubsub as GossipAnswering<KeptMessage>;
  const answerAll = inside.handleIWant.bind(inside);
  inside.handleIWant = (peer, wanted) => {
    const [first = [], ...rest] = cutByBytes(answerAll(peer, wanted), answerBytesMax);
    for (const messages of rest) inside.sendRpc(peer, { subscriptions: [], messages });
    return first;
  };
  const wantAll = inside.handleIHave.bind(inside);
  // Gossipsub asks each neighbour that offers a message, and over a slow link all do so before the first has answered.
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

/** Runs of messages of at most `bytesMax` together; a longer message is a run of its own. */
export function cutByBytes<Message extends KeptMessage>(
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
