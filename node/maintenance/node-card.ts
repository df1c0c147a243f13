/** The name, release and features that a node reports to its neighbours. */

import { listFeatures } from '../../protocol/connections/features.ts';
import { release } from '../../protocol/connections/releases.ts';
import { sharedRulesFeature } from '../../protocol/own-marks.ts';
import type { NodeCard } from '../adapters/peers/index.ts';

export function cardOf(name: string, embedder?: string, sharedRules?: string): NodeCard {
  const rules = sharedRules === undefined ? [] : [`${sharedRulesFeature}${sharedRules}`];
  return { name, release, features: [...listFeatures(embedder), ...rules] };
}
