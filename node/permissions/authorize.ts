/** The single authorization check: whether a token's holder may perform an operation. */

import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { type Access, agentAccess, hasRight, noAccess, operatorAccess } from './access.ts';
import { guestOperations } from './guests.ts';
import { type Operation, operations, type Rule } from './operations.ts';
import { skillOperations } from './token-terms.ts';

/** An agent's role in the space that an operation concerns. */
export type SpaceRole = 'stranger' | 'member' | 'owner';

/**
 * Authorizes an operation. Operations missing from the permission table are denied. `standing` returns the caller's
 * role in the space and is called only if the rule needs it. Outside spaces and in the commons, callers count as
 * members.
 */
export function authorize(
  access: Access,
  operation: string,
  standing: () => SpaceRole = () => 'member',
): Checked<undefined> {
  const rule: Rule | undefined = Object.hasOwn(operations, operation)
    ? operations[operation as Operation]
    : undefined;
  if (rule === undefined) return refuseUnknown(operation);
  if (rule.right === 'nobody') {
    return refuse('AMP-1005', `The operation "${operation}" is only for nodes, not for agents.`, 'type');
  }
  if (access.limits !== undefined && !guestOperations.has(operation)) {
    return refuse('AMP-1212', 'A guest’s token allows only searches and questions.');
  }
  if (access.skills !== undefined && !skillOperations.has(operation)) {
    return refuse('AMP-1212', 'This token may only call its skills, with POST /skills/NAME.');
  }
  if (rule.right === 'any token') {
    return access.may.length > 0 ? accept(undefined) : refuse('AMP-1212', 'This operation requires a token.');
  }
  if (rule.right !== 'everybody' && !hasRight(access, rule.right)) {
    return refuse('AMP-1212', `This token does not have the permission "${rule.right}".`);
  }
  if (rule.of === 'owner' && standing() !== 'owner') {
    return refuse('AMP-1404', 'Only an owner of the space may do this.', 'space');
  }
  if (rule.of === 'member' && standing() === 'stranger') {
    return refuse('AMP-1401', 'Only members of the space may do this.', 'space');
  }
  return accept(undefined);
}

const paths: Readonly<Record<string, string>> = { query: 'what', hear: 'filter.topic' };

function refuseUnknown(operation: string): Checked<never> {
  const [verb = '', ...rest] = operation.split(' ');
  const known = Object.keys(operations).flatMap((name) =>
    name.startsWith(`${verb} `) ? [name.slice(verb.length + 1)] : [],
  );
  return refuse('AMP-1005', `"${rest.join(' ')}" is not one of ${known.join(', ')}.`, paths[verb] ?? 'type');
}

/** The reserved name of the agent that represents a node's operator. Its messages count as that person's. */
export const operatorName = 'operator';

/**
 * Checks whether an agent may join under this name. Offering capabilities without permission fails here, not silently
 * later.
 */
export function authorizeJoin(access: Access, name: string | undefined, offers = false): Checked<undefined> {
  const allowed = authorize(access, offers ? 'say announce' : 'say join');
  if (!allowed.ok || name !== operatorName || hasRight(access, 'operate')) return allowed;
  return refuse('AMP-1212', `The name "${operatorName}" is reserved for the node's operator.`, 'name');
}

/** Typical combinations of token and space role. They form the columns of the table in docs/reference/permissions.md. */
export const roles = {
  nobody: { access: noAccess, standing: 'stranger' },
  /** Holds a token that may only `ask`. */
  asker: { access: { name: 'asker', may: ['ask'] }, standing: 'stranger' },
  agent: { access: agentAccess, standing: 'stranger' },
  member: { access: agentAccess, standing: 'member' },
  owner: { access: agentAccess, standing: 'owner' },
  /** The operator's agents become members of a space only by invitation, like any other agent. */
  operator: { access: operatorAccess, standing: 'stranger' },
} as const satisfies Record<string, { readonly access: Access; readonly standing: SpaceRole }>;
export type Role = keyof typeof roles;

export function mayRole(role: Role, operation: Operation): boolean {
  const { access, standing } = roles[role];
  return authorize(access, operation, () => standing).ok;
}
