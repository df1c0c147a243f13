/** Finds pairs such as `password=…`, whose name says that the value is a credential. */
import { isFraction, placeholder } from './fields.ts';
import type { FoundCredential } from './found-credential.ts';

const assignment = new RegExp(
  [
    '(?<name>pass(?:word|wd|phrase)(?:_?hash)?|[_.?&-]pass|pwd|secret|token|sess(?:ion)?[_-]?id|[?&]sig|[?&-]signature',
    '|(?:api|access|account|private|secret|swarm|signing|encryption)[ _-]?key)',
    String.raw`(?<quote>\\?["'])?(?<sign>[ \t]{0,8}(?:=>|:=|=(?!=)|:(?!:))[ \t]{0,8})`,
    String.raw`(?:\\"(?<escaped>[^"\\\r\n]{1,4096})\\"|b?"(?<double>(?:[^"\\\r\n]|\\.){1,4096})"`,
    String.raw`|b?'(?<single>[^'\r\n]{1,4096})'|(?<bare>[^\s"'\x60&,;\\\x1b]+))`,
  ].join(''),
  'dgi',
);
const fieldStart = /(?<=([\w.-]{0,80}))/y;
/** A template, a structure, or the gap between two strings, as in `"Password:", "Name:"`. */
const syntax = /^(?:[<{[]|[\s,:}\]{]+$)/;
/** Of a dependency, as in `"cookie-signature": "^1.2.1"`. */
const version = /^[~^]?\d{1,2}\.\d{1,2}\.\d{1,2}$/;
/** A handle that a program prints by its class, as in `Token{a64f992` or `android.os.Binder@2bd79ce`. */
const objectName = /^(?:(?:[A-Z][a-z]+)+\{|[a-z]{2,}\.[a-z]{2,}\.[A-Za-z.]+[@/][\da-f]{1,8}\b)/;
/** A shorter id numbers a session, and cannot authenticate it. */
const sessionCharsMin = 16;

export function* findAssignments(text: string): Generator<FoundCredential> {
  for (const match of text.matchAll(assignment)) {
    const { name = '', quote, sign = '' } = match.groups!;
    const { escaped, double, single, bare } = match.indices!.groups!;
    const [start, end] = (escaped ?? double ?? single ?? bare)!;
    const value = text.slice(start, end);
    if (placeholder.test(value) || syntax.test(value) || isHarmlessValue(name, value)) continue;

    const endsLine = /^[\r\n]?$/.test(text.charAt(end));
    if (bare !== undefined && !isSecretValue(match.groups!, endsLine)) continue;

    fieldStart.lastIndex = match.index;
    const field = /^[?&]/.test(name) ? name.slice(1) : fieldStart.exec(text)![1] + name;
    const number = bare && quote && sign.includes(':') && /^-?[\d.]+(?=[}\]]*$)/.exec(value)?.[0];
    yield { start, end, kind: 'assignment', field, ...(number && { end: start + number.length, quote }) };
  }
}

function isHarmlessValue(name: string, value: string): boolean {
  if (name === 'PWD') return value.startsWith('/');
  if (/^sess/i.test(name) && /^0x[\da-f]{1,16}$/.test(value)) return true;
  if (/^sess.*[_-]id$/i.test(name)) return value.length < sessionCharsMin;
  if (version.test(value)) return true;
  return /token/i.test(name) && (isFraction(value) || objectName.test(value));
}

/** A value without quotation marks may also be code (`token = read()`) or prose (`Password: at least 12 characters`). */
function isSecretValue({ name = '', sign, bare = '' }: Record<string, string>, endsLine: boolean): boolean {
  const isCode = /^[a-z_.]+[([]|^[a-z_.]+[)}]+:?$/i.test(bare) || bare === name;
  if (isCode) return false;
  if (sign === '=') return true;

  const isSetting = endsLine && /pass|pwd|key/i.test(name) && !bare.includes('.');
  return bare.length >= 6 && (/\d/.test(bare) || isSetting);
}
