/** Describes what a claim still needs in order to become a fact. */
import type { FactVerdict, Policy } from './policy.ts';

const independences = {
  owner: 'each at another node, and none at its author’s',
  model: 'each with another model',
  evidence: 'each with evidence of its own',
} as const;

/** Returns the description, or `undefined` for facts, retracted claims and other entity types. */
export function describeMissingSupport(
  policy: Policy,
  status: string,
  { support, dispute }: Pick<FactVerdict, 'support' | 'dispute'>,
): string | undefined {
  if (status === 'contested') return 'its conflict with another claim resolved';
  if (status !== 'hypothesis' && status !== 'disputed') return undefined;
  if (policy.certificate === 'required') return 'a vote with a certificate';
  if (status === 'disputed') {
    return `more support, or a dispute taken back (${support} for, ${dispute} against)`;
  }
  const missing = policy.quorum.min - support;
  const voices =
    policy.quorum.by === 'weight'
      ? `support that weighs ${missing} more`
      : `${Math.ceil(missing)} more ${missing > 1 ? 'supporters' : 'supporter'}`;
  const kinds = (['owner', 'model', 'evidence'] as const).filter(
    (kind) => policy.independence?.[kind] === true,
  );
  return [voices, ...kinds.map((kind) => independences[kind])].join('; ');
}
