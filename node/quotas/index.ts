/** Quotas that stop one client from starving others: violation reports for the operator, and per-token disk shares. */
export { type BlobShares, createBlobShares, forgetDeletedBlobs, holderOf } from './blob-shares.ts';
export { type Quota, type QuotaHit, QuotaWatch, quotaOf } from './quota-watch.ts';
