/** One cannot shut out the others: who ran into which quota, for the operator, and each token's share of the disk. */
export { type BlobShares, createBlobShares } from './blob-shares.ts';
export { type Quota, type QuotaHit, QuotaWatch, quotaOf } from './quota-watch.ts';
