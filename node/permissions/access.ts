/** The permissions that `ampmesh token create --may` accepts, and the permissions of the node's built-in tokens. */

import type { GuestLimits, PartRule } from '../../protocol/privacy/index.ts';

export const rights = {
  ask: 'ask questions, assign tasks and transfer files. The client can also read and write in every space that it belongs to',
  join: 'announce capabilities, bid for tasks and accept tasks. This permission includes the permission `ask`',
  watch: 'read the status, connections and metrics of the node',
  approve: 'list and answer approval requests',
  operate: 'everything',
} as const;
export type Right = keyof typeof rights;

export const rightNames = Object.keys(rights) as Right[];

/** The other permissions that each permission implies. */
const included: Partial<Record<Right, readonly Right[]>> = {
  join: ['ask'],
  operate: rightNames,
};

/** The identity and permissions behind a connection or request. */
export interface Access {
  /** The token's display name. */
  readonly name: string;
  readonly may: readonly Right[];
  /** The hash of an issued token, which may expire or be revoked while in use. Absent for built-in tokens. */
  readonly hash?: string;
  /** Set for a guest, who may use nothing else. */
  readonly limits?: GuestLimits;
  /** Set for a token that may call only these skills, and only over HTTP. */
  readonly skills?: readonly string[];
  /**
   * Set instead for the node's own agent that calls those skills. The skills may have a state that is closed to
   * other agents.
   */
  readonly isDelegate?: boolean;
  /** Set for the node's own agents that run stored work. A pass that would end before their work is extended. */
  readonly isRunner?: boolean;
  /** The token has a budget of its own, so it pays for all of its calls, whichever pass it shows. */
  readonly hasBudget?: boolean;
  /** Who may use the agents that connect with this token. */
  readonly part?: PartRule;
  /** The key that signs the credentials of this token's agents. @default the node's key */
  readonly openKey?: () => TokenKey;
}

export interface TokenKey {
  readonly did: string;
  sign(bytes: Uint8Array): Uint8Array;
}

/** The only permission in a guest's token record. */
export const guestRight = 'guest';

export const noAccess: Access = { name: 'nobody', may: [] };
/** The access granted by the file `token` in a node's data folder. */
export const operatorAccess: Access = { name: 'operator', may: ['operate'] };
/** The access granted by the file `agent-token` in a node's data folder. */
export const agentAccess: Access = { name: 'agents', may: ['join'] };

export function hasRight({ may }: Access, right: Right): boolean {
  return may.some((held) => held === right || included[held]?.includes(right) === true);
}

/** Returns the known permissions among these names. A newer node may have granted some that this release lacks. */
export function readRights(words: readonly string[]): readonly Right[] {
  return rightNames.filter((right) => words.includes(right));
}
