import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { checkFlow } from '../../apps/workflows/index.ts';
import { checkSetNames, parseFlowText, readFlowFile } from './read-flow-file.ts';

const check = (text: string) => parseFlowText(text, 'f.yaml').located(checkFlow);

test.each([
  ['  b: { aks: Go }', 'Did you mean "ask"?'],
  ['  b: { ask: Go, aftr: notes }', 'Did you mean "after"?'],
  ['  b: { ask: Go, needs: a, after: note }', 'Did you mean "notes"?'],
  ['  b: { ask: Go, and be quick }', 'comma between quotes'],
  ['  b: { ask: {{notes}} }', 'between quotes'],
  ['  b: { ask: Go to {{notes}} }', 'between quotes'],
  ['  b: { ask: "{{constructor}}" }', '--set constructor='],
  ['  b: { ask: Go, after: c }\n  c: { ask: "{{b}}" }', 'b → c → b'],
  ['  b: { ask: Go, timeout: 5 }', 'like 30s'],
  ['  b: { ask: Go, if: notes == long }', 'triage is billing'],
  ['  b: { ask: Go, if: notes is lang }', 'Did you mean "long"?'],
  ['  b: { review: notes }', 'by must look like'],
  ['  b: { chat: Go, among: { a: A, b: B }, speaker: model }', 'need "by"'],
  ['  notes: { ask: Go }', 'twice'],
  ['\tb: { ask: Go }', 'spaces'],
  ['on: { cron: nightly }', '0 3 * * MON'],
  ['on: { every: 1h, timezone: Mars }', 'Europe/Berlin'],
  ['must: person before write', 'put the step notes after'],
  ['  b: { ask: Deletes old backups }\nrules: { never: delete backup }', 'violates'],
])('%j is reported with its line and a fix', (line, advice) => {
  const read = () => check(`steps:\n  notes: { ask: Write, options: [long, short] }\n${line}`);
  expect(read).toThrow('f.yaml:3:');
  expect(read).toThrow(advice);
});

test.each(['', '- a', 'words', 'steps:', 'steps: [a]', 'steps: *a', 'steps: &a { b: *a }'])(
  '%j is not a workflow',
  (text) => {
    expect(() => check(text)).toThrow('f.yaml:1:');
  },
);

test('a missing value is one mistake, however often it is used', () => {
  const text = 'steps:\n  a: { ask: "Write {{v}}" }\n  b: { person: "Publish {{v}}?" }\nresult: "{{v}}"';
  expect(() => check(text)).toThrow('A mistake:\nf.yaml:2:');
  expect(() => check(text.replace('Publish {{v}}', 'Publish {{w}}'))).toThrow('2 mistakes');
});

test('version 1.10 stays 1.10', () => {
  expect(check('set: { version: 1.10 }\nsteps: { a: { end: x } }').values.get('version')).toBe('1.10');
});

test('each example is a valid workflow of under 40 lines, also with Windows line endings', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-flow-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const paths = globSync(join(import.meta.dirname, '../../examples/flows/*.yaml'));
  const read = (path: string) => checkFlow(readFlowFile(path).written, { set: { version: '1' } });
  expect(paths).toHaveLength(9);
  for (const path of paths) {
    const lines = readFileSync(path, 'utf8').split('\n');
    writeFileSync(join(folder, 'f.yaml'), `\ufeff${lines.join('\r\n')}`, 'utf16le');
    expect(read(join(folder, 'f.yaml'))).toEqual(read(path));
    expect(lines.length).toBeLessThan(40);
  }
});

test('a misspelt --set name is refused, and an extra value is not', () => {
  const written = { set: { id: '1', amount: '5' }, steps: { pay: { ask: 'Pay {{id}} {{amount}}' } } };
  expect(() => checkSetNames({ ID: '2' }, written)).toThrow('--set id');
  expect(checkSetNames({ di: '2' }, written)).toEqual([expect.stringContaining('Did you mean "id"?')]);
  expect(() => checkSetNames({ amont: '2' }, written)).toThrow('--set amount');
  expect(() => checkSetNames({ id: '2', note: 'urgent' }, written)).not.toThrow();
});
