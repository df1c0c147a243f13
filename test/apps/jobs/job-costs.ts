/** Counts what operations cost the nodes of a simulated mesh, where the counts are exact. */
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { pass } from '../../harness/flow-mesh.ts';

const none = { socketMessages: 0, signatures: 0, commits: 0, storedBytes: 0, packetBytes: 0 };
export type Costs = typeof none;

/** What an idle mesh sends too. */
const idleMessage = /^\{"type":"(ping|pong|queue|found","request":"\w+","what":"claim)"/;
const jobSignature =
  /^amp\/1\/(envelope|credential|delegation|members|play|outcome|decision|ballot|tie|frame)/;
const idlePacket = /beacon|"keep|"kind":"digest","source"|"(packet|machine)":"attachments"/;

/** `onMessage` is called with the number of each socket message. */
export function createCostMeter(onMessage?: (count: number) => void) {
  const total = { ...none };
  /** By node: every text that it has stored or passed to an agent. */
  const texts = new Map<string, string[]>();

  /** Returns `port` with a listener before each call of the named methods. */
  function observe<Port extends object>(
    port: Port,
    listeners: Record<string, (...given: never[]) => void>,
  ): Port {
    return new Proxy(port, {
      get(target, name: string) {
        const member = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (...given: never[]) => {
          if (Object.hasOwn(listeners, name)) listeners[name]!(...given);
          return member.apply(target, given);
        };
      },
    });
  }

  function onSocket(text: string): void {
    if (idleMessage.test(text)) return;
    total.socketMessages += 1;
    onMessage?.(total.socketMessages);
  }

  function onPacket(bytes: Uint8Array, copies: number): void {
    const text = Buffer.from(bytes).toString();
    if (!idlePacket.test(text)) total.packetBytes += copies * bytes.length;
  }

  const makePeer: typeof createMeshPeer = (parts, init) => {
    const seen = texts.get(init.nodeName) ?? [];
    texts.set(init.nodeName, seen);
    const peer = createMeshPeer(
      {
        ...parts,
        keys: observe(parts.keys, {
          sign(_: string, bytes: Uint8Array) {
            total.signatures += Number(jobSignature.test(Buffer.from(bytes).toString()));
          },
        }),
        store: observe(parts.store, {
          commit(writes: { key: string; value: string | Uint8Array | null }[]) {
            total.commits += 1;
            for (const { key, value } of writes) {
              total.storedBytes += value === null ? 0 : key.length + value.length;
              seen.push(String(value));
            }
          },
        }),
        transport: observe(parts.transport, {
          send: (_: string, bytes: Uint8Array) => onPacket(bytes, 1),
          // A publication reaches every other node at least once.
          publish: (_: string, bytes: Uint8Array) => onPacket(bytes, texts.size - 1),
        }),
      },
      { ...init, trailMax: 20_000 },
    );
    const { agents } = peer;
    const receive = agents.receive.bind(agents);
    const connect = agents.connect.bind(agents);
    agents.receive = (agent, text, ...rest) => {
      onSocket(text);
      return receive(agent, text, ...rest);
    };
    agents.connect = (agent, link, facts) => {
      const send = link.send.bind(link);
      link.send = (text: string) => {
        onSocket(text);
        seen.push(text);
        return send(text);
      };
      return connect(agent, link, facts);
    };
    return peer;
  };

  /** The costs of `work` and of what follows it, divided by `count`. */
  async function measure(count: number, work: () => Promise<unknown>): Promise<Costs> {
    await pass(30_000);
    const start = { ...total };
    await work();
    await pass(5_000);
    const kinds = Object.keys(none) as (keyof Costs)[];
    return Object.fromEntries(kinds.map((kind) => [kind, (total[kind] - start[kind]) / count])) as Costs;
  }

  return { makePeer, measure, texts, total };
}
