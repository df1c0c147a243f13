/** Derives from a lexicon all that the embedder reads. */
import type { LexiconConcept } from '../lexicon/parse.ts';
import { type CodeSettings, drawConceptCodes } from './concept-codes.ts';
import { buildTables, type Tables } from './vocabulary.ts';

export interface CompiledLexicon {
  readonly concepts: readonly Pick<LexiconConcept, 'name' | 'domain' | 'weight'>[];
  readonly codes: Float32Array;
  readonly tables: Tables;
}

/** Chosen together with `builtinSettings`. */
export const shippedCodeSettings: CodeSettings = { dimensions: 192, inheritedShare: 0.2 };

export function compileLexicon(concepts: readonly LexiconConcept[], settings: CodeSettings): CompiledLexicon {
  return {
    concepts: concepts.map(({ name, domain, weight }) => ({ name, domain, weight })),
    codes: drawConceptCodes(concepts, settings),
    tables: buildTables(concepts),
  };
}
