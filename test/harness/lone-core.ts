/** The core of one peer in virtual time, for testing a single service. Its packets are recorded, and go nowhere. */
import { PeerCore } from '../../node/runtime/core/index.ts';
import type { LocalAgent } from '../../node/runtime/presence/index.ts';
import type { JsonObject } from '../../protocol/json.ts';
import type { Transport } from '../../protocol/ports.ts';
import type { Attachment } from '../../protocol/records.ts';
import { SimKernel } from '../../sim/clock/kernel.ts';
import { createStandInKeys, standInDid } from '../../sim/discovery/stand-ins.ts';
import { createSimClock, createSimDisk, createSimRng } from '../../sim/shell/index.ts';
import { partial } from './partial.ts';

interface SentPacket {
  /** A node or a topic. */
  readonly to: string;
  readonly body: JsonObject;
}

/** Node 0 is the core itself, and nodes 1 and 2 are its neighbours. */
export const nodeOf = (number: number) => standInDid(number, 'node');

export const idOf = (number: number) => `01900000-0000-7000-8000-${String(number).padStart(12, '0')}`;

export function openLoneCore(overrides: Partial<Transport> = {}) {
  const kernel = new SimKernel();
  const sent: SentPacket[] = [];

  function record(to: string, bytes: Uint8Array): void {
    sent.push({ to, body: JSON.parse(Buffer.from(bytes).toString()).body });
  }

  const transport = partial<Transport>({
    self: nodeOf(0),
    bytesMax: 1024 * 1024,
    publishBytesMax: 128 * 1024,
    peers: () => [nodeOf(1), nodeOf(2)],
    send: record,
    publish: record,
    ...overrides,
  });
  const core = new PeerCore(
    {
      clock: createSimClock(kernel),
      rng: createSimRng(1),
      keys: createStandInKeys(),
      store: createSimDisk().open(),
      transport,
    },
    {
      mesh: 'm',
      nodeName: 'n',
      onFatal(error) {
        throw error;
      },
    },
  );

  /** Lets time pass, commits, and returns the packets since the last call. */
  function run(ms = 0): SentPacket[] {
    kernel.runFor(ms);
    core.turn.flush();
    return sent.splice(0);
  }

  return { core, run };
}

/** A well-formed record without a valid signature. */
export function attachmentOf(agent: number, node: number, name = 'ann'): Attachment {
  return {
    record: 'attachment',
    mesh: 'm',
    agent: standInDid(agent),
    node: nodeOf(node),
    epoch: '0'.repeat(32),
    sessionKey: standInDid(agent),
    scopes: ['votes'],
    seq: 1,
    name,
    at: 1,
    expiresAt: 2,
    sig: 'A'.repeat(86),
  };
}

/** A connected agent of node 0. */
export function localAgent(number: number, name = 'ann', fields: object = {}): LocalAgent {
  return partial({
    did: standInDid(number),
    name,
    isHosted: true,
    link: {},
    attachment: attachmentOf(number, 0, name),
    ...fields,
  });
}
