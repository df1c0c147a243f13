/** For commands that read the files of a node on this machine. */
import { fchmodSync, fstatSync } from 'node:fs';
import { listLocalNodes } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { LocalNode } from '../../protocol/machines/local-node.ts';
import { chooseLinkAddresses, type JoinFacts, readJoinLink } from '../../server/join-link.ts';
import { file, note, print } from '../terminal/screen.ts';
import { findNodes } from './find-nodes.ts';
import { callAsOperator, type OperatorFlags } from './operator-calls.ts';

export function findOwnNode(flags: OperatorFlags): LocalNode & { readonly link: string } {
  const { httpUrl } = findNodes(flags, 'operator')[0]!;
  const node = listLocalNodes().find((localNode) => localNode.httpUrl === httpUrl);
  if (node?.link === undefined) {
    throw new AmpError(
      'AMP-1502',
      `Run this command on the machine of ${httpUrl}, as the user who runs that node. The node must run this release.`,
    );
  }
  return { ...node, link: node.link };
}

/** The content of a join link with current addresses, the node's own first. */
export async function findJoinFacts(flags: OperatorFlags): Promise<JoinFacts> {
  const node = findOwnNode(flags);
  const ask = <Answer>(route: string) => callAsOperator<Answer>({ ...flags, node: node.httpUrl }, route);
  const { addresses } = await ask<{ addresses: string[] }>('GET /status');
  // Only an address that this node has dialled is known to accept connections.
  const dialled = (await ask<{ address: string; direction: string }[]>('GET /peers'))
    .filter(({ direction, address }) => direction === 'outbound' && /\/p2p\/\w+$/.test(address))
    .map(({ address }) => address);
  const direct = addresses.filter((address) => !address.includes('/p2p-circuit'));
  return {
    ...readJoinLink(node.link),
    bootstrap: chooseLinkAddresses([...direct, ...addresses, ...dialled]),
  };
}

/** If the output goes to a file, only this user can read it. */
export function printSecret(link: string): void {
  const output = process.platform === 'win32' ? undefined : fstatSync(1);
  if (output?.isFile() && [0, output.uid].includes(process.geteuid!())) {
    fchmodSync(1, 0o600);
  } else if (output?.isFile()) {
    note('The output file belongs to another account. Make sure that nobody else can read it.');
  }
  print(file(link, 'json'));
}
