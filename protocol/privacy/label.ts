/** A label lists the private sources that something was derived from. It may go only where all of them admit it. */
import * as z from 'zod';
import { findReaderFault } from './audience.ts';
import type { PrivateOwner } from './delegation.ts';
import type { Identity } from './identity.ts';

export type Label = readonly PrivateOwner[];

const name = z.string().max(200);
const names = z.array(name).max(1_000).readonly().optional();

/** The access rule that a private source sends to its readers, so that they can apply it. */
export const sourceRuleSchema = z.object({
  audience: names,
  readers: names,
  allowsHosted: z.boolean().optional(),
  admitsTeam: z.boolean().optional(),
  owner: z.object({ signer: name.optional(), person: name.optional() }),
});
export type SourceRule = z.infer<typeof sourceRuleSchema>;

export interface RuledSource {
  readonly agent: string;
  /** If this is absent, the source admits only itself. */
  readonly rule: SourceRule | undefined;
}

/** Returns a function that finds a source which does not admit a receiver. Sources with equal rules cost one decision. */
export function createLabelCheck<Source extends RuledSource>(
  sources: readonly Source[],
  requester: Identity,
): (receiver: Identity, isClue?: boolean) => Source | undefined {
  const groups = [
    ...Map.groupBy(sources, ({ rule }) => rule && JSON.stringify({ ...rule, owner: {} })).values(),
  ];

  const withoutTeam = sources.find(({ rule }) => !rule?.admitsTeam);
  const own = new Set(sources.map(({ agent }) => agent));

  return (host, isClue) => {
    // A server gets the team's questions as a trusted machine does. Its agents and models read no passages.
    const receiver = host.isServeOnly ? { ...host, machineOwner: undefined } : host;

    // A source that does not admit teams has admitted readers, but its owner has not agreed that its values
    // are looked up in other sources.
    if (isClue && withoutTeam && !own.has(receiver.agent)) return withoutTeam;

    const admits = ({ rule }: Source, owner = rule?.owner ?? {}) =>
      rule !== undefined && findReaderFault(rule, { owner, requester }, receiver) === undefined;

    for (const group of groups) {
      if (admits(group[0]!, {})) continue;
      const refusing = group.find((source) => source.agent !== receiver.agent && !admits(source));
      if (refusing !== undefined) return refusing;
    }
    return undefined;
  };
}
