/** Ranks contributions by relevance to the question, using their words and the similarity of their authors' offers. */
import { listSubrequests, wordSimilarity } from '../../../protocol/attention/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { Contribution } from '../../../protocol/job/job-view.ts';
import { readableText } from './readable.ts';

/** The fields of an offer that indicate how well its author fits the question. */
export interface OfferFacts {
  readonly agent: Did;
  readonly confidence: number;
  /** The semantic similarity of its author's capability to the question, if the agent reported one. */
  readonly similarity: number | undefined;
  readonly offer: string;
  /** A model read the question and found that it asks for this part. */
  readonly isAskedFor?: boolean;
}

export interface RankedPart {
  readonly part: Contribution;
  /** Comparable within one job. */
  readonly score: number;
  /** The question asks for this part, however the part compares with the other parts. */
  readonly isAskedFor: boolean;
}

/** The confidence assumed for an agent that made no offer, because it joined late or filled a gap. */
const unofferedConfidence = 0.5;
/** A base score, so that confidence still counts when a part shares no distinctive words with the question. */
const base = 0.25;
/** The minimum similarity at which an offer matches one of the sub-requests of a question. */
const subrequestMatchMin = 0.3;
/** Characters of a long text that are used to score its relevance. */
const charsRead = 20_000;

/** Ranks parts by relevance, best first. Ties keep their original order. */
export function rankParts(
  goal: string,
  parts: readonly Contribution[],
  offers: readonly OfferFacts[],
): readonly RankedPart[] {
  const offerOf = new Map(offers.map((offer) => [offer.agent, offer]));
  // Words that all parts share have no weight, so a single part need not be read.
  const texts = (parts.length === 1 ? [] : parts).map((part) => {
    const said = `${readableText(part.content).slice(0, charsRead)} ${offerOf.get(part.author)?.offer ?? ''}`;
    // Ignore a verbatim copy of the question, which would otherwise look relevant.
    return new Set(wordsOf(said.toLowerCase().replaceAll(goal.toLowerCase(), ' ')));
  });
  const weights = weighWords(texts.length === 0 ? [] : wordsOf(goal.toLowerCase()), texts);
  const total = [...weights.values()].reduce((sum, weight) => sum + weight, 0);
  const wishes = listSubrequests(goal);
  const ranked = parts.map((part, at) => {
    const offer = offerOf.get(part.author);
    const matched = [...weights].reduce(
      (sum, [word, weight]) => sum + (texts[at]!.has(word) ? weight : 0),
      0,
    );
    const words = total === 0 ? 0 : matched / total;
    const confidence = offer?.confidence ?? part.confidence ?? unofferedConfidence;
    // An excuse is no answer, however well it repeats what was wanted.
    if (part.fault !== undefined) return { part, score: 0, isAskedFor: false };
    const similarity = offer?.similarity ?? wordSimilarity(goal, offer?.offer ?? '');
    // An agent that compares no meanings has only the words of its offer to show.
    const isWished =
      offer !== undefined &&
      offer.similarity === undefined &&
      wishes.some((wish) => wordSimilarity(wish, offer.offer) >= subrequestMatchMin);
    return {
      part,
      score: confidence * (base + words + similarity),
      isAskedFor: offer?.isAskedFor ?? isWished,
    };
  });
  return ranked.sort((a, b) => b.score - a.score);
}

/** Weights the question's words by rarity among the texts. Words in all texts, or in none, get no weight. */
function weighWords(
  question: readonly string[],
  texts: readonly ReadonlySet<string>[],
): ReadonlyMap<string, number> {
  const weights = new Map<string, number>();
  for (const word of new Set(question)) {
    const count = texts.filter((text) => text.has(word)).length;
    if (count > 0) weights.set(word, Math.log(texts.length / count));
  }
  return weights;
}

/** Words of any script; languages without spaces are cut where their words end. */
function wordsOf(text: string): readonly string[] {
  return [...new Intl.Segmenter(undefined, { granularity: 'word' }).segment(text)].flatMap((segment) =>
    segment.isWordLike === true ? [segment.segment] : [],
  );
}
