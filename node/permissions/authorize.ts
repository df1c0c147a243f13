/** The one question: may the holder of this token do this? */
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { type Access, agentAccess, hasRight, noAccess, operatorAccess } from './access.ts';
import { type Operation, operations, type Rule } from './operations.ts';

/** What an agent is to the space that something is about. */
export type Standing = 'stranger' | 'member' | 'owner';

/**
 * Whoever asks for an operation that the table does not have is refused. `standing` is asked only where the table wants it;
 * what is about no space, or about the commons, is asked as a member.
 */
export function judge(
  access: Access,
  operation: string,
  standing: () => Standing = () => 'member',
): Checked<undefined> {
  const rule: Rule | undefined = Object.hasOwn(operations, operation)
    ? operations[operation as Operation]
    : undefined;
  if (rule === undefined) return refuseUnknown(operation);
  if (rule.right === 'nobody')
    return refuse('AMP-1005', `Only nodes ${operation}: it is not taken from an agent.`, 'type');
  if (rule.right === 'any token')
    return access.may.length > 0 ? accept(undefined) : refuse('AMP-1212', 'This takes a token.');
  if (rule.right !== 'everybody' && !hasRight(access, rule.right))
    return refuse('AMP-1212', `This token does not give the right to ${rule.right}.`);
  if (rule.of === 'owner' && standing() !== 'owner')
    return refuse('AMP-1404', 'Only an owner of the space may do this.', 'space');
  if (rule.of === 'member' && standing() === 'stranger')
    return refuse('AMP-1401', 'Only members of the space may do this.', 'space');
  return accept(undefined);
}

const paths: Readonly<Record<string, string>> = { query: 'what', hear: 'filter.topic' };

function refuseUnknown(operation: string): Checked<never> {
  const [verb = '', ...rest] = operation.split(' ');
  const known = Object.keys(operations).flatMap((name) =>
    name.startsWith(`${verb} `) ? [name.slice(verb.length + 1)] : [],
  );
  return refuse('AMP-1005', `"${rest.join(' ')}" is none of ${known.join(', ')}.`, paths[verb] ?? 'type');
}

/** The agent through which whoever runs a node speaks: its word is heard as that person's. */
export const operatorName = 'operator';

/** May an agent of this name connect? One that comes to offer something and may not is told now, not left unfound. */
export function judgeJoin(access: Access, name: string | undefined, offers = false): Checked<undefined> {
  const allowed = judge(access, offers ? 'say announce' : 'say join');
  if (!allowed.ok || name !== operatorName || hasRight(access, 'operate')) return allowed;
  return refuse('AMP-1212', `The name "${operatorName}" is for whoever runs the node.`, 'name');
}

/** The columns of the table in the docs: who somebody is at a node, and in the space that it is about. */
export const roles = {
  nobody: { access: noAccess, standing: 'stranger' },
  /** Holds a token that may only `ask`. */
  guest: { access: { name: 'guest', may: ['ask'] }, standing: 'stranger' },
  agent: { access: agentAccess, standing: 'stranger' },
  member: { access: agentAccess, standing: 'member' },
  owner: { access: agentAccess, standing: 'owner' },
  /** Its agents are members where they were invited, like others. */
  operator: { access: operatorAccess, standing: 'stranger' },
} as const satisfies Record<string, { readonly access: Access; readonly standing: Standing }>;
export type Role = keyof typeof roles;

export function mayRole(role: Role, operation: Operation): boolean {
  const { access, standing } = roles[role];
  return judge(access, operation, () => standing).ok;
}
