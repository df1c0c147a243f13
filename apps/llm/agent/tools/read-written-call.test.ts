import { expect, test } from 'vitest';
import { readWrittenCall } from './read-written-call.ts';

const properties = { file: { type: 'string' }, page: { type: 'number' } };
const tools = [{ name: 'read', description: '', input: { properties } }];
const json = '{"name": "read", "arguments": {"file": "2026", "page": 2}}';

test.each([
  json,
  `${json}\nIt says 5 EUR.`,
  json.replace('arguments', 'parameters'),
  `I will read the file.\n<tool_call>\n${json}\n</tool_call>`,
  `Let me look.\n\`\`\`json\n${json}\n\`\`\``,
  `[TOOL_CALLS][${json}]`,
  '{"arguments": {"file": "2026", "page": 2}, "name": "read"}',
  '{"type": "function", "function": {"name": "read", "arguments": "{\\"file\\": \\"2026\\", \\"page\\": 2}"}}',
  '<function=read><parameter=file>2026</parameter><parameter=page>2</parameter></function>',
  'First the file.\n<tool_call>\n<function=read>\n<parameter=file>\n2026\n</parameter>\n<parameter=page>\n2\n',
  '<function=read>{"file": "2026", "page": 2}</function>',
  '<invoke name="read"><parameter name="file">2026</parameter><parameter name="page">2</parameter></invoke>',
])('a written call is read: %s', (text) =>
  expect(readWrittenCall(text, tools)).toMatchObject({ name: 'read', input: { file: '2026', page: 2 } }),
);

test.each([
  json.replace('read', 'delete'),
  `Send \`${json}\` to read it.`,
  `A call looks like this:\n\`\`\`json\n${json}\n\`\`\`\nThe server then replies.`,
  '{"name": "read", "description": "Reads.", "parameters": {"type": "object"}}',
  '{"name": "read", "age": 7}',
])('this is no call: %s', (text) => expect(readWrittenCall(text, tools)).toBeUndefined());
