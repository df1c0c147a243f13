/** Rewrites the rows of a node's store that earlier releases wrote. A store without such rows gets no write. */
import { publicKeyOfInvitation } from '../../node/adapters/invitation-protocol.ts';
import { nodeBucket } from '../../node/node-identity.ts';
import { withdrawalAt } from '../../protocol/decisions/index.ts';
import type { Store, StoredRow, Write } from '../../protocol/ports.ts';

/** Returns the row's new value, `null` to delete it, or `undefined` if it is current. */
type Step = (row: StoredRow, store: Store) => string | null | undefined;

const pageRows = 2_000;
const wrongWithdrawal = 'withdrawn: the work that asked has ended, and nothing was done';

const steps: Readonly<Record<string, Step>> = {
  // Up to 0.8.0, only its issuer held an invitation.
  'invitations-1'({ value }, store) {
    const row = JSON.parse(String(value));
    if (row.issuer && row.transfers && row.publicKey) return undefined;

    const issuer = store.get(nodeBucket, 'did');
    return JSON.stringify({ issuer, transfers: {}, publicKey: publicKeyOfInvitation(row.secret), ...row });
  },

  // Early releases gave this reason for every withdrawal, even if the action was approved elsewhere and ran.
  approvals({ value }) {
    const row = JSON.parse(String(value));
    if (row.answer?.reason !== wrongWithdrawal) return undefined;
    return JSON.stringify({ ...row, answer: withdrawalAt(row.answer.at) });
  },

  // Up to 0.6.0, the vectors of claims were in the store. The graph's view computes them again.
  'memory-vector': () => null,

  // Up to 0.5.0, this held the time until which messages were passed on before they were stored.
  express: () => null,
};

export function migrateNodeRows(store: Store): void {
  for (const [bucket, step] of Object.entries(steps)) {
    let page = store.scan(bucket, '', '', pageRows);

    while (page.length > 0) {
      const writes = page.flatMap((row): Write[] => {
        const value = step(row, store);
        return value === undefined ? [] : [{ bucket, key: row.key, value }];
      });
      if (writes.length > 0) store.commit(writes);

      page = store.scan(bucket, `${page.at(-1)!.key}\0`, '', pageRows);
    }
  }
}
