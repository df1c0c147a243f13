/**
 * Lists the message fields that nodes of the first release do not know. Such a node would silently drop the whole
 * message, so the sender's node fails it with an error instead. `test/cluster/upgrade.test.ts` fails if this list is
 * incomplete.
 */

/** The feature flag of nodes that forward unknown fields and types. */
export const additionsFeature = 'additions';

/** Each entry is a message type followed by a field path. */
export const additions = [
  'award.terms.grant.calls',
  'bid.terms.offer.cost.calls',
  'cfp.terms.ceiling.calls',
  'failure.terms.spent.calls',
  'handoff.terms.grant.calls',
  'invite.terms.grant.calls',
  'result.terms.spent.calls',
];

/** @param text a serialized envelope */
export function hasAdditions(text: string): boolean {
  return findAddition(JSON.parse(text)) !== undefined;
}

/** Returns the first listed addition that this envelope contains. */
export function findAddition(envelope: { readonly type: string }): string | undefined {
  const holds = (path: string) =>
    path.split('.').reduce((part, key) => Object(part)[key], { [envelope.type]: envelope }) !== undefined;
  return additions.find((path) => path.startsWith(envelope.type) && holds(path));
}
