/**
 * Whether an English question asks what an earlier one asked, and whether its answer lasts. Start at `same-question.ts`.
 *
 *     const match = createMatcher('mean price by region');
 *     match('What is the average price per region?').difference; // undefined: they ask the same
 */
export { describeFleeting, describeMomentOrAction, isAboutAsker } from './lasting.ts';
export { createMatcher, listSimilar } from './match-earlier.ts';
export type { Synonyms } from './pair-words.ts';
export { rewordedCharsMax } from './read-question.ts';
export { listBases } from './word-forms.ts';
