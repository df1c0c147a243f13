/** Recognises protections of the operating system that block ampmesh, for `ampmesh doctor`. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { release } from 'node:os';
import { findAppArmorAdvice } from '../../apps/build/sandbox/apparmor.ts';
import { openSandbox } from '../../apps/build/sandbox/open-sandbox.ts';
import type { Problem } from '../../node/adapters/peers/index.ts';
import { isPrivateAddress } from '../../node/local/private-address.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';

/** macOS 15. */
const darwinWithLanPrivacy = 24;

export async function findSandboxBlock() {
  const todo = findAppArmorAdvice();
  if (todo === undefined) return [];
  const why = await openSandbox({}).then(
    () => undefined,
    (error: Error) => error,
  );
  if (why === undefined || fieldsOf(why.cause).code === 'ENOENT') return [];
  const what = 'AppArmor keeps bubblewrap from starting, so "ampmesh build" has no sandbox.';
  return [{ kind: 'sandbox', level: 'note', what, todo } as const];
}

/**
 * macOS lets programs in a terminal reach the local network, but tells a launch agent without permission that there is no
 * route. So this process dials an address that the node cannot. @see Apple's technote TN3179
 */
export async function findLanBlock(
  problems: readonly Problem[],
  system = { platform: process.platform as string, release: release(), canDial },
) {
  if (system.platform !== 'darwin' || Number.parseInt(system.release, 10) < darwinWithLanPrivacy) return [];
  const [, , host = '', , port] =
    problems
      .map(({ unrouted = '' }) => unrouted.split('/'))
      .find(([, , address = '']) => isPrivateAddress(address)) ?? [];
  if (port === undefined || !(await system.canDial(host, Number(port)))) return [];
  const what = `macOS blocks the service from the local network: this terminal reaches ${host}, and the node does not.`;
  const todo =
    'In System Settings, open Privacy & Security, then Local Network, and allow "node". Then run "ampmesh down" and "ampmesh up".';
  return [{ kind: 'local-network', level: 'fault', what, todo } as const];
}

async function canDial(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(3_000) });
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
