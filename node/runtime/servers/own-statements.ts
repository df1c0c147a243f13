/**
 * An agent signs where it runs, and its node does not confirm that. A server could thus invent agents on other
 * machines, so a node takes from it only what is about the server itself, or what an operator or a member has signed.
 */
import { capabilityForm } from '../../../discovery/capability-record.ts';
import { beaconForm } from '../../../discovery/presence.ts';
import { type RecordForm, readRecordText } from '../../../discovery/signed-record.ts';
import type { PacketOf, PeerCore } from '../core/index.ts';
import type { TokenService } from '../tokens/index.ts';

type MachinePacket = PacketOf<'machine'>;

/** Returns the packet without the statements that `server` may not make. An unchanged packet is the same object. */
export function keepOwnStatements(
  { core, tokens }: { readonly core: PeerCore; readonly tokens: TokenService },
  server: string,
  packet: MachinePacket,
): MachinePacket | undefined {
  const { machine, body } = packet;

  function readNode<Body extends { node: string; sig: string }>(
    form: RecordForm<Body>,
    text: unknown,
  ): string {
    const read = readRecordText(form, text, { keys: core.keys, memo: core.decoding.records });
    return read.ok ? read.value.body.node : '';
  }

  function keep(field: string, isKept: (item: Record<string, unknown>) => boolean): MachinePacket {
    const items = body[field];
    if (!Array.isArray(items)) return packet;
    return { ...packet, body: { ...body, [field]: items.filter((item) => isKept(Object(item))) } };
  }

  if (machine === 'beacon') return readNode(beaconForm, body.bytes) === server ? packet : undefined;
  if (machine === 'capability') return readNode(capabilityForm, body.record) === server ? packet : undefined;

  // Another server's admission, forwarded without its limits, would make that one a trusted machine.
  if (machine === 'tokens' && !core.servers.hasSelf) {
    return keep('admissions', ({ node, admitted }) => admitted === false || core.servers.has(String(node)));
  }

  // In the DHT, a server holds the records of other nodes, and answers searches with them.
  if (machine !== 'index' || body.kind === 'ranked') return packet;
  if (body.kind === 'beacons') {
    return keep('beacons', ({ bytes }) => tokens.admissions.admits(readNode(beaconForm, bytes)));
  }
  return keep('records', ({ record }) => readNode(capabilityForm, record) === server);
}
