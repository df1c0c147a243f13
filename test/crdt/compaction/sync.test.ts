/** What a replica learns from a peer's heads, and what it answers. */
import { expect, test } from 'vitest';
import { didOf, space, TestNode } from '../harness.ts';
import { AuthorLog, author, copy, first, ofType, oldCopy, second } from './author-log.ts';

const from = didOf('peer');
const written = () => new AuthorLog().write(first, 10, { k: 1 });

function offer(log: TestNode, epoch: string, seq: number, isReply = false) {
  const heads = [{ author, epoch, seq, hash: '0'.repeat(64) }];
  return log.give({
    type: 'summary-received',
    from,
    summary: { kind: 'heads', space, buckets: 'all', heads, isReply },
  });
}

test('an epoch stays behind after the report of more frames has expired', () => {
  const log = written();
  for (const seq of [3, 1, 0]) offer(log, first, seq);
  offer(log, second, 1);
  log.fireTimer();
  expect(log.replica.missingCount()).toBe(5);

  log.nowMs += 600_000;
  log.fireTimer();
  expect([log.replica.missingCount(), log.replica.epochsOf(author)[0]?.isBehind]).toEqual([0, true]);
});

test('the frames of a replaced epoch are neither missed nor served', () => {
  const log = written();
  const request = () =>
    log.give({ type: 'range-requested', from, ranges: [{ author, epoch: first, fromSeq: 0, toSeq: 9 }] });
  offer(log, first, 3);
  request();
  log.compact();
  request();

  expect(ofType(log.effects, 'send-page')).toMatchObject([{ page: { hasMore: false } }]);
  expect(log.replica.missingCount()).toBe(0);
});

test('a replaced head is answered with all checkpoints since', () => {
  const log = written().compact({}, oldCopy).compact();
  const sent = ofType(offer(log, first, 0), 'send-checkpoint');
  expect(sent.map(({ checkpoint, isFollowUp }) => [checkpoint.next.epoch, isFollowUp])).toEqual([
    [oldCopy, false],
    [copy, true],
  ]);
});

test('checkpoints come in pages of 64, which then start again', () => {
  const log = written();
  for (let count = 0; count < 66; count++) log.compact({}, String(count).padStart(32, 'e'));
  expect([1, 2, 3].map(() => ofType(offer(log, first, 0), 'send-checkpoint').length)).toEqual([64, 2, 64]);
});

test('a reply is not answered with heads', () => {
  expect(
    [false, true].map((isReply) => ofType(offer(written(), second, 0, isReply), 'send-summary').length),
  ).toEqual([1, 0]);
});

test('a checkpoint alone changes the summary', () => {
  const log = written().write(second, 20, { k: 1 });
  const summarize = () => log.give({ type: 'holder-up', node: from });
  const before = summarize();
  log.replaceFirst(0, second);
  expect(summarize()).not.toEqual(before);
});

test('summaries back off up to their limit, until the next write', () => {
  const node = new TestNode('node', { nowMs: 0, init: { summaryIntervalMaxMs: 5_000 } });
  for (let count = 0; count < 3; count++) node.fireTimer();
  node.give({ type: 'open-writer', author, freshEpoch: first });
  node.edit(author, [{ key: 'k', value: 1 }]);
  node.fireTimer();

  expect(ofType(node.effects, 'set-timer').map(({ dueAtMs }) => dueAtMs / 1_000)).toEqual([1, 2, 4, 5, 1, 1]);
});
