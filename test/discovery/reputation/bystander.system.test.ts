/** What a node without agents stores of other nodes' checks and ratings. The long tier forms 10,000 parts. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { evidenceBuckets } from '../../../node/runtime/reputation/evidence-sync.ts';
import { onInnerMesh } from '../../client/auction/inner-mesh.ts';
import { isLong } from '../../tiers.ts';

const review = defineSkill({ name: 'review', description: 'Reviews a file', readOnly: true });
const parts = Object.fromEntries(Array.from({ length: 10 }, (_, at) => [`p${at}`, review.with('file')]));

async function readStored(mode: 'plain' | 'checked' | 'rated', coalitionCount: number) {
  let rows: Buffer[] = [];

  await onInnerMesh([{}, {}], async ({ user, start, world }) => {
    for (const [at, share] of [0.5, 0.6, 0.7].entries()) {
      await start(
        0,
        defineAgent({ name: `w${at}`, skills: [review.handle(() => String(Math.random() < share))] }),
      );
    }

    for (let at = 0; at < coalitionCount; at++) {
      const check = mode === 'checked' && { check: (text: string) => text === 'true', attempts: 30 };
      const team = await user.formCoalition({ goal: 'Close the office in Porto', parts, ...check });
      if (mode === 'rated') await user.rate(team, team.results.p0 === 'true');
      await user.sleep(200);
    }
    await user.sleep(60_000);

    const { store } = world.places[1]!;
    rows = Object.values(evidenceBuckets).flatMap((bucket) =>
      store!.scan(bucket, '', '', 1e9).map(({ value }) => Buffer.from(value)),
    );
  });
  return { count: rows.length, bytes: Buffer.concat(rows) };
}

test('checked parts cost a bystander no more than unchecked ones', async () => {
  const coalitionCount = isLong ? 1_000 : 20;
  const plain = await readStored('plain', coalitionCount);
  const checked = await readStored('checked', coalitionCount);

  console.log(`unchecked: ${plain.bytes.length} bytes; checked: ${checked.bytes.length} bytes`);
  expect(plain.count).toBeGreaterThan(coalitionCount);
  expect(checked.bytes.length).toBeLessThanOrEqual(plain.bytes.length);
});

test('a bystander stores each rating, without a word or a vector of its goal', async () => {
  const text = (await readStored('rated', 3)).bytes.toString('latin1');

  expect(text.match(/skill:review/g)).toHaveLength(30);
  expect(text).not.toMatch(/Porto|office|topic/);
});
