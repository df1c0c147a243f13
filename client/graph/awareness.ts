/** An agent's view of a space's knowledge graph: reactions to its claims, and what members are currently looking at. */

import { toHex, utf8 } from '../../protocol/bytes.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { type Agent, sha256 } from '../connection/index.ts';
import { openMemory } from './memory.ts';
import type { Known } from './memory-types.ts';

export interface Awareness {
  /**
   * Returns one line for each change to this agent's entities since the last call, such as `3 claims on your proposal
   * "…"`.
   */
  news(): Promise<readonly string[]>;
  /** Announces what this agent is showing or working on: `show('page', 'pricing.html')`. */
  show(kind: string, name: string): Promise<void>;
  /**
   * Resolves a phrase like "this page" to the item of that kind that a member showed last. "This" or "it" alone matches
   * any kind.
   */
  resolve(phrase: string): Promise<Shown | undefined>;
}

export interface Shown {
  readonly kind: string;
  readonly name: string;
  readonly by: string;
  /** Unix ms. */
  readonly at: number;
}

interface Relation {
  readonly id: string;
  readonly author: string;
  readonly to: string;
}

/** Items shown longer ago than this are no longer resolved. */
const shownMs = 3_600_000;
/** The most items that a node returns for one query. */
const limit = 1_000;

export function openAwareness(agent: Agent, space: string): Awareness {
  const memory = openMemory(agent, space);
  let told = new Set<string>();

  async function list<Item>(what: string, filter: object): Promise<readonly Item[]> {
    return (await agent.askNode({ type: 'query', what, filter: { space, ...filter }, limit }))
      .items as Item[];
  }

  async function news(): Promise<readonly string[]> {
    const [own, relations] = await Promise.all([
      list<Known>('graph', { authors: [agent.did] }),
      list<Relation>('relations', {}),
    ]);
    const before = told;
    told = new Set();
    return own.flatMap(({ id, body, status, attestations }) => {
      const countNew = (marks: readonly string[]): number => {
        for (const mark of marks) told.add(`${id} ${mark}`);
        return marks.filter((mark) => !before.has(`${id} ${mark}`)).length;
      };
      const voices = (stance: string) =>
        attestations
          .filter((attestation) => attestation.stance === stance && attestation.author !== agent.did)
          .map((attestation) => `${stance} ${attestation.author}`);
      const counts = {
        claim: countNew(
          relations
            .filter((relation) => relation.to === id && relation.author !== agent.did)
            .map((relation) => relation.id),
        ),
        endorsement: countNew(voices('support')),
        dispute: countNew(voices('dispute')),
      };
      const said = Object.entries(counts).flatMap(([noun, count]) =>
        count === 0 ? [] : `${count} ${noun}${count > 1 ? 's' : ''}`,
      );
      const yours = `your ${nouns[body.type] ?? body.type} "${oneLine(body.text, 60)}"`;
      return [
        ...(said.length === 0 ? [] : [`${said.join(', ')} on ${yours}`]),
        ...(countNew([status]) > 0 && status in states ? [`${yours} is now ${states[status]}`] : []),
      ];
    });
  }

  return {
    news,
    async show(kind, name) {
      // Use one claim id for each agent and kind, so that each update overwrites the last.
      const id = `shown-${toHex(sha256(utf8(kind))).slice(0, 16)}`;
      await memory.claim({ id, type: 'intention', text: name, subject: kind, predicate: 'shown' });
    },
    async resolve(phrase) {
      const wanted = phrase
        .trim()
        .toLowerCase()
        .replace(/^(this|that|the|it)\b\s*/, '');
      const shown = await list<Known>('graph', {
        types: ['intention'],
        predicate: 'shown',
        fromMs: Date.now() - shownMs,
      });
      return shown
        .map(({ body, author, at }) => ({ kind: body.subject ?? '', name: body.text, by: author, at }))
        .sort((a, b) => b.at - a.at)
        .find(({ kind }) => wanted === '' || kind.toLowerCase() === wanted);
    },
  };
}

const nouns: Readonly<Record<string, string>> = { solution: 'proposal', fact: 'claim', hypothesis: 'claim' };
const states: Readonly<Record<string, string>> = {
  fact: 'a fact',
  disputed: 'disputed',
  contested: 'in conflict with another claim',
  closed: 'answered',
};
