/** Writes one text with the research tools: the lead's answer, or a member's result. */

import type { Note } from '../../../../protocol/job/brief.ts';
import type { Evidence, Gap } from '../../../../protocol/job/messages.ts';
import type { Thought } from '../agent-loop.ts';
import { listCutGaps } from '../research/ask-each.ts';
import { openNotebook } from '../research/notebook.ts';
import { createResearchTools, isSmallLlm } from '../research/research.ts';
import { findRepairs, isBesideThePoint, type Material } from './check-draft.ts';
import { type Member, writeText } from './member.ts';

export interface Researched extends Required<Material> {
  readonly text: string;
  /** Notes about anything that the tools could not reach. */
  readonly limits: readonly Note[];
  /** The results of `ask_each` that the LLM never saw. */
  readonly gaps: readonly Gap[];
}

/**
 * `sources` are the sources that the prompt numbers. The tools add further sources. Only the lead's answer has
 * `depth` 0.
 */
export async function writeResearch(
  member: Member,
  signal: AbortSignal,
  {
    sources,
    depth,
    ...thought
  }: Thought & { readonly part: string; readonly sources: readonly Evidence[]; readonly depth: number },
): Promise<Researched> {
  // The journal keeps a private job's rows off the disk by the first two words of their keys.
  const notebook = openNotebook(
    member.loop.journal,
    `${member.job.space.view().asker} ${member.job.space.id} ${thought.step} notebook`,
    sources,
  );
  const material = {
    sources: notebook.sources,
    background: notebook.results,
    needsCitations: true,
    toolUse: notebook,
  };
  // A small LLM replies to the request for a repair instead of making it.
  const isChecked = depth === 0 && !(await isSmallLlm(member));
  let first: string | undefined;
  const text = await writeText(member, signal, {
    ...thought,
    tools: [...(await createResearchTools(member, notebook, depth)), ...(thought.tools ?? [])],
    cite: notebook.add,
    onOwnResult(result) {
      notebook.results.push(result);
      notebook.save();
    },
    async check(draft) {
      first ??= draft;
      return isChecked ? findRepairs(member, draft, material) : undefined;
    },
  });
  const isUndone = first !== undefined && isBesideThePoint(text, first, material);
  return {
    ...material,
    text: isUndone ? first! : text,
    limits: notebook.limits,
    gaps: listCutGaps(notebook),
  };
}
