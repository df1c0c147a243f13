/** The build replaces this module with one that reads the result from a file: see `scripts/precompile-lexicon.ts`. */
import { lexiconSources, readLexicon } from '../lexicon/index.ts';
import { type CompiledLexicon, compileLexicon, shippedCodeSettings } from './compile-lexicon.ts';

export function loadShippedLexicon(): CompiledLexicon {
  return compileLexicon(readLexicon(lexiconSources), shippedCodeSettings);
}
