import { longFeature } from '../../protocol/long-content/index.ts';

export const features = [
  'amp/1',
  'receipts',
  'spaces',
  'discover',
  'subscribe',
  'blobs',
  'sovereign',
  'channels',
  'memory',
  'decisions',
  'queues',
  'slots',
  'written-tokens',
  'moderation',
  longFeature,
] as const;
