/** Which rule a task comes under. The carrier asks before each award, so no agent's answer can get around it. */
import type { FlowRules } from './flow-fields.ts';

export interface BindingRules extends FlowRules {
  /** Only an operator can allow what the mesh's rules leave to a person. */
  readonly isOfMesh?: boolean;
}

export interface Ruling {
  readonly kind: 'never' | 'person';
  readonly phrase: string;
  readonly isOfMesh: boolean;
}

/** "delete backups" is also found in "deletes all the old backups". Judgement. */
const wordsBetweenMax = 3;

/** The strictest rule that one of the texts mentions. */
export function findRuling(all: readonly BindingRules[], texts: readonly string[]): Ruling | undefined {
  if (all.length === 0) return undefined;
  const mentions = readMentions(texts);
  for (const kind of ['never', 'person'] as const)
    for (const isOfMesh of [true, false]) {
      const phrase = all
        .flatMap((rules) => ((rules.isOfMesh ?? false) === isOfMesh ? rules[kind] : []))
        .find(mentions);
      if (phrase !== undefined) return { kind, phrase, isOfMesh };
    }
  return undefined;
}

export function describeRuling({ kind, phrase, isOfMesh }: Ruling): string {
  return `the ${isOfMesh ? "mesh's" : "flow's"} rule "${kind}: ${phrase}"`;
}

/** The answer tells whether one of the texts has the words of a phrase, in their order. */
export function readMentions(texts: readonly string[]): (phrase: string) => boolean {
  const said = texts.map(stemsOf);
  return (phrase) => {
    const [first, ...rest] = stemsOf(phrase);
    return said.some((stems) => {
      let ends = new Set(stems.flatMap((stem, at) => (stem === first ? [at] : [])));
      for (const wanted of rest)
        ends = new Set(
          [...ends].flatMap((end) =>
            stems
              .slice(end + 1, end + 2 + wordsBetweenMax)
              .flatMap((stem, at) => (stem === wanted ? [end + 1 + at] : [])),
          ),
        );
      return ends.size > 0;
    });
  };
}

/** Without accents, invisible characters, articles and English endings. In scripts without spaces each character is a word. */
function stemsOf(text: string): readonly string[] {
  const plain = text
    .normalize('NFKD')
    .replaceAll(/[\p{M}\p{Default_Ignorable_Code_Point}]/gu, '')
    .replaceAll(/[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]/gu, ' $& ')
    .toLowerCase();
  return (plain.match(/[\p{L}\p{N}]+/gu) ?? [])
    .filter((word) => !/^(the|an?)$/.test(word))
    .map((word) =>
      word
        .replace(/(?<=..)ie[sd]$/, 'y')
        .replace(/(?<=...)(ings?|ions?|ments?|ed|es|e|s)$/, '')
        .replace(/(\p{L})\1$/u, '$1'),
    );
}
