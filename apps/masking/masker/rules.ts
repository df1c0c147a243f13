/** The generic patterns of credentials. Each consumes what it scans, or scans a bounded length, so the time is linear. */

import { tokenPrefix } from '../../../protocol/identity/token-record.ts';
import { findAssignments } from './assignments.ts';
import { namedFlag, positional, shortFlag } from './command-lines.ts';
import { placeholder } from './fields.ts';
import type { FoundCredential } from './found-credential.ts';
import { findInsertedValues } from './inserted-values.ts';
import { findNamedValues, nameTriggers } from './named-values.ts';
import { findPrivateKeys } from './private-keys.ts';

export interface Rule {
  /** A line with a match contains one of these texts, in any case. Each text has at least three characters. */
  readonly triggers: readonly string[];
  /** Further suspect positions, in ascending order, for a rule that has no such text. */
  readonly suspect?: (text: string) => number[];
  /** The rule gets the whole text if any line is suspect. */
  readonly spansLines?: boolean;
  find(text: string): Iterable<FoundCredential>;
}

/** The pattern's last group is the secret. */
function format(kind: string, triggers: readonly string[], pattern: RegExp): Rule {
  function* find(text: string): Generator<FoundCredential> {
    for (const match of text.matchAll(pattern)) {
      const [start, end] = match.indices!.at(-1)!;
      if (!placeholder.test(match.at(-1)!)) yield { start, end, kind, field: match.groups?.field };
    }
  }
  return { triggers, find };
}

export const rules: readonly Rule[] = [
  format('ampmesh-token', [tokenPrefix], new RegExp(`(${tokenPrefix}[\\w-]{43})`, 'dg')),
  // A token without the prefix can be recognised only as a whole text.
  {
    ...format(
      'ampmesh-token-file',
      [],
      // The whole text is 43 characters of Base64url in mixed case.
      /^\uFEFF?(?=[\w-]{0,42}[A-Z]{2})(?=[\w-]{0,42}[a-z])([\w-]{43})\s*$/dg,
    ),
    suspect: (text) => (text.trim().length === 43 ? [0] : []),
    spansLines: true,
  },
  {
    // Matches a whole line of two Base64url fields, of 43 and 64 characters.
    ...format('ampmesh-key', [], /(?<![^\n])([\w-]{43}\.[\w-]{64})$/dgm),
    suspect: listKeyLines,
    spansLines: true,
  },
  format(
    'ampmesh-link',
    ['ampmesh', '#code', '23code'],
    /(?:ampmesh:(?:join|deploy)#|\/#code=)([\w-]{20}[\w-]*)/dg,
  ),
  format('jwt', ['.eyJ'], /(?<![\w-])(eyJ[\w-]+\.eyJ[\w-]+\.[\w-]*)/dg),
  { triggers: ['PRIVATE KEY'], spansLines: true, find: findPrivateKeys },
  {
    ...format(
      'aws',
      ['secret_acc', 'secretacc'],
      // Matches `secret_access_key = …`, except the example key of AWS's documentation.
      /secret_?access_?key["']?\s{0,80}(?::|=>|=)\s{0,80}["']?(?![\w/+]{30}EXAMPLEKEY)([A-Za-z\d/+=]{40})/dgi,
    ),
    spansLines: true,
  },
  // Unlike placeholders, real keys mix kinds of characters.
  format(
    'api-key',
    ['sk-', 'hf_', 'gho_', 'ghp_', 'github_pat_', 'k_live_'],
    // Matches tokens that begin like `sk-`, `hf_`, `ghp_` or `sk_live_`, and look random.
    /(?<![\w-])((?:sk-|hf_|gh[op]_|github_pat_)(?=[\w-]{0,40}[a-z][A-Z])[\w-]{34}[\w-]*|[sr]k_live_(?=\w{0,24}\d)\w{24}\w*)/dg,
  ),
  format(
    'authorization',
    ['authoriz'],
    /authorization[\\"' :=[]{1,8}(?:bearer|basic|token) {1,4}([\w.~+/-]+=*)/dgi,
  ),
  format(
    'cookie',
    ['cookie'],
    // Matches a header such as `Cookie: session=…`.
    /\b(?<field>cookie)[\\"']{0,2} ?[:=][\\"' []{0,4}([\w.-]{1,80}=[^\r\n\t"'\\,]+)/dgi,
  ),
  format('flag', ['pass', 'token', 'secret', 'key'], namedFlag),
  format(
    'short-flag',
    [
      'mysql',
      'mariadb',
      'sshpass',
      'redis-cli',
      'curl',
      ' -p',
      'ldap',
      'snmp',
      'keygen',
      'openssl',
      'smbclient',
    ],
    shortFlag,
  ),
  format('argument', ['pass', 'rabbitmq', 'sqlplus'], positional),
  format(
    'key-variable',
    ['key'],
    // Matches `STRIPE_KEY=…` if the value contains a digit.
    /_KEY(?<=(?<field>\w{1,80}))(?:=["']?|["']? ?[:=] ?["']|: )(?=[\w+/-]{0,80}\d)([\w+/=-]{8,200})/dg,
  ),
  format(
    'sql-password',
    ['pass', 'identified'],
    // Matches the SQL clauses `PASSWORD '…'` and `IDENTIFIED BY '…'`, except with a placeholder.
    /\b(?:password|identified by) '(?![$<{[])([^'\s]{1,200})'/dgi,
  ),
  format(
    'password-hash',
    ['$2a$', '$2b$', '$2y$', 'argon2', 'pbkdf2_'],
    // Matches a password hash of bcrypt (`$2b$12$…`), Argon2 or PBKDF2.
    /((?:\$2[aby]\$\d\d|\$argon2i?d?\$v=\d+\$[\w=,]{1,40}|pbkdf2_sha\d+\$\d+)\$[\w./+$=]{20,200})/dg,
  ),
  format(
    'assignment',
    ['pass', 'token', 'secret', 'key'],
    // Matches a pair in JSON, such as `"name": "db_password", "value": "…"`.
    /"(?:name|key)": ?"(?<field>[\w.-]{0,80}(?:password|secret|token|api_?key))", ?"value": ?"((?:[^"\\\r\n]|\\.){1,4096})"/dgi,
  ),
  format(
    'assignment',
    ['pass', 'secret', 'key'],
    /<(?<field>\w{0,40}(?:password|secret|api_?key))>([^<\r\n]{1,200})<\/\k<field>>/dgi,
  ),
  // The `env` list of a Kubernetes manifest.
  {
    ...format(
      'assignment',
      ['pass', 'token', 'secret', 'key'],
      // Matches a pair in YAML: the line `name: DB_PASSWORD`, then the line `value: …`.
      /name: ["']?(?<field>[\w.-]{0,80}(?:pass(?:word|wd)?|secret|token|(?:api|access|secret)_?key))["']?\r?\n[ \t]{1,80}value: ["']?(?![$<{|>])([^\r\n"']{1,4096})/dgi,
    ),
    spansLines: true,
  },
  format(
    'assignment',
    ['define('],
    // Matches a PHP constant, such as `define('DB_PASSWORD', '…')`.
    /define\( ?["'](?<field>\w{0,40}(?:PASS(?:WORD)?|SECRET|TOKEN|_KEY|_SALT))["'], {0,20}["']([^\r\n"']{1,200})/dg,
  ),
  { triggers: ['insert into'], find: findInsertedValues },
  {
    // Matches the password in `://user:password@`, except a placeholder.
    ...format('url-password', [], /:\/\/[^\s:/@"']{0,100}:(?![$<{*])([^\s/"',]{1,200})@/dg),
    suspect: listUserEnds,
  },
  // A token in the place of the user.
  { ...format('url-password', [], /:\/\/(?=[\w-]{0,40}\d)([\w-]{20,200}):?@/dg), suspect: listUserEnds },
  // The drivers of MySQL for Go, and of Oracle.
  format(
    'database-connection-string',
    ['tcp(', 'unix(', 'oracle'],
    // Matches the password in `user:password@tcp(` and in `oracle:thin:user/password@`.
    /(?:\w:(?=[^\s@]{1,200}@(?:tcp|unix)\()|oracle:\w{1,8}:\w{1,80}\/)([^\s@"]{1,200})@/dg,
  ),
  format(
    'database-connection-string',
    ['postgres', 'mysql', 'mongodb'],
    // Matches the password in a database URL, such as `postgres://user:password@`.
    /(?:postgres(?:ql)?|mysqlx?|mongodb(?:\+srv)?):\/\/[^\s:/"]{1,100}:(?!\{|\d+,)([^\s@/"]{1,200})@/dgi,
  ),
  { triggers: ['pass', 'pwd', 'secret', 'token', 'key', 'sess', 'sig'], find: findAssignments },
  { triggers: nameTriggers, find: findNamedValues },
];

function listKeyLines(text: string): number[] {
  const key = /[\w-]{43}\./y;
  let start = 0;
  do {
    key.lastIndex = start;
    if (text[start + 43] === '.' && key.test(text)) return [start];
    start = text.indexOf('\n', start) + 1;
  } while (start > 0);
  return [];
}

/** Each `@` that may end the user and password of a URL. Most belong to e-mail addresses. */
function listUserEnds(text: string): number[] {
  const afterUser = /(?<=(?:\/|2f)[^\s/"]{1,600})@/iy;
  const found: number[] = [];
  for (let at = text.indexOf('@'); at >= 0; at = text.indexOf('@', at + 1)) {
    afterUser.lastIndex = at;
    if (afterUser.test(text)) found.push(at);
  }
  return found;
}
