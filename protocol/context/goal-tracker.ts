/** Keeps a space's goal and requirements up to date for digests, so that a post need not read all entries. */
import { viewJob } from '../job/job-view.ts';
import type { Envelope } from '../messages.ts';
import type { DigestFacts } from './context-digest.ts';

/** Besides the contributions that name a requirement, only these can change its state. */
const judgingTypes: ReadonlySet<string> = new Set(['revise', 'review', 'concern', 'answer']);

export class GoalTracker {
  readonly #goals: Envelope[] = [];
  readonly #work: Envelope[] = [];
  #hasRequirements = false;
  #view: DigestFacts['view'] | undefined;

  /** Takes each entry once, in any order. */
  add(entry: Envelope): void {
    if (entry.type === 'broadcast') {
      this.#goals.push(entry);
      this.#hasRequirements ||= (entry.requirements ?? []).length > 0;
      this.#view = undefined;
    } else if (judgingTypes.has(entry.type) || 'meets' in entry) {
      this.#work.push(entry);
      if (this.#hasRequirements) this.#view = undefined;
    }
  }

  /** The goal and the requirements that `viewJob` computes from all entries. */
  get view(): DigestFacts['view'] {
    this.#view ??= viewJob(this.#hasRequirements ? [...this.#goals, ...this.#work] : this.#goals);
    return this.#view;
  }
}
