/** Finds the listed words and phrases in a question. */
import { fillers, openers, vagueWords } from './small-words.ts';
import { listBases } from './word-forms.ts';
import { askings, grammar, sayings } from './wordings.ts';

export interface Phrase {
  /** The words from `from` up to, and without, `to`. */
  readonly from: number;
  readonly to: number;
  readonly kind: 'filler' | 'opener' | 'vague' | 'asking' | 'grammar' | 'saying';
  /** Equal for phrases that may stand for each other. */
  readonly group: string;
}

interface Listed extends Pick<Phrase, 'kind' | 'group'> {
  readonly words: readonly string[];
  readonly isName: boolean;
}

/** By first word. Made at the first question: most programs never ask one. */
let index: ReadonlyMap<string, readonly Listed[]> | undefined;

/** All of them, overlapping ones too. */
export function findPhrases(
  words: readonly { readonly text: string; readonly isName: boolean }[],
): readonly Phrase[] {
  index ??= Map.groupBy(listAll(), (listed) => listed.words[0]!);
  const bases = words.map(({ text }) => listBases(text.includes('.') ? text.toLowerCase() : text));
  const isAt = ({ words: wanted, kind, isName }: Listed, from: number) =>
    wanted.every((text, step) => {
      const word = words[from + step];
      if (word === undefined || (word.isName && !isName)) return false;
      const isInflected =
        kind !== 'filler' && kind !== 'opener' && (text.length > 2 || text === 'go' || text === 'ad');
      return isInflected ? bases[from + step]!.includes(text) : word.text === text;
    });
  return bases.flatMap((forms, from) =>
    forms
      .flatMap((form) => index!.get(form) ?? [])
      .filter((listed) => isAt(listed, from))
      .map(({ kind, group, words: { length } }) => ({ kind, group, from, to: from + length })),
  );
}

function listAll(): readonly Listed[] {
  const read = (kind: Phrase['kind'], texts: readonly string[], group = '') =>
    texts.map((text) => ({
      kind,
      group,
      words: text.trim().toLowerCase().split(' '),
      isName: /[A-Z]/.test(text),
    }));
  const readGroups = (kind: Phrase['kind'], text: string) =>
    text.split(';').flatMap((group) => read(kind, group.split(','), group.trim()));
  return [
    ...read('filler', fillers),
    ...read('opener', openers),
    ...read('vague', vagueWords),
    ...readGroups('asking', askings),
    ...readGroups('grammar', grammar),
    ...readGroups('saying', sayings),
  ];
}
