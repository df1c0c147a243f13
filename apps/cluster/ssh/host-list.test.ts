import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { listHosts } from './host-list.ts';

test.each([
  ['a,b,,a', 'a b'],
  ['node[08-10]', 'node08 node09 node10'],
  ['login,me@gpu[9-10,3].lab', 'login me@gpu9.lab me@gpu10.lab me@gpu3.lab'],
  ['r[1-2]n[0,1]', 'r1n0 r1n1 r2n0 r2n1'],
  ['ssh://[2001:db8::1]:22,2001:db8::2', 'ssh://[2001:db8::1]:22 2001:db8::2'],
])('%s names %s', (word, hosts) => expect(listHosts([word]).join(' ')).toBe(hosts));

test.each(['n[3-1]', 'n[1-', 'n]', 'n[]', 'n[a-c]', 'n[1:4]', 'n[1-999999999]', 'r[1-999]n[1-999]'])(
  '%s is refused',
  (word) => expect(() => listHosts([word])).toThrow('AMP-1502'),
);

test('a host file may have comments, repeats, ranges and the slots of MPI', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-hosts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'hosts');
  expect(() => listHosts([], file)).toThrow('cannot be read');
  writeFileSync(file, '# None yet\n');
  expect(() => listHosts([], file)).toThrow('names no host');
  writeFileSync(file, '\ufeff# Rack\r\n a slots=4\r\nb:8\n\nb # again\nc[1-2]\n2001:db8::1');
  expect(listHosts(['z'], file)).toEqual(['z', 'a', 'b', 'c1', 'c2', '2001:db8::1']);
});
