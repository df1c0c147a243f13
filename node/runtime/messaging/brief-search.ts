/** Answers a search with `brief`: every fitting agent instead of the best few, in small hits. */

import * as z from 'zod';
import {
  cutReason,
  type Hit,
  querySchema,
  type SearchAnswer,
  type SearchQuery,
  skillsOf,
} from '../../../discovery/query.ts';
import { bidGuarantees } from '../../../protocol/auction/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { briefHitsMax, pageItemsMax } from '../../../protocol/crowds.ts';
import { matchSchema } from '../../../protocol/decode.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import * as f from '../../../protocol/message-fields.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import { maySeeAgent } from '../../permissions/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import type { Found } from './agent-queries.ts';
import type { MessagingComponents } from './messaging-components.ts';

const briefSchema = querySchema.omit({ limit: true }).extend({
  brief: z.literal(true),
  among: z.array(f.did).max(pageItemsMax).optional(),
  /** Adds the most similar hit of any other agent than the sender of this broadcast. */
  rival: z.strictObject({ broadcast: f.messageId, from: f.did }).optional(),
});
type Rival = NonNullable<z.infer<typeof briefSchema>['rival']>;

interface SharedSearch {
  answer?: SearchAnswer;
  readonly waiting: ((answer: SearchAnswer) => void)[];
}

/** The rival is the most similar of the hits with the best scores. */
const rivalsMax = 100;
/** A broadcast's receivers search within moments of each other, so few searches need to be kept. */
const sharedMax = 8;

export class BriefSearch {
  readonly #parts: MessagingComponents;
  readonly #shared = new CompactMap<string, SharedSearch>();

  constructor(parts: MessagingComponents) {
    this.#parts = parts;
  }

  answer(
    agent: LocalAgent,
    { text, filter }: EdgeMessageOf<'query'>,
    done: (found: Found) => void,
  ): Checked<undefined> {
    const read = matchSchema(briefSchema, { ...filter, ...(text !== undefined && { text }) });
    if (!read.ok) return refuse(read.refusal.code, read.refusal.message, `filter.${read.refusal.path}`);

    const { brief: _, rival, among: named, ...query } = read.value;
    const among = named && new Set(named);
    const skills = skillsOf(query);
    const limit = Math.floor(briefHitsMax / (skills.ok ? skills.value.length : 1));
    const limits = agent.link?.access?.limits;
    const isVisible = (hit: Hit) => maySeeAgent(limits, hit.agent);
    // The DHT cannot restrict a search to some agents.
    const isWanted = (hit: Hit) =>
      (hit.instances ?? [hit]).some((instance) => among?.has(instance.agent) ?? true);

    function reply({ skills: parts, provenance }: SearchAnswer, others?: SearchAnswer): void {
      const items = parts.map(({ skill, hits: found }, at) => {
        const rivals = others?.skills[at]?.hits.filter((hit) => isVisible(hit) && !isWanted(hit)) ?? [];
        const nearest = rivals.sort((a, b) => b.factors.similarity - a.factors.similarity).slice(0, 1);
        const hits = [...found.slice(0, limit).filter(isWanted).filter(isVisible), ...nearest];
        return { skill, hits: hits.map(abridge) };
      });
      const fitsLimit = parts.every(
        ({ hits }) => hits.flatMap((hit) => hit.instances ?? [hit]).length <= limit,
      );
      const complete = fitsLimit && !provenance.reasons.includes(cutReason);
      done({ items, complete, explain: { via: provenance.via, reportsCuts: true } });
    }

    const isLocal = named?.every((did) => this.#parts.presence.local.get(did as Did) !== undefined);
    const wanted = { ...query, among: among && [...among], limit: limit + 1 };
    const asked = this.#parts.capabilities.find(
      wanted,
      agent.did,
      isLocal ? 'gossip' : undefined,
      (answer) => {
        if (rival === undefined) reply(answer);
        else this.#findRivals(agent, query, rival, (others) => reply(answer, others));
      },
    );
    return asked.ok ? accept(undefined) : asked;
  }

  /** Searches once for all receivers of a broadcast that may see the same capabilities. */
  #findRivals(
    agent: LocalAgent,
    query: SearchQuery,
    rival: Rival,
    done: (answer: SearchAnswer) => void,
  ): void {
    const { capabilities } = this.#parts;
    const viewers = capabilities.index.holdsPrivate ? agent.did : environmentOf(agent.name);
    const key = JSON.stringify([viewers, rival, query]);
    const known = this.#shared.get(key);
    if (known?.answer !== undefined) return done(known.answer);
    if (known !== undefined) return void known.waiting.push(done);

    const search: SharedSearch = { waiting: [done] };
    this.#shared.set(key, search);
    evictOldest(this.#shared, sharedMax);

    const wanted = { ...query, filter: { ...query.filter, without: [rival.from] }, limit: rivalsMax };
    capabilities.find(wanted, agent.did, undefined, (answer) => {
      search.answer = answer;
      for (const callback of search.waiting.splice(0)) callback(answer);
    });
  }
}

function abridge({ agent, capability, identity, instances, score, isFit, factors, record }: Hit) {
  const { similarity, reputation, because } = factors;
  return {
    agent,
    capability,
    identity,
    instances,
    score,
    isFit,
    factors: { similarity, reputation, because: { reputationMean: because.reputationMean } },
    record: {
      text: record.text,
      tags: record.tags,
      guarantees: record.guarantees?.filter((guarantee) => guarantee.startsWith(bidGuarantees.calls)),
    },
  };
}
