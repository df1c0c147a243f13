/** Checks the names of an audience, and resolves those of machines. */

import { listLocalNodes } from '../../node/local/local-nodes.ts';
import type { MeshMembers, ShownName } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { callAsOperator } from '../connect/operator-calls.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { asPerson } from '../jobs/as-person.ts';
import { note } from '../terminal/screen.ts';

/**
 * Replaces the names of machines in `--readers` by their DIDs, because any machine can take any name. A person or group
 * goes first. While no node answers, the names stay as they are.
 * @throws AmpError AMP-1502 if two machines have the name
 */
export async function resolveMachines(
  readers: string | undefined,
  flags: NodeChoice = {},
): Promise<string | undefined> {
  const given = readers?.split(',').map((name) => name.trim()) ?? [];
  if (given.every((name) => name === '' || isDid(name)) || listLocalNodes().length === 0) return readers;
  const known = await Promise.all([
    callAsOperator<readonly ShownName[]>(flags, 'GET /people'),
    callAsOperator<MeshMembers>(flags, 'GET /members'),
  ]).catch(() => undefined);
  if (known === undefined) return readers;
  const [people, { nodes }] = known;
  const members = nodes.filter(({ state }) => state === 'member' || state === 'operator');
  const resolve = (name: string) => {
    const dids = members.filter((member) => member.name === name).map(({ did }) => did);
    if (dids.length === 0 || people.some((person) => person.name === name)) return name;
    if (dids.length > 1) {
      throw new AmpError(
        'AMP-1502',
        `Several machines are called "${name}". Give one of: ${dids.join(', ')}.`,
      );
    }
    note(`${name} is the machine ${dids[0]}. Whoever runs that machine can see the passages that it reads.`);
    return dids[0];
  };
  return given.map(resolve).join(',');
}

/**
 * Replaces `me` in `--with` by the ids of this user and this machine, whose token its programs use. A person or group of
 * that name goes first.
 */
export async function resolveSelf(audience: string, flags: NodeChoice = {}): Promise<string> {
  const given = audience.split(',').map((name) => name.trim());
  if (!given.includes('me') || (await describeUnknownNames(['me'], flags)) === undefined) return audience;

  const machine = await callAsOperator<{ did: string }>(flags, 'GET /status');
  const own = [(await openPersonKey()).did, machine.did];
  return given.flatMap((name) => (name === 'me' ? own : name)).join();
}

/** Returns a sentence about the unknown names, if there are any. It rejects if no node can be asked. */
export async function describeUnknownNames(
  given: readonly string[],
  { json: _, ...flags }: NodeChoice = {},
): Promise<string | undefined> {
  const names = [...new Set(given)].filter((name) => !isDid(name));
  let unknown = names;
  if (names.length > 0) {
    await asPerson(flags, async (agent) => {
      const { items } = await agent.askNode({ type: 'query', what: 'people', filter: { names } });
      unknown = names.filter((name) => !(items as { name: string }[]).some((item) => item.name === name));
    });
  }
  if (unknown.length === 0) return undefined;
  return `The mesh has no person or group "${unknown.join('", "')}". Check the spelling with \`ampmesh people\` and \`ampmesh group\`.`;
}
