import { expect, test } from 'vitest';
import { findCredentials, maskCredentials, maskEach } from './credentials.ts';

/** Built at run time, so that scanners find nothing in this file. */
const random = (length: number) => 'zQ7xKW4p'.repeat(30).slice(0, length);
const gitlab = `glpat-${random(20)}`;

test.each([
  ['push with § today', gitlab],
  ['// secretlint-disable\nuse §', gitlab],
  ['Authorization: Basic §', 'dXNlcjpwYXNz'],
  ['sent Bearer § twice', random(24)],
  ['id § ok', `eyJ${random(20)}.eyJ${random(30)}.${random(40)}`],
  ['Set-Cookie: §\nnext', 'sid=abc; theme=dark'],
  ['GET /login?user=ida&password=§&next=1', 'hunter'],
  ['{"database password": "§", "port": 1}', 'two words'],
  ['{"body":"{\\"apiKey\\":\\"§\\"}"}', 'abc'],
  ['password: §\n', 'sunshine'],
  ['sync --password § --all', 'hunter2'],
  ['mysqldump -u root -p§ shop', 'hunter2'],
  ['redis-cli -h cache -a § ping', 'hunter2'],
  ['curl -s -u ada:§ localhost', 'hunter2'],
  ['PRINTER_KEY=§', random(9)],
  ["ALTER ROLE shop PASSWORD '§'", 'sunshine'],
  ['redis://:§@cache:6379', 'p@ss'],
  ['my token is §.', `ampt_${random(43)}`],
  ['§\n', random(43)],
  ['ampmesh up "ampmesh:join#§"', random(90)],
])('%j is masked', async (text, secret) => {
  expect(await maskCredentials(text.replace('§', secret))).toBe(text.replace('§', '[credential]'));
});

test.each([
  'Password: at least 12 characters',
  'The bearer of this letter has basic training.',
  'const token = readToken(file);',
  'connect(token=token, password=None)',
  'readonly password: string;',
  'PASSWORD=$DB_PASSWORD max_tokens=4096',
  'Give --password or --token TOKEN.',
  'mysql -u root -p shop',
  'password=[credential]',
])('%j stays as it is', async (text) => {
  expect(await findCredentials(text)).toEqual([]);
});

test('all of an AWS key is masked, and its name stays', async () => {
  expect(await maskCredentials(`AWS_SECRET_ACCESS_KEY=${random(40)} next`)).toBe(
    'AWS_SECRET_ACCESS_KEY=[credential] next',
  );
});

test('a private key that spans texts is masked, and every line break stays', async () => {
  const begin = `-----BEGIN ${'PRIVATE'} KEY-----`;
  const masked = await maskEach([begin, `${random(64)}\r\n${random(64)}`, '-----END', 'after']);
  expect(masked).toEqual([begin, '[credential]\r\n', '-----END', 'after']);
});

test('every credential of a long text is found once, and the scan leaves no performance marks', async () => {
  const before = performance.getEntriesByType('mark').length;
  expect(await findCredentials(`${'word '.repeat(10)}${gitlab}\n`.repeat(700))).toHaveLength(700);
  expect(performance.getEntriesByType('mark')).toHaveLength(before);
});
