/** Derives from a lexicon all that the embedder reads. */
import type { LexiconConcept } from '../lexicon/parse.ts';
import { type CodeSettings, drawConceptCodes } from './concept-codes.ts';
import { buildTables, type Tables } from './vocabulary.ts';

interface CompiledConcept extends Pick<LexiconConcept, 'name' | 'domain' | 'weight'> {
  /** The concept's most representative terms, which determine its direction in the DHT's codebook. */
  readonly leadingTerms: string;
}

export interface CompiledLexicon {
  readonly concepts: readonly CompiledConcept[];
  readonly codes: Float32Array;
  readonly tables: Tables;
  /** The vector of each concept's leading terms, if the build has computed them for this embedding space. */
  readDirections?(space: string): readonly Float32Array[] | undefined;
}

const leadingTermCount = 4;

/** Chosen together with `builtinSettings`. */
export const shippedCodeSettings: CodeSettings = { dimensions: 192, inheritedShare: 0.2 };

export function compileLexicon(concepts: readonly LexiconConcept[], settings: CodeSettings): CompiledLexicon {
  return {
    concepts: concepts.map(compileConcept),
    codes: drawConceptCodes(concepts, settings),
    tables: buildTables(concepts),
  };
}

function compileConcept({ name, domain, weight, terms }: LexiconConcept): CompiledConcept {
  const leading = terms.slice(0, leadingTermCount).map(({ text }) => text);
  return { name, domain, weight, leadingTerms: leading.join(', ') };
}
