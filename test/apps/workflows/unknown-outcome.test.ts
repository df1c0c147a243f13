import { expect, test } from 'vitest';
import { unknownOutcomeReason } from '../../../client/internal.ts';
import { inFlowWorld } from '../../harness/flow-mesh.ts';

test.for([unknownOutcomeReason, `${unknownOutcomeReason}.`])(
  'a step is not repeated after its worker says: %s',
  (reason) =>
    inFlowWorld(async ({ hire, flows }) => {
      let paymentCount = 0;
      await hire('Pays wages', () => {
        paymentCount += 1;
        throw new Error(reason);
      });

      const id = await flows.start({ steps: { pay: { ask: 'Pay', who: 'Pays wages' } } });
      expect(await flows.result(id)).toMatchObject({
        end: 'failed',
        reason: expect.stringContaining('The outcome is unknown'),
      });
      expect(paymentCount).toBe(1);
    }),
);
