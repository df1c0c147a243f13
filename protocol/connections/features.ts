/** What every node announces, real or simulated, in its `welcome` and to its neighbours. */

import { arrivalsFeature, itemListsFeature, payerFeature } from '../calls/index.ts';
import { directVotesFeature } from '../decisions/terms.ts';
import { retractsFeature } from '../message-types/graph.ts';
import { embedderFeature } from '../own-marks.ts';
import { releaseFeature } from './releases.ts';

/**
 * Nodes and clients of the oldest supported release test for these names, and silently fall back without them. This
 * release tests for none of them.
 */
const features = [
  'access',
  'additions',
  'amp/1',
  'auction',
  'ballot-topics',
  'batches',
  'beliefs',
  'blobs',
  'calls',
  'causes',
  'chains',
  'channels',
  'crowds',
  'decisions',
  'direct-jobs',
  'discover',
  'erasable-claims',
  'frame-handover',
  'health',
  'learning',
  'liveness',
  'llm-use',
  'long-content',
  'memory',
  'moderation',
  'own-entries',
  'own-graph',
  'paced-values',
  'pass-rates',
  'privacy',
  'queues',
  'ratings',
  'receipts',
  'roster',
  'serve-only',
  'shared-models',
  'slots',
  'sovereign',
  'spaces',
  'steps',
  'subscribe',
  'timed-copies',
  'timeline',
  'vote-terms',
  'written-tokens',
];

export const listFeatures = (embedder = 'builtin') => [
  ...features,
  arrivalsFeature,
  directVotesFeature,
  itemListsFeature,
  payerFeature,
  retractsFeature,
  releaseFeature,
  `${embedderFeature}${embedder}`,
];
