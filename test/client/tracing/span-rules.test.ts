/** Rules of single spans and of their replay, without a mesh. */
import { expect, test } from 'vitest';
import { CallRefusal } from '../../../client/calls/index.ts';
import { openHandlerSpan } from '../../../client/define/tracing/handler-span.ts';
import { RecordedTrace } from '../../../testing/recorded-trace.ts';
import { useSdk } from './recorded-spans.ts';

const spans = useSdk();

test.for([
  ['quote', true],
  ['onBid', false],
] as const)('the span of %s shows its cancellation as an error: %s', ([name, isError]) => {
  const stop = new AbortController();
  openHandlerSpan('desk', { name }, { parent: undefined, consent: undefined, signal: stop.signal });
  stop.abort(new CallRefusal('cancelled', 'the caller has left'));

  expect(spans).toMatchObject([{ attributes: { 'ampmesh.cancelled': true } }]);
  expect('error.type' in spans[0]!.attributes).toBe(isError);
});

test('equal prompts get their replies in the recorded order, and then the last one again', () => {
  const toMessages = (role: string, content: string) => [{ role, parts: [{ type: 'text', content }] }];
  const calls = ['no', 'yes'].map((reply, startMs) => ({
    traceId: '7'.repeat(32),
    startMs,
    attributes: {
      'gen_ai.input.messages': toMessages('user', 'Done?'),
      'gen_ai.output.messages': toMessages('assistant', reply),
    },
  }));

  const llm = new RecordedTrace(calls).openLlm(() => expect.unreachable());
  const request = { prompt: 'Done?', model: 'default', signal: new AbortController().signal };
  const replies = [1, 2, 3].map(() => llm(request));
  expect(replies).toMatchObject([{ text: 'no' }, { text: 'yes' }, { text: 'yes' }]);
});
