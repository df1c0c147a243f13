/**
 * The material that an LLM has seen while it writes one text. The notebook is journaled, so the cited numbers
 * survive a restart.
 */

import type { Note } from '../../../../protocol/job/brief.ts';
import type { Evidence } from '../../../../protocol/job/messages.ts';
import type { Rows } from '../journal.ts';

export interface Notebook {
  /** Source `[1]` comes first. */
  readonly sources: Evidence[];
  /** Notes for the user about anything that the tools could not reach. */
  readonly limits: Note[];
  /** The results of `ask_each`, by a digest of the question and the section. `null` once the LLM has seen one. */
  readonly cut: Record<
    string,
    (Pick<Evidence, 'by' | 'owner' | 'file'> & { readonly digest: string }) | null
  >;
  /** The results of the agent's other tools. Their facts need no citation. */
  readonly results: string[];
  /** The remarks that the document tools returned beside their sources, such as how many files they read. */
  readonly notes: string[];
  /** The arguments and errors of the document tools. */
  readonly quotable: string[];
  /** The numbers of the sources that the document tools found, without weak matches. */
  readonly matches: number[];
  /** The names of the tools whose calls have failed. */
  readonly failedTools: string[];
  /** Returns the source's number. A source that was seen before keeps its number. */
  add(source: Evidence): number;
  save(): void;
}

export function openNotebook(journal: Rows, key: string, first: readonly Evidence[]): Notebook {
  const empty = {
    sources: [...first],
    limits: [],
    cut: {},
    results: [],
    notes: [],
    quotable: [],
    matches: [],
    failedTools: [],
  };
  const state = { ...empty, ...journal.load<Omit<Notebook, 'add' | 'save'>>(key) };
  return {
    ...state,
    add(source) {
      const at = state.sources.findIndex((candidate) => isSameSource(candidate, source));
      return at < 0 ? state.sources.push(source) : at + 1;
    },
    save: () => journal.save(key, state),
  };
}

export function isSameSource(a: Evidence, b: Evidence): boolean {
  return a.text === b.text && a.by === b.by && a.place === b.place;
}
