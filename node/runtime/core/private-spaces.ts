/** Knows which messages may hold text of a private folder, so that the node's logs keep none of it. */

import { fieldsOf } from '../../../protocol/fields-of.ts';
import { privateMark, readPrivateOwners } from '../../../protocol/privacy/index.ts';
import type { Members } from '../../../protocol/records.ts';

/** The fields of a message or an event that show where it belongs. */
interface Placed {
  readonly [field: string]: unknown;
}

/** The fields of events that hold text which agents wrote. */
const textFields = [
  'excerpt',
  'question',
  'options',
  'outcome',
  'choice',
  'opinion',
  'reason',
  'text',
  'taskKind',
];

export class PrivateSpaces {
  /** The private spaces that each agent was ever in. Most nodes have none. */
  #ofAgent: Map<unknown, Set<unknown>> | undefined;
  #ids: Set<unknown> | undefined;

  see({ space, policy, members }: Members): void {
    if (readPrivateOwners(policy).length === 0) return;
    this.#ids = (this.#ids ?? new Set()).add(space);
    this.#ofAgent ??= new Map();
    for (const { agent } of members) {
      this.#ofAgent.set(agent, (this.#ofAgent.get(agent) ?? new Set()).add(space));
    }
  }

  /** Drafts and subtasks are direct messages, so everything between two members of a private space counts. */
  covers({ space, from, to, ext }: Placed): boolean {
    if (fieldsOf(ext)[privateMark] === true || this.#ids?.has(space) === true) return true;
    const ofSender = this.#ofAgent?.get(from);
    const ofReceiver = this.#ofAgent?.get(to);
    return ofSender !== undefined && ofReceiver !== undefined && sharesItem(ofSender, ofReceiver);
  }

  /** Returns `facts` without its texts if `about` is private. */
  redact<Facts extends Placed>(facts: Facts, about: Placed = facts): Facts {
    return this.covers(about) ? blankTexts(facts, '(private)') : facts;
  }
}

/** Replaces the texts that agents wrote. `isRedacted` tells a hidden choice from an abstention. */
export function blankTexts<Facts extends Placed>(facts: Facts, placeholder: string): Facts {
  const hidden = textFields.filter((field) => facts[field] !== undefined);
  if (hidden.length === 0) return facts;

  const blank = (field: string) => (Array.isArray(facts[field]) ? [] : placeholder);
  return { ...facts, ...Object.fromEntries(hidden.map((field) => [field, blank(field)])), isRedacted: true };
}

function sharesItem(a: ReadonlySet<unknown>, b: ReadonlySet<unknown>): boolean {
  const smaller = a.size < b.size ? a : b;
  const larger = a.size < b.size ? b : a;
  return [...smaller].some((item) => larger.has(item));
}
