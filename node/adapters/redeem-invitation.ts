/** Presents an invitation to an operator node, before the invited node first starts. */
import { tcp } from '@libp2p/tcp';
import { webSockets } from '@libp2p/websockets';
import { multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import { AmpError } from '../../protocol/errors.ts';
import { type InvitationReply, type InvitationRequest, presentInvitation } from './invitation-protocol.ts';
import { protectWithSwarmKey } from './libp2p-patches/swarm-cipher.ts';
import { withoutName } from './peers/addresses.ts';

const dialMs = 20_000;
const machinesAskedMax = 12;
/** A copy reports itself again at its next start. */
const reportMs = 5_000;

/**
 * Asks the inviting node, then the fallbacks and the operator nodes that they name. It asks one machine at a time, or each
 * would spend a use. Redeeming is idempotent. Returns the addresses of the node that has admitted this one.
 * @throws AmpError AMP-1504 if the invitation is refused (with the fact `isRemoved`), AMP-1503 if no node can be reached
 */
export async function redeemInvitation(
  addresses: readonly string[],
  swarmKey: Uint8Array | undefined,
  request: InvitationRequest,
  fallbacks: readonly string[] = [],
): Promise<readonly string[]> {
  const machineOf = (address = '') => address.split('/p2p/')[1];
  const machines = new Map([[machineOf(addresses[0]), addresses]]);
  function add(further: readonly string[]): void {
    for (const [machine, own] of Map.groupBy(further, machineOf)) {
      if (!machines.has(machine) && machines.size < machinesAskedMax) machines.set(machine, own);
    }
  }
  add(fallbacks);

  const failures: string[] = [];
  let refused: InvitationReply | undefined;
  for (const own of machines.values()) {
    const reply = await present(own, swarmKey, request);
    if (Array.isArray(reply)) {
      failures.push(...reply);
      continue;
    }

    if (reply.refusal === undefined) return own;
    // The invitation may be valid although a fallback node does not know it.
    const isInformed = own === addresses || reply.isKnown === true;
    if (isInformed || reply.admission !== undefined) refused = reply;
    if (isInformed && reply.operators === undefined) break;
    add(reply.operators ?? []);
  }

  if (refused !== undefined) {
    throw new AmpError(
      'AMP-1504',
      refused.refusal!,
      { isRemoved: refused.admission !== undefined },
      undefined,
      'Get a new link from "ampmesh invite".',
    );
  }
  throw new AmpError(
    'AMP-1503',
    `The machine that wrote the invitation cannot be reached at ${failures.join(', ')}.`,
    {},
    undefined,
    'Check that it runs and that its firewall allows that port. If it is behind a NAT router, forward the port, run "ampmesh up --address PUBLIC_ADDRESS" there, and invite again.',
  );
}

/** Hands the notice of a copied key to a member, without a connection in that key's name. */
export async function reportCopy(
  addresses: readonly string[],
  swarmKey: Uint8Array | undefined,
  node: InvitationRequest['node'],
  copy: string,
): Promise<void> {
  const request = { id: '', node, name: 'copy', proof: '', copy };
  await present(addresses, swarmKey, request, reportMs, ({ refusal }) => refusal === undefined);
}

/** Returns the signed record that has ended a node's membership, if one of these nodes has it. The caller verifies it. */
export async function askForAdmission(
  addresses: readonly string[],
  swarmKey: Uint8Array | undefined,
  node: InvitationRequest['node'],
): Promise<unknown> {
  const reply = await present(addresses, swarmKey, { id: '', node, name: 'member', proof: '' });
  return Array.isArray(reply) ? undefined : reply.admission;
}

/** Returns the first reply, or why each address failed. */
async function present(
  addresses: readonly string[],
  swarmKey: Uint8Array | undefined,
  request: InvitationRequest,
  limitMs = dialMs,
  isEnough = (_reply: InvitationReply) => true,
): Promise<InvitationReply | string[]> {
  const replied = Promise.withResolvers<InvitationReply>();
  const libp2p = await createLibp2p({
    transports: [tcp(), webSockets()],
    connectionEncrypters: [presentInvitation(request, (reply) => isEnough(reply) && replied.resolve(reply))],
    connectionManager: { addressDialTimeout: dialMs },
    ...(swarmKey !== undefined && { connectionProtector: protectWithSwarmKey(swarmKey) }),
  });
  const done = new AbortController();
  const signal = AbortSignal.any([done.signal, AbortSignal.timeout(limitMs)]);
  const failures = Promise.all(
    addresses.map(withoutName).map((address) =>
      libp2p.dial(multiaddr(address), { signal }).then(
        () => address,
        // A connection that ends during the handshake gives no error with a message.
        (error?: Error) =>
          `${address} (${signal.aborted ? 'no answer' : error?.message || 'it ended the handshake'})`,
      ),
    ),
  );
  const reply = await Promise.race([replied.promise, failures]);
  done.abort();
  await libp2p.stop();
  return reply;
}
