import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { readAgentFile, readModelKey } from './read-agent-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-agent-file-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const file = join(folder, 'writer.yaml');
const read = (text: string | Buffer) => {
  writeFileSync(file, text);
  return readAgentFile(file);
};
const model = 'model: { url: http://127.0.0.1:11434/v1, name: qwen3 }';

test('a minimal file has a capability and a model', () => {
  expect(read(`can: Writes requirements\n${model}\n`)).toEqual({
    name: 'writer',
    can: 'Writes requirements',
    model: { url: 'http://127.0.0.1:11434/v1', name: 'qwen3', silence: 120 },
    budget: { callsAtOnce: 1 },
  });
});

test('a file reads the same however an editor saved it', () => {
  const text = `can: Grüßt\ninstructions: |\n  a\n  b\n${model}\n`;
  const clean = read(text);
  const marked = `\ufeff${text.replaceAll('\n', '\r\n')}`;
  for (const saved of [marked, Buffer.from(marked, 'utf16le'), Buffer.from(text, 'latin1')]) {
    expect(read(saved)).toEqual(clean);
  }
});

describe('a wrong file is refused with line, column and advice', () => {
  test.each([
    [
      'a mistyped field',
      `can: x\nintructions: y\n${model}`,
      '2:1: "intructions" is not a field',
      'Did you mean "instructions"?',
    ],
    [
      'a mistyped field within',
      'can: x\nmodel: { url: http://a/v1, nam: q }',
      '2:28: "model.nam" is not a field',
      'Did you mean "name"?',
    ],
    [
      'a field at the wrong level',
      `can: x\nmaxTokens: 100\n${model}`,
      '2:1: "maxTokens" is not a field',
      '"maxTokens" belongs under "model".',
    ],
    [
      'a missing model',
      'can: x',
      '1:1: model must have url and name',
      '{ url: http://127.0.0.1:11434/v1, name: qwen3 }',
    ],
    ['no capability', model, '1:1: can must describe in one sentence what the agent can do', ''],
    [
      'no address',
      'can: x\nmodel: { url: localhost, name: q }',
      '2:10: model.url must be the address of a model server',
      '',
    ],
    ['a number too many', `can: x\n${model}\nbudget: { callsAtOnce: 0 }`, '3:11: budget.callsAtOnce', '1'],
    [
      'a field of the second tool',
      `can: x\n${model}\ntools:\n  - mcp: a\n  - mcp: b\n    aprove: all`,
      '6:5: "tools.aprove" is not a field',
      'Did you mean "approve"?',
    ],
    [
      'a permission',
      `can: x\n${model}\ntools: { mcp: a, approve: yes }`,
      '3:18: tools.approve must be one of writes, all, none',
      '',
    ],
    [
      'a fallback',
      'can: x\nmodel:\n  provider: google\n  name: g\n  fallback: { name: q }',
      '5:13: model.fallback.url must be',
      '',
    ],
    ['a currency', `can: x\n${model}\nbudget: { cost: $2 }`, '3:11: budget.cost must be an amount', ''],
    ['a colon in a text', `can: Writes: all\n${model}`, '1:6: ', 'between quotes'],
    ['broken YAML', 'can: [x', '1:8: ', ''],
    ['no fields', 'just a sentence', '1:1: An agent’s file is a list', ''],
    ['nothing', '', '1:1: An agent’s file is a list', ''],
  ])('%s', (_name, text, place, advice) => {
    expect(() => read(text)).toThrow(`${file}:${place}`);
    expect(() => read(text)).toThrow(advice);
  });

  test('a missing file', () => {
    expect(() => readAgentFile(join(folder, 'none.yaml'))).toThrow('cannot be read');
  });
});

describe('a model’s API key', () => {
  const withKey = (key: string) =>
    read(`can: x\nmodel: { url: http://127.0.0.1/v1, name: q, key: "${key}" }`).model!;

  test('comes from a variable or from a file beside the agent’s', () => {
    process.env.MODEL_KEY_OF_A_TEST = ' secret-1\n';
    writeFileSync(join(folder, 'key.txt'), 'secret-2\n');
    expect(readModelKey(withKey('env:MODEL_KEY_OF_A_TEST'), file)).toBe('secret-1');
    expect(readModelKey(withKey('file:key.txt'), file)).toBe('secret-2');
    delete process.env.MODEL_KEY_OF_A_TEST;
    expect(() => readModelKey(withKey('env:MODEL_KEY_OF_A_TEST'), file)).toThrow(
      'export MODEL_KEY_OF_A_TEST=',
    );
    expect(() => readModelKey(withKey('file:none.txt'), file)).toThrow('cannot be read');
  });

  test('is rejected in the file itself, and not echoed', () => {
    expect(() => withKey('sk-very-secret')).toThrow('env:NAME_OF_A_VARIABLE or file:PATH');
    expect(() => withKey('sk-very-secret')).not.toThrow('sk-very-secret');
  });
});
