/**
 * Lets an agent volunteer for unassigned work in its domain: requirements that no one promised, and concerns that no
 * one answers.
 */
import type { Action, OpenWork, Situation } from '../../client.ts';
import type { JobConcern, Contribution as JobContribution } from '../../protocol/job/job-view.ts';
import { encodeContribution, kindOf } from './wire.ts';
import { meaningMin } from './work/judge.ts';
import type { Concern, Similarity, WorkInput, WorkModule } from './work/work.ts';

/** The similarity at which fitness reaches its maximum. */
const meaningFull = 0.7;
/** Fitness of an agent for a concern about work of its own kind. */
const sameDomainFitness = 0.95;
/** The maximum number of characters examined in the text of a gap or concern. */
const textMax = 2_000;

/** The agent's fitness for open work, 0 to 1, or `undefined` if the work is outside its domain. */
export function fitnessOf(
  module: WorkModule,
  open: OpenWork,
  { view }: Pick<Situation, 'view'>,
  similarity: Similarity,
): number | undefined {
  // The agent contributes this kind anyway, so it need not volunteer.
  if (open.kind === 'gap' && open.id === module.kind) return undefined;
  if (open.kind === 'concern' && doubtedOf(open.concern, module, view.contributions) !== undefined) {
    return sameDomainFitness;
  }
  if (module.answersAll !== true) return undefined;
  const meaning = similarity(textOf(open), module.capability);
  return meaning < meaningMin ? undefined : Math.min(1, meaning / meaningFull);
}

export interface TakeInit {
  readonly open: OpenWork;
  readonly situation: Pick<Situation, 'view'>;
  readonly input: WorkInput;
  readonly keep: Pick<Situation, 'keep'>;
}

/** Performs open work. Returns no action if the module has no answer. */
export async function takeOpenWork(
  module: WorkModule,
  { open, situation, input, keep }: TakeInit,
): Promise<readonly Action[]> {
  const references = input.contributions.map((contribution) => contribution.id);
  if (open.kind === 'gap') {
    const made = module.work({ ...input, intent: `${open.requirement.text}. ${input.intent}` });
    if (made.data.answered === false) return [];
    // Use the gap's id as the kind, because this is not the agent's usual output.
    const body = await encodeContribution({ ...made, kind: open.id }, keep);
    return [{ ...body, type: 'proposal', meets: [open.id], references }];
  }
  const doubted = doubtedOf(open.concern, module, situation.view.contributions);
  const made = module.work({ ...input, concerns: [...input.concerns, concernOf(open.concern)] });
  if (made.data.answered === false) return [];
  const body = await encodeContribution(made, keep);
  if (doubted === undefined) {
    const content = { kind: 'mediation', title: `Looked at by ${module.name}`, markdown: made.markdown };
    return [{ type: 'answer', parent: open.id, references, content }];
  }
  // The author is gone, so this agent of the same domain revises the part to address the concern.
  return [
    { ...body, type: 'revise', supersedes: doubted.id, concern: open.id, meets: doubted.meets, references },
  ];
}

/** Converts a job concern to a module's input format. */
export function concernOf(concern: JobConcern): Concern {
  const { text, ...data } = typeof concern.content === 'string' ? { text: concern.content } : concern.content;
  return { about: concern.about[0] ?? '', from: concern.author, text: String(text ?? ''), data };
}

/** The current contribution of this module's kind that a concern is about. */
function doubtedOf(
  concern: JobConcern,
  module: WorkModule,
  contributions: readonly JobContribution[],
): JobContribution | undefined {
  return contributions.find(
    (contribution) =>
      concern.about.includes(contribution.id) &&
      contribution.supersededBy === undefined &&
      kindOf(contribution) === module.kind,
  );
}

function textOf(open: OpenWork): string {
  const text = open.kind === 'gap' ? open.requirement.text : concernOf(open.concern).text;
  return text.slice(0, textMax);
}
