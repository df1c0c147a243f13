/** The name, release and features that a node reports to its neighbours. */

import { pacedValuesFeature } from '../../protocol/calls/index.ts';
import { additionsFeature } from '../../protocol/delivery/additions.ts';
import { sharedRulesFeature } from '../../protocol/own-marks.ts';
import { accessFeature, serveOnlyFeature } from '../../protocol/privacy/index.ts';
import type { NodeCard } from '../adapters/peers/index.ts';
import { listFeatures } from '../gateway/features.ts';

/** The version in package.json; `test/cluster/upgrade.test.ts` keeps the two equal. */
export const release = '0.12.0';

export function cardOf(name: string, embedder?: string, sharedRules?: string): NodeCard {
  const rules = sharedRules === undefined ? [] : [`${sharedRulesFeature}${sharedRules}`];
  return {
    name,
    release,
    features: [
      ...listFeatures(embedder),
      additionsFeature,
      accessFeature,
      serveOnlyFeature,
      pacedValuesFeature,
      ...rules,
    ],
  };
}
