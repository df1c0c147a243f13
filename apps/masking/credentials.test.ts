import { readFileSync } from 'node:fs';
import { rules as vendorRules } from '@secretlint/secretlint-rule-preset-recommend';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { docker, encodings, forms, inventKeyLines, marker } from '../../test/apps/sources/planted.ts';
import { isLong } from '../../test/tiers.ts';
import { findCredentials, maskCredentials, maskEach } from './credentials.ts';
import { maskFile } from './mask-file.ts';
import { maskRows } from './mask-rows.ts';
import { vendorTriggers } from './masker/vendor-formats.ts';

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
  ['env:\n  - name: DB_PASSWORD\n    value: §\n  - name: PORT\n    value: "80"', 'sunshine'],
  ["define( 'DB_PASSWORD', '§' );", 'sunshine'],
  ["run(['sync', '--password', '§'])", 'Kettle93x'],
  ["[(b'x-api-key', b'§')]", random(20)],
  ['GET /login?user=ida&pass=§ HTTP/1.1', 'hunter'],
  ['map[Accept:[*/*] X-Api-Key:[§]]', random(20)],
  ["INSERT INTO users (login, password) VALUES ('a,b', NULL), (lower('Ann'), '§');", "it''s me"],
  ['PRINTER_KEY=§', random(9)],
  ["ALTER ROLE shop PASSWORD '§'", 'sunshine'],
  ['redis://:§@cache:6379', 'p@ss'],
  ['connect postgres://shop:§@db-2.internal:5432/shop', 'Kettle93x'],
  ["app.secret_key = b'§'", 'tulip'],
  ['my token is §.', `ampt_${random(43)}`],
  ['§\n', random(43)],
  ['ampmesh up "ampmesh:join#§"', random(90)],
])('%j is masked', async (text, secret) => {
  expect(await maskCredentials(text.replace('§', secret))).toBe(text.replace('§', '[credential]'));
});

test.each([
  'keytool -list -storepass § -v',
  'keytool -importkeystore -srckeypass §',
  'openssl pkcs12 -in a.p12 -passin pass:§',
  'openssl enc -aes256 -k §',
  'gpg --batch --passphrase § a.gpg',
  'influx -username ann -password §',
  'mc --s3-secret-key §',
  'redis-server --requirepass §',
  'docker login -u ann -p § registry',
  'mongodump -u ann -p §',
  'ipmitool -U root -P § power status',
  'unzip -P § a.zip',
  '7z x -p§ a.7z',
  'ldapsearch -D cn=ann -w § uid=bob',
  'snmpwalk -v2c -c § switch',
  'ssh-keygen -N "§" -f id',
  'smbclient //files/a -U ann%§',
  'htpasswd -cb users ann §',
  'htpasswd -nb ann §',
  'rabbitmqctl add_user ann §',
  'mysqladmin -u root password §',
  'sqlplus ann/§',
  'echo "ann:§" | sudo chpasswd',
])('the password in sudo’s record of %j is masked', async (command) => {
  const line = `sudo: ann : TTY=pts/0 ; USER=root ; COMMAND=/usr/bin/${command}`;
  expect(await maskCredentials(line.replace('§', 'Kettle93x'))).toBe(line.replace('§', '[credential]'));
});

test.each([
  'docker run mongo -p 27017:27017',
  'wget a.zip -P /srv/files',
  'mysql -h db -P 3306',
  'openssl rsa -passin file:/run/key2',
  'a high-pass 200Hz filter',
  'htpasswd -c users annette',
  'Password: at least 12 characters',
  'The bearer of this letter has basic training.',
  'const token = readToken(file);',
  "fields = ['login', 'password', 'last_name']",
  "INSERT INTO users (login, password) VALUES ('ann', $1)",
  'connect(token=token, password=None)',
  'readonly password: string;',
  'PASSWORD=$DB_PASSWORD max_tokens=4096',
  'Give --password or --token TOKEN.',
  'mysql -u root -p shop',
  'password=[credential]',
  'for sessionid: 0x14ede63a5a70001',
  'data={"password": password}',
  'Price per token: 0.00002 euros',
  'pad_token = "endoftext"',
  'Filter: low-pass=200Hz',
  'Password: required',
  'API key: optional',
  'Set PARTITION_KEY=customer_2024',
  'Boarding-pass: LH4410',
  'IDEMPOTENCY_KEY=ord-70009',
  'PWD=/srv/shop/r4411 ; USER=root',
  '"cookie-signature": "^1.2.1"',
  'token=Token{a64f992 Activity}',
  '{"prompt":"Password:","password":"","user":"ann"}',
  'password="" user="ann"',
])('%j stays as it is', async (text) => {
  expect(await findCredentials(text)).toEqual([]);
});

/** Model-labelled lines of logs. `§` stands for the credential. */
const logForms = readFileSync(
  new URL('../../test/apps/sources/credential-forms.txt', import.meta.url),
  'utf8',
)
  .trim()
  .split('\n');

test.each(logForms)('the credential in %s is masked, and the id of its request stays', async (form) => {
  const masked = await maskCredentials(`${form.replace('§', random(28))}, request_id=Hx81Lm4Tq9Zr2Vb6Nc3D`);
  expect(masked).not.toContain(random(8));
  expect(masked).toContain('Hx81Lm4Tq9Zr2Vb6Nc3D');
  expect(await maskCredentials(masked)).toBe(masked);
});

test.each([
  'token refreshed for user §',
  'password reset requested trace=§',
  '"POST /oauth/token HTTP/1.1" 200 12 "§"',
  '{"event":"password","order":"§"}',
  '[auth] [§] signed in',
  'cache key § missed',
  'Idempotency-Key: §',
  'GET /items?page_token=§',
  'token_id=§',
  'imap-login: session=<§>',
])('the identifier in %s stays', async (form) => {
  expect(await findCredentials(form.replace('§', random(28)))).toEqual([]);
});

test('an opaque id is masked only in a table of sessions or tokens', async () => {
  const rows = [[random(40)], ['4711'], ['3f2b8c1e-5a7d-4e19-9c3b-7d1e2f4a6b80']];
  expect((await maskRows({ table: 'sessions', columns: ['id'] }, rows)).rows).toEqual(
    rows.with(0, ['[credential]']),
  );
  expect((await maskRows({ table: 'orders', columns: ['id'] }, rows)).rows).toEqual(rows);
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

const vendorKeys = [
  `ops_${btoa(JSON.stringify({ a: random(89) }))}`,
  `sk-ant-api03-${'a'.repeat(93)}AA`,
  `dapi${'a1'.repeat(16)}`,
  `dckr_pat_${random(27)}`,
  `figd_${random(40)}`,
  ...[
    'ghp',
    'gho',
    'ghu',
    'ghs',
    'ghr',
    'npm',
    'glc',
    'lin_api',
    'shppa',
    'shpca',
    'shpat',
    'shpss',
    'vcp',
    'vci',
    'vca',
    'vcr',
    'vck',
  ].map((prefix) => `${prefix}_${random(36)}`),
  ...['cfk', 'cfut', 'cfat'].map((prefix) => `${prefix}_${random(40)}0123abcd`),
  ...['sk_live', 'sk_test', 'rk_live', 'rk_test'].map((prefix) => `${prefix}_${random(24)}`),
  `tskey-auth-${random(12)}-${random(32)}`,
  `github_pat_${'a'.repeat(82)}`,
  `glsa_${random(32)}_0123abcd`,
  `gsk_${random(52)}`,
  `hvs.${random(95)}`,
  `hvr.${random(95)}`,
  `hvb.${random(140)}`,
  `hf_${'a'.repeat(34)}`,
  `ntn_${'1'.repeat(11)}${random(35)}`,
  `sk-${'a'.repeat(20)}T3BlbkFJ${random(20)}`,
  `SG.${random(22)}.${random(43)}`,
  `xoxb-1-${random(9)}-${random(9)}`,
  `xapp-1-${random(9)}-${random(9)}`,
  `https://hooks.slack.com/services/T1/B1/${random(24)}`,
];

test("the prefilter passes every vendor's key, and a new rule of secretlint is noticed", async () => {
  for (const key of vendorKeys) expect(await maskCredentials(`use ${key} now`)).toBe('use [credential] now');
  const ids = vendorRules.map(({ meta }) => meta.id.replace('@secretlint/secretlint-rule-', ''));
  expect(ids.filter((id) => !(id in vendorTriggers)).sort()).toEqual([
    'aws',
    'basicauth',
    'database-connection-string',
    'filter-comments',
    'gcp',
    'privatekey',
  ]);
});

test('the prefilter changes no result, and every line break stays', async () => {
  const key = inventKeyLines(1);
  const piece = fc.oneof(
    fc.constantFrom(...forms.map((form) => form(1))),
    fc.constantFrom(...logForms.map((form) => form.replace('§', random(28)))),
    fc.constantFrom(
      ...vendorKeys,
      `${random(43)}.${random(64)}`,
      `/#code=${random(30)}`,
      'curl -u ada:hunter2',
      "identified by 'tulip'",
    ),
    fc.constantFrom(...key, key.join('\n'), key.map(docker).join('\n'), `secret_access_key:\n${random(40)}`),
    fc.constantFrom('GET /cart 200', 'Köln 東京 😀', 'ann@example.org', 'max_tokens=9', '"', ''),
  );
  const part = fc
    .tuple(fc.constantFrom(...encodings), piece, fc.constantFrom('\n', '\r\n', ' '))
    .map(([encode, text, end]) => encode(text) + end);

  async function agrees(parts: string[]): Promise<void> {
    const text = parts.join('');
    expect(await findCredentials(text)).toEqual(await findCredentials(text, {}, true));
    expect((await maskCredentials(text)).match(/[\r\n]/g)).toEqual(text.match(/[\r\n]/g));
  }
  await fc.assert(fc.property(fc.array(part), agrees), { seed: 1, numRuns: isLong ? 5_000 : 150 });
});

test('masked lines of JSON stay valid', async () => {
  const key = inventKeyLines(1);
  const texts = [
    ...forms.map((form) => form(1)),
    ...key,
    key.join('\n'),
    '{"token":123456}',
    `password: \x1b[1m${marker}42`,
  ];
  const lines = [...texts.map(docker), ...texts.map((text) => JSON.stringify({ text, password: 123456 }))];
  for (const line of (await maskCredentials(lines.join('\n'))).split('\n')) {
    expect(JSON.stringify(JSON.parse(line))).not.toMatch(new RegExp(`${marker}|123456`));
  }
});

test('rows are masked by column, row and content, and an allowed field still hides a known key', async () => {
  const names = { table: 'shops', columns: ['name', 'value', 'password', 'token'], unmask: ['shops.token'] };
  const rows = [
    ['smtp_password', 'tulip', 123456n, 'cursor-4471'],
    ['smtp_host', 'mail-1', null, `a\n${gitlab}`],
  ];
  expect(await maskRows(names, rows)).toEqual({
    rows: [
      ['smtp_password', '[credential]', '[credential]', 'cursor-4471'],
      ['smtp_host', 'mail-1', null, 'a\n[credential]'],
    ],
    maskedColumns: ['value', 'password', 'token'],
  });
});

test.each([
  ['a.csv', 'Report,May\nuser,Password,note\nann,§,ok\n\nbo,"§","a,\nb"\n'],
  ['a.csv', 'password\n§\n'],
  ['a.csv', 'user;password;roles\nann;§;a,b,c,d\nbo;§;a,b,c,d\n'],
  ['a.csv', 'user,password,roles\nann,§,a|b|c|d\nbo,§,a|b|c|d\n'],
  ['export', 'user\tpassword\nann\t§\nbo\t§\n'],
  ['a.csv', 'key,token,has_password\nSHOP-12,ETH,yes\n'],
  ['a.csv', 'reason,ticket\nForgot password,SHOP-1234\n'],
  ['psql', ' user | password\n------+---------\n ann  | §\n(1 row)\n'],
  ['a.md', '| Setting | Value |\n|---|---|\n| Wi-Fi password | § |\n| Network | guests |\n'],
])('in %s, only the secret cells of %j are masked', async (file, text) => {
  expect(await maskFile(file, text.replaceAll('§', 'tulip'))).toBe(text.replaceAll('§', '[credential]'));
});
