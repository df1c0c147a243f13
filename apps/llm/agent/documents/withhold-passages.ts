/**
 * For an owner that shares answers only. A model may copy a passage into its reply, so every reply is filtered before
 * anything else sees it. A paraphrase or a translation passes this filter.
 */
import type { DocumentSource } from '../../../documents/client/index.ts';
import type { ModelOption } from '../calling/choose-model.ts';
import type { Model } from '../model.ts';

/** A run of this many words copied from a passage is removed, as is a whole shorter passage. */
const copiedWordsMin = 20;
/** Below this, a passage is a value such as a name or a date, which an answer has to repeat. */
const passageWordsMin = 6;
/** The passages most recently retrieved: many more than the prompts of all running calls hold. */
const guardedMax = 500;
const word = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}]|[\p{L}\p{N}]+/gu;

interface Guarded {
  readonly models: readonly ModelOption[];
  readonly documents?: DocumentSource | undefined;
}

/** Returns `init` unchanged unless its documents are shared as `answers`. */
export function withholdPassages<Init extends Guarded>(init: Init): Init {
  const { documents } = init;
  if (documents?.share !== 'answers') return init;
  const guarded = new Set<string>();
  const search: DocumentSource['search'] = async (...args) => {
    const found = await documents.search(...args);
    for (const { text } of found) {
      guarded.delete(text);
      guarded.add(text);
    }
    for (const oldest of [...guarded].slice(0, -guardedMax)) guarded.delete(oldest);
    return found;
  };
  const filter = (_key: string, value: unknown) =>
    typeof value === 'string' ? removeCopies(value, guarded) : value;
  const guard = (call: Model): Model =>
    // Nothing is streamed, because a copy shows only once it is complete.
    Object.assign<Model, Model>(
      async (request) =>
        JSON.parse(JSON.stringify(await call({ ...request, onText: () => undefined }), filter)),
      call,
    );
  const models = init.models.map((model) => ({ ...model, call: guard(model.call) }));
  return { ...init, models, documents: { ...documents, search } };
}

function removeCopies(text: string, passages: Iterable<string>): string {
  const matches = [...text.matchAll(word)];
  const words = matches.map(([matched]) => matched.toLowerCase());
  const isCopied = words.map(() => false);
  for (const passage of passages) {
    const own = passage.match(word)?.map((token) => token.toLowerCase()) ?? [];
    const length = Math.min(copiedWordsMin, own.length);
    if (length < passageWordsMin || words.length < length) continue;
    const runs = new Set(own.slice(length - 1).map((_, at) => own.slice(at, at + length).join(' ')));
    const firsts = new Set(own);
    for (let at = 0; at + length <= words.length; at++) {
      if (firsts.has(words[at]!) && runs.has(words.slice(at, at + length).join(' '))) {
        isCopied.fill(true, at, at + length);
      }
    }
  }
  let kept = '';
  let from = 0;
  for (const [at, match] of matches.entries()) {
    if (!isCopied[at]) continue;
    if (!isCopied[at - 1]) kept += `${text.slice(from, match.index)}[passage withheld]`;
    from = match.index + match[0].length;
  }
  return kept + text.slice(from);
}
