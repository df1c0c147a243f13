/**
 * Finds the rule that applies to a task. The runner checks before each award, so an agent's answer cannot bypass it.
 */
import type { FlowRules } from './flow-fields.ts';

export interface BindingRules extends FlowRules {
  /** True for mesh-wide rules, whose approvals only an operator can give. */
  readonly isOfMesh?: boolean;
}

export interface Ruling {
  readonly kind: 'never' | 'person';
  readonly phrase: string;
  readonly isOfMesh: boolean;
}

/**
 * The maximum number of words between two words of a rule, so that "delete backups" matches "deletes all the old
 * backups".
 */
const wordsBetweenMax = 3;

/** The strictest rule that one of the texts mentions. */
export function findRuling(all: readonly BindingRules[], texts: readonly string[]): Ruling | undefined {
  if (all.length === 0) return undefined;
  const mentions = readMentions(texts);
  for (const kind of ['never', 'person'] as const) {
    for (const isOfMesh of [true, false]) {
      const phrase = all
        .flatMap((rules) => ((rules.isOfMesh ?? false) === isOfMesh ? rules[kind] : []))
        .find(mentions);
      if (phrase !== undefined) return { kind, phrase, isOfMesh };
    }
  }
  return undefined;
}

export function describeRuling({ kind, phrase, isOfMesh }: Ruling): string {
  return `the ${isOfMesh ? "mesh's" : "flow's"} rule "${kind}: ${phrase}"`;
}

/** Returns a function that tests whether one of the texts contains the words of a phrase in order. */
export function readMentions(texts: readonly string[]): (phrase: string) => boolean {
  // A word that was split in two, as in "back-ups", is found where it begins.
  const said = texts.map((text) =>
    wordsOf(text).map((word, at, all) => [stemOf(word), stemOf(word + (all[at + 1] ?? ''))]),
  );
  return (phrase) => {
    const [first = '', ...rest] = wordsOf(phrase).map(stemOf);
    return said.some((places) => {
      const find = (wanted: string, from: number, to?: number) =>
        places.slice(from, to).flatMap((stems, at) => (stems.includes(wanted) ? [from + at] : []));
      let ends = find(first, 0);
      for (const wanted of rest) {
        ends = [...new Set(ends.flatMap((end) => find(wanted, end + 1, end + 2 + wordsBetweenMax)))];
      }
      return ends.length > 0;
    });
  };
}

/**
 * Splits a text into words, without accents, invisible characters and articles. In scripts without spaces each
 * character is a word.
 */
function wordsOf(text: string): readonly string[] {
  const plain = text
    .normalize('NFKD')
    .replaceAll(/[\p{M}\p{Default_Ignorable_Code_Point}]/gu, '')
    .replaceAll(/[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]/gu, ' $& ')
    .toLowerCase();
  return (plain.match(/[\p{L}\p{N}]+/gu) ?? []).filter((word) => !/^(the|an?)$/.test(word));
}

/** Removes an English suffix. */
function stemOf(word: string): string {
  return word
    .replace(/(?<=..)ie[sd]$/, 'y')
    .replace(/(?<=...)(ings?|ions?|ments?|ed|es|e|s)$/, '')
    .replace(/(\p{L})\1$/u, '$1');
}
