/**
 * What messages can hold that nodes of the first release do not know. Such a node drops the whole message without a word,
 * so the sender's node gives it up by name instead. `test/cluster/upgrade.test.ts` fails when this list falls behind.
 */

/** A node with this feature carries fields and types that it does not know. */
export const additionsFeature = 'additions';

/** A type, then the way to a field. */
export const additions = [
  'award.terms.grant.calls',
  'bid.terms.offer.cost.calls',
  'cfp.terms.ceiling.calls',
  'failure.terms.spent.calls',
  'handoff.terms.grant.calls',
  'invite.terms.grant.calls',
  'result.terms.spent.calls',
];

/** @param text an envelope as it travels */
export function hasAdditions(text: string): boolean {
  return findAddition(JSON.parse(text)) !== undefined;
}

/** The first of them that this envelope holds. */
export function findAddition(envelope: { readonly type: string }): string | undefined {
  const holds = (path: string) =>
    path.split('.').reduce((part, key) => Object(part)[key], { [envelope.type]: envelope }) !== undefined;
  return additions.find((path) => path.startsWith(envelope.type) && holds(path));
}
