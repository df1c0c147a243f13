/** The cases that `python/tests/test_reply_reader.py` replays too. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { measureReply } from '../../../../client/define/llm/measure-reply.ts';
import { apiOf, createReplyReader, finishReasonOf } from '../../../../protocol/models/apis/index.ts';

type Json = ReturnType<typeof JSON.parse>;

const table = JSON.parse(
  readFileSync(new URL('../../../../python/tests/model_apis.json', import.meta.url), 'utf8'),
);

test.each<Json>(table.replies)('$route: $name', ({ route, isStream, body, server, read, bill }) => {
  for (const pieces of [[body], [...body.replaceAll('\n', '\r\n')]]) {
    let text = '';
    const reader = createReplyReader(apiOf(route), (delta) => {
      text += delta;
    });
    const { completion } = reader;

    if (isStream) {
      const passed = pieces.flatMap((piece) => reader.read(piece)).map((event) => event.text);
      expect(passed.join('') + reader.end()).toBe(pieces.join(''));
    } else reader.readWhole(body);

    const { calls, isBroken = false } = completion;
    expect({ text, calls: [...calls.values()], finishReason: finishReasonOf(completion), isBroken }).toEqual(
      read,
    );
    expect(measureReply(completion, server)).toEqual({
      ...bill,
      cost: bill.cost && expect.closeTo(bill.cost, 9),
    });
  }
});

test.each<Json>(table.prompts)('the prompt of a request to $route is read', ({ route, fields, prompt }) => {
  expect(apiOf(route).readPrompt(fields)).toEqual(prompt);
});
