/** What a token lets its holder do: the words of `ampmesh token create --may`, and the tokens that a node makes itself. */

export const rights = {
  ask: 'ask, give work, talk and write in own spaces, move files',
  join: 'all that agents do: `ask`, and be found, offer and take work',
  watch: 'see how the node does: its state, connections and figures',
  approve: 'see and answer what waits for a person',
  operate: 'everything',
} as const;
export type Right = keyof typeof rights;

export const rightNames = Object.keys(rights) as Right[];

/** What a right holds besides itself. */
const included: Partial<Record<Right, readonly Right[]>> = {
  join: ['ask'],
  operate: rightNames,
};

/** What stands behind a connection or a request. */
export interface Access {
  /** For people. */
  readonly name: string;
  readonly may: readonly Right[];
  /** What a further token is known by: it may end or be revoked while it is used. */
  readonly hash?: string;
}

export const noAccess: Access = { name: 'nobody', may: [] };
/** By the file `token` of a node's data folder. */
export const operatorAccess: Access = { name: 'operator', may: ['operate'] };
/** By the file `agent-token` beside it. */
export const agentAccess: Access = { name: 'agents', may: ['join'] };

export function hasRight({ may }: Access, right: Right): boolean {
  return may.some((held) => held === right || included[held]?.includes(right) === true);
}

/** The rights among these words: a newer node may have given some that this one does not know. */
export function readRights(words: readonly string[]): readonly Right[] {
  return rightNames.filter((right) => words.includes(right));
}
