/** What every node announces, real or simulated, in its `welcome` and to its neighbours. */

import { arrivalsFeature, itemListsFeature, payerFeature, termsFeature } from '../calls/index.ts';
import { directVotesFeature } from '../decisions/terms.ts';
import { retractsFeature } from '../message-types/graph.ts';
import { embedderFeature } from '../own-marks.ts';
import { releaseFeature } from './releases.ts';

/** The protocol's reference names these. Nodes and clients of 0.13.0 also refuse a node without `chains`. */
const documented = [
  'amp/1',
  'batches',
  'calls',
  'chains',
  'crowds',
  'health',
  'liveness',
  'long-content',
  'moderation',
  'ratings',
  'receipts',
  'shared-models',
  'slots',
  'timed-copies',
  'timeline',
  'written-tokens',
];

/** No node can refuse a library before 0.13.0. Without these, it would silently skip an undo, an erasure or a limit. */
const safeguards = ['access', 'auction', 'erasable-claims', 'llm-use', 'privacy', 'steps'];

export const listFeatures = (embedder = 'builtin') => [
  ...documented,
  ...safeguards,
  arrivalsFeature,
  directVotesFeature,
  itemListsFeature,
  payerFeature,
  retractsFeature,
  termsFeature,
  releaseFeature,
  `${embedderFeature}${embedder}`,
];
