/** The labels of one job's facts. A fact has that of its own source, and of every fact that has led to it. */
import type { Agent, AttachedAgent } from '../../../client/connection/index.ts';
import { type Label, mergeOwners, type PrivateOwner } from '../../../protocol/privacy/index.ts';
import { readLabel, selectAdmitted } from '../../documents/client/index.ts';
import type { Source } from '../client/index.ts';

/** An alias, because the declarations of other files cannot name an interface that is not exported. */
type Fact = {
  readonly owner?: string | undefined;
  readonly text?: string;
};

const listAgeMsMax = 500;

export const hostsOf = (source: Source) =>
  'skill' in source ? source.replicas.map(({ did }) => did) : [source.agent];

export function trackLabels(agent: Agent, sources: readonly Source[]) {
  const owners = new Map<string, PrivateOwner>();
  const inherited = new Map<string, Label>();
  /** The private sources that admit the host of every source and LLM agent. */
  const unconfined = new Set<string>();
  let unjudged: PrivateOwner[] = [];
  let judging = Promise.resolve();

  function labelOf({ owner = '', text = '' }: Fact): Label {
    const own = owners.get(owner);
    return mergeOwners([...(inherited.get(`${owner} ${text}`) ?? []), ...(own ? [own] : [])]);
  }

  /** The part of the label that keeps the fact from somebody. */
  const confinementOf = (fact: Fact) => labelOf(fact).filter((owner) => !unconfined.has(owner.agent));

  async function judge(label: Label): Promise<void> {
    const known = (await readLabel(agent, { label })).filter(({ rule }) => rule?.admitsTeam);
    if (known.length === 0) return;

    const { items } = await agent.directory.read('agents', (query) => query('agents'), listAgeMsMax);
    const bidders = (items as readonly AttachedAgent[]).filter(({ bid, isOnline }) => bid && isOnline);
    const hosts = [...sources.flatMap(hostsOf), ...bidders.map(({ did }) => did)];
    for (const alike of Map.groupBy(known, ({ rule }) => rule!.audience!.join()).values()) {
      const admitted = await selectAdmitted(agent, hosts, {
        label: alike.map((source) => owners.get(source.agent)!),
      });
      if (admitted.length === hosts.length) for (const source of alike) unconfined.add(source.agent);
    }
  }

  return {
    labelOf,
    confinementOf,
    /** Whether it would make a job private. Nothing that an open job shows may name it. */
    isPrivate: (fact: Fact) => labelOf(fact).length > 0,
    /**
     * A confined fact is ranked apart, so that it displaces no open one. Any other is ranked as in an open
     * mesh.
     */
    isConfined: (fact: Fact) => confinementOf(fact).length > 0,
    isUnconfined: (owner: string) => unconfined.has(owner),
    listPrivateOwners: (facts: readonly Fact[]) => mergeOwners(facts.flatMap(labelOf)),
    inherit(fact: Fact, label: Label): void {
      if (label.length > 0) {
        inherited.set(`${fact.owner ?? ''} ${fact.text}`, mergeOwners([...labelOf(fact), ...label]));
      }
    },
    /** Keeps the first epoch that was seen, so that a source's later change makes the job outdated. */
    notePrivate({ agent: did, epoch }: PrivateOwner): void {
      if (owners.has(did)) return;
      owners.set(did, { agent: did, epoch });
      unjudged.push({ agent: did, epoch });
    },
    /** Until this resolves, a newly noted source counts as confined. */
    judgeNoted(): Promise<void> {
      const label = unjudged;
      unjudged = [];
      judging = judging.then(() => judge(label));
      return judging;
    },
    /** The private sources with records that have answered the requester. */
    listUsable: (): Label =>
      sources
        .filter(({ hasRecords }) => hasRecords)
        .flatMap(hostsOf)
        .flatMap((did) => owners.get(did) ?? []),
  };
}
