/** Ranks the router's candidates by the node's selection rules and evidence. */

import { BoundedCache } from '../../../protocol/collections/bounded-cache.ts';
import type { AutoVariant } from '../../../protocol/models/shared-models.ts';
import { judgedMin, type Selection, type VotePlan } from '../../../protocol/selection/index.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import type { LearningService } from '../../runtime/reputation/index.ts';
import type { RoutedModel } from './list-candidates.ts';

export interface Choice {
  /** The first is asked, and the others are its substitutes. In a vote, these are the voters in their turn. */
  readonly order: readonly RoutedModel[];
  readonly voting: VotePlan | undefined;
  /** The model with the best record, against which savings are measured. */
  readonly best: RoutedModel;
  /** The share of right answers that a model gave in this task, or `undefined` with too little evidence. */
  confidenceOf(model: RoutedModel): number | undefined;
}

export interface Wanted {
  readonly variant: AutoVariant;
  readonly task: string;
  /** The user's latest words. */
  readonly text: string;
  /** Whether the evidence on similar texts counts most. */
  readonly usesTopics: boolean;
}

/** `ampmesh:auto-cheap` gives up this share of right answers for a lower price. */
const cheapLossMax = 0.05;
/**
 * Without evidence, this bonus decides for the presumably strongest model. It is too small to outweigh any
 * evidence.
 */
const presumedMatch = 0.005;
/** Evidence also fades without any new record. */
const freshMs = 60_000;

const meanPriceOf = ({ price }: RoutedModel) => (price.in + price.out) / 2;

export function createModelChooser(learning: () => LearningService) {
  const assessments = new BoundedCache<string, ReturnType<typeof assess>>(64);

  function assess(models: readonly RoutedModel[], task: string, text?: string) {
    const { qualities, listJudged } = learning().assessModels(
      models.map(({ name }) => name),
      task,
      text,
    );
    const proven = new Map<number, boolean>();
    function isProven(at: number): boolean {
      const own = () => listJudged([at]).filter(({ isForeign, scores }) => !isForeign && scores[0] !== null);
      return proven.get(at) ?? proven.set(at, own().length >= judgedMin).get(at)!;
    }
    return { qualities, listJudged, isProven, vote: undefined as Selection | undefined };
  }

  return (models: readonly RoutedModel[], { variant, task, text, usesTopics }: Wanted): Choice => {
    const state = [learning().book.grades.version, Math.floor(Date.now() / freshMs)];
    const known = usesTopics
      ? assess(models, task, text)
      : assessments.get(JSON.stringify([state, task, models.map(({ name, price }) => [name, price])]), () =>
          assess(models, task),
        );
    const { qualities, listJudged } = known;
    const bids = models.map((model, at) => ({
      name: model.name,
      match: at === 0 ? presumedMatch : 0,
      price: variant === 'auto' ? 0 : meanPriceOf(model),
      load: 0,
      reads: 0,
    }));
    const choose = (vote?: 'auto') =>
      learning().choose({ request: cutText(text, 1_000), bids, qualities, listJudged, vote });
    if (variant === 'auto-vote') known.vote ??= choose('auto');
    const { order, voting } = variant === 'auto-vote' ? known.vote! : choose();
    const meanOf = (at: number) => qualities[at]!.mean;
    const isGoodEnough = (at: number) =>
      variant === 'auto-cheap' && meanOf(at) >= meanOf(order[0]!) - cheapLossMax;
    const cheapFirst = order.filter(isGoodEnough).sort((a, b) => bids[a]!.price - bids[b]!.price);
    return {
      order: [...new Set([...cheapFirst, ...order])].map((at) => models[at]!),
      voting,
      best: models[[...models.keys()].sort((a, b) => meanOf(b) - meanOf(a))[0]!]!,
      confidenceOf: (model) =>
        known.isProven(models.indexOf(model)) ? meanOf(models.indexOf(model)) : undefined,
    };
  };
}
