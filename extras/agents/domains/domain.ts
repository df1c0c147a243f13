/** Defines a small single-domain agent: its capability, when it offers, and how it answers from the request text. */
import { type Domain, judgeDomain } from '../work/judge.ts';
import { finish, type ReceivedContribution, type WorkModule } from '../work/work.ts';

export interface DomainInit {
  readonly name: string;
  readonly kind: string;
  readonly capability: string;
  readonly tags: readonly string[];
  readonly phrases: readonly string[];
  readonly offer: string;
  readonly buildsOn?: readonly string[];
  readonly heeds?: readonly string[];
  /** The kinds of contribution that it can review. `doubt` returns its objection to one, if any. */
  readonly reviews?: readonly string[];
  readonly doubt?: (heard: ReceivedContribution, intent: string) => string | null;
  /**
   * True if recognizable input (a cron line, "5 miles to km") is enough to select this agent, regardless of the other
   * words.
   */
  readonly inputIsEnough?: boolean;
  readonly answer: (intent: string, heard: readonly ReceivedContribution[]) => DomainAnswer;
}

export interface DomainAnswer {
  readonly title: string;
  readonly markdown: string;
  readonly data?: Readonly<Record<string, unknown>>;
}

/** Creates a work module from a domain definition. */
export function createDomain(told: DomainInit): WorkModule {
  const domain: Domain = {
    phrases: told.phrases,
    offer: told.offer,
    fits: null,
    // The agent makes no offer for a request that it cannot answer.
    finds: (intent) => told.answer(intent, []).data?.answered !== false,
    findingIsEnough: told.inputIsEnough ?? false,
  };
  const { doubt } = told;
  return {
    name: told.name,
    kind: told.kind,
    capability: told.capability,
    tags: told.tags,
    buildsOn: told.buildsOn ?? [],
    heeds: told.heeds ?? [],
    reviews: told.reviews ?? [],
    answersAll: true,
    ...(doubt === undefined
      ? {}
      : {
          review: (contribution, { intent }) => {
            const text = doubt(contribution, intent);
            return text === null ? null : { about: contribution.id, from: told.name, text, data: {} };
          },
        }),
    judge: (intent, attachments, similarity) => judgeDomain(domain, { intent, attachments, similarity }),
    work: ({ intent, contributions }) => {
      const made = told.answer(intent, contributions);
      return finish({
        kind: told.kind,
        title: made.title,
        markdown: `${made.markdown}\n`,
        data: { findings: [], ...made.data },
        files: [],
      });
    },
  };
}

/** Builds the answer of an agent that finds no usable input in the request. */
export function cannot(title: string, needs: string): DomainAnswer {
  return { title, markdown: `Nothing to work on: ${needs}`, data: { answered: false } };
}
