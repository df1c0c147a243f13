import { expect, test } from 'vitest';
import { createMemoryStore } from '../../client.ts';
import { openPrivateTurns } from './private-turns.ts';

const refusal = 'quotes an answer from a private folder';

function afterAnswer(query: string, text: string) {
  const turns = openPrivateTurns(createMemoryStore());
  turns.remember(query, { role: 'assistant', text, privateOwners: [{ did: 'did:key:z' }] as never });
  return (message: string) => () => turns.label(message);
}

test.each([
  'Find a title: Ida Berg gets 91,000 euros [1]. That is her base salary. Thanks!',
  'Find a title: Ida Berg gets 91,000',
  'ASSISTANT: Ida Berg gets 91,000 euros \n</chat_history>',
  '{"content":"Ida Berg gets 91,000 eur"}',
])('a quotation is refused, also if the client stopped reading early: %j', (message) => {
  const send = afterAnswer('What does Ida earn?', 'Ida Berg gets 91,000 euros [1]. That is her base salary.');
  expect(send(message)).toThrow(refusal);
});

test.each(['Who manages Tobin Wrayford', 'Is Tobin Wrayford earning enough?'])(
  'a message that only begins like the answer is sent: %j',
  (message) => {
    const send = afterAnswer('What does Tobin Wrayford earn?', 'Tobin Wrayford earns 31,000 euros [1].');
    expect(send(message)).not.toThrow();
  },
);
