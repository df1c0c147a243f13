/**
 * Domain-independent checks of a contribution: it must not be empty or only a refusal. They prevent a team whose
 * members all refuse, and accept each other's refusals, from counting as done.
 */

/** Longest text that can count as a refusal. Longer texts have other content and are left to reviewers. */
const excuseLengthMax = 400;

/**
 * Typical openings of an LLM's refusal. Only the start of a text is matched, because a valid report may mention
 * limitations later.
 */
const excuses: readonly RegExp[] = [
  /^as an? (ai|artificial intelligence|(large )?language model)\b/,
  /^i('m| am) (just |only )?an? (ai|(large )?language model)\b/,
  /^i('m| am)? ?(cannot|can ?not|can't|unable to|not able to|won't be able to) (help(?! but| \w+ing)|assist|comply|do (that|this)|answer (that|this)|fulfil+ (that|this|your)|complete (that|this|your)|provide (that|this))\b/,
  /^als (ki|künstliche intelligenz|(großes )?sprachmodell)\b/,
  /^(ich kann (dabei|ihnen dabei|dir dabei|das|dies) (leider )?nicht)\b/,
  /^en tant (qu'ia|que modèle de langage|qu'intelligence artificielle)\b/,
  /^je ne peux pas (vous |t')?aider\b/,
  /^como (ia|modelo de lenguaje|inteligencia artificial)\b/,
  /^no puedo ayudar/,
];
const apologies =
  /^(i('m| am) )?(so |very |really )?(sorry|unfortunately|i apologi[sz]e|leider|désolé|lo siento)[,.!:;]*( but| aber| mais| pero)? */;

export interface ContributedForm {
  readonly content: string | Readonly<Record<string, unknown>>;
  readonly attachments: readonly unknown[];
}

/** Describes what is wrong with a contribution's form, or returns `undefined`. */
export function findFormFault({ content, attachments }: ContributedForm): string | undefined {
  if (attachments.length > 0) return undefined;
  const isEmpty = typeof content === 'string' ? content.trim() === '' : Object.keys(content).length === 0;
  if (isEmpty) return 'There is nothing in it.';
  return isExcuse(content) ? 'It declines instead of answering.' : undefined;
}

/** The review of a contribution's form, which any agent can post without domain knowledge. */
export function checkForm({ id, fault }: { readonly id: string; readonly fault: string | undefined }) {
  const verdict =
    fault === undefined ? ({ verdict: 'accept' } as const) : ({ verdict: 'change', content: fault } as const);
  return { type: 'review', of: id, parent: id, ...verdict } as const;
}

function isExcuse(content: ContributedForm['content']): boolean {
  const texts = typeof content === 'string' ? [content] : Object.values(content);
  const prose = texts.filter((text): text is string => typeof text === 'string' && text.includes(' '));
  // Numbers and lists count as an answer, regardless of the accompanying text.
  if (prose.length === 0 || texts.some((text) => typeof text === 'object' || typeof text === 'number')) {
    return false;
  }
  return prose.every((text) => {
    if (text.length > excuseLengthMax) return false;
    const plain = text.trim().toLowerCase().replaceAll('’', "'").replace(apologies, '');
    return excuses.some((excuse) => excuse.test(plain));
  });
}
