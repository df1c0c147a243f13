/**
 * Finds a credential by its name and its opaque value, whatever syntax lies between them. The vaguer the name, or the
 * farther the value, the more opaque that must be.
 */
import { isHarmlessField, normalizeField, placeholder } from './fields.ts';
import type { FoundCredential } from './found-credential.ts';
import { isUuid, measureOpacity, opacities } from './opacity.ts';

type NameKind = keyof typeof nameEndings;

interface Name {
  readonly field: string;
  readonly kind: NameKind;
  readonly end: number;
  /** The character before the name. */
  readonly lead: string;
}

interface Candidate {
  readonly value: string;
  /** The text that lies between the name and the value. */
  readonly gap: string;
  /** The characters after the value. */
  readonly rest: string;
}

/**
 * These patterns are tested on a name together with the word before it, as in `API key`. The first match
 * decides.
 */
const nameEndings = {
  password:
    /(?:pass_?(?:word|wd|phrase|code)|pwd|(?:_|bind|root)pw|_psk|(?:auth|db|require|ssh|store)pass|masterauth|secure_string)s?$/,
  secret:
    /(?:secret|token|_bearer|_credentials?|_creds|authorization|(?:api|app|access|account|admin|auth|client|consumer|(?:en|de)cryption|hmac|licen[cs]e|master|priv(?:ate)?|recovery|secret|session|shared|signing|stream|subscription|unseal)_?key)s?$/,
  code: /(?:_t?otp|_pin|(?:auth(?:orization)?|backup|invite|mfa|2fa|otp|recovery|reset|verification)_?(?:code|seed))$/,
  proof:
    /(?:_pass|auth|_sig|signature|_hmac|cookie|_sid|_sess|session|sess(?:ion)?_?id|_jwt|_[cx]srf|_verifier|_community|assertion|remember_?me|samlresponse)$/,
  vague: /(?:_key|_code|_ticket|_appid)$/,
  link: /(?:hooks?|_invit(?:e|ation)s?|_magic(?:_link)?|_reset|_verify(?:_email)?|_confirm|_activate|_unsubscribe)$/,
  inner: /_(?:password|secret|token|api_key)_[a-z]+$/,
};
const nameKinds = Object.keys(nameEndings) as NameKind[];
/** After a secret's name, these words make it the name of something else, as in `token_id`. */
const otherField =
  /(?:ids?|name|type|url|uri|path|file|ref|arn|version|revision|family|hint|prefix|bucket|accessor|digest|fingerprint|request|jti|address)$/;
const storedForm =
  /(?:_(?:value|string|header|data|hex|base|b64|base64|raw|plain|hash|new|old|confirmation)|_?\d{1,3})$/;

/** `code` alone would make every line with a `status_code` suspect. */
export const nameTriggers = [
  ...'pass pwd psk secret token bearer cred auth key otp mfa 2fa backup recovery reset verif invit'.split(
    ' ',
  ),
  ...'sig hmac cookie sid sess jwt srf community hook magic confirm activate ?code &code 3fcode 26code'.split(
    ' ',
  ),
  ...'securestring assertion remember samlresp ticket appid unsubscribe'.split(' '),
  ...[...' =:"\'%\\'].flatMap((sign) => [`pw${sign}`, `pin${sign}`]),
];
const trigger = new RegExp(
  nameTriggers.map((nameTrigger) => nameTrigger.replace(/[?\\]/, '\\$&')).join('|'),
  'gi',
);
/** From a trigger's second character: the word before the name, its first part and its rest. */
const around =
  /(?<=(?:([A-Za-z]{1,20}) )?(?<![\w.-])([\w.-]{0,80}))([\w.-]{0,60}(?: (?:code|seed)\b)?)(?![\w.%-])/y;

/** Punctuation, and then a word. An escape other than a quotation mark is left to the decoded text. */
const nextWord =
  /((?:[ \t"'`()[\]{}<>,;:=|]|->|\\+["']){1,24})([^\s"'`()[\]{}<>,;:=|&\\\p{Cc}]{1,4096}(?:={1,2}(?![\w"'\\>[{(]|=[^\s"'])|=(?==)=)?)/uy;
const nextSegment = /(\/)([\w.~=-]{1,4096})/y;
const valueRest = { quoted: /[^\s"'\\]{0,4096}(?=\\*["'])/y, bare: /(?:[:|][\w+/=.-]{8,4096})?=*/y };
/** A type, a scheme or a slot, which belongs to the syntax. */
const wrapper =
  /^(?:\w*value|\/\w+|!|cdata|type|passwordtext|sha\d+|→|val|data|text|str(?:ing)?|bearer|basic|plain|login|default|negotiate|ntlm|a\d{1,2}|[a-z]|v\d|\$?\d{1,3})$/i;
const idName =
  /(?:id|request|req|trace|span|order|job|user|client|version|commit|fingerprint|digest|sha\d*|hash|jti|name|correlation|ref|tenant|account|session)$/i;
/** After such a name, a scheme or a user may come first. */
const pairStart = /^(?:: \w+ |(?:: |=|=?\(["'])[\w.@-]+(?::\w|["'], ?["']))/;
const pairName = /(?:auth|authorization|credentials?|creds)$/i;
const wordsMax = 7;

export function* findNamedValues(text: string): Generator<FoundCredential> {
  let end = 0;
  for (const { index } of text.matchAll(trigger)) {
    if (index < end) continue;
    const [, before = '', head = '', tail] = matchAt(around, text, index + 1) ?? [];
    if (tail === undefined) continue;

    end = index + 1 + tail.length;
    const field = head + tail;
    const lead = text.charAt(index - head.length);
    const kind = judgeName(before, field);
    if (kind === undefined || (lead === '[' && field === 'credential')) continue;

    const name = { field, kind, end, lead };
    const found = text[end] === '/' ? findInPath(text, name) : findAfter(text, name);
    if (found === undefined) continue;
    end = found.end;
    yield { ...found, kind: 'assignment', field };
  }
}

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

function judgeName(before: string, field: string): NameKind | undefined {
  const whole = `_${normalizeField(`${before} ${field}`)}`;
  const words = whole.endsWith('secure_string') ? whole : whole.replace(storedForm, '');
  const kind = nameKinds.find((nameKind) => nameEndings[nameKind].test(words));
  if (
    field.endsWith('.') ||
    isHarmlessField(`x${words}`) ||
    /(?:socket|host|lock)_(?:key|token)$/.test(words)
  ) {
    return undefined;
  }
  // The word before a name only qualifies it.
  return kind === 'inner' && (otherField.test(words) || !normalizeField(field).includes('_'))
    ? undefined
    : kind;
}

/** A link is a credential if it has a name and then a key, as in `/reset-password/KEY`. */
function findInPath(text: string, { kind, field, end: nameEnd }: Name) {
  if (kind === 'inner' || (kind === 'secret' && field.endsWith('s'))) return undefined;
  const isSure = kind === 'password' || /token$|magic|reset|verify/i.test(field);
  let end = nameEnd;
  for (let count = 0; count < (kind === 'link' || isSure ? 3 : 1); count += 1) {
    const value = matchAt(nextSegment, text, end)?.[2];
    // After a plural, a path continues with an id.
    if (value === undefined || /^(?!services)[a-z]+s$/.test(value)) return undefined;
    end += 1 + value.length;
    const isSecret = isSure ? measureOpacity(value) >= opacities.random : isBareKey(value);
    if (isSecret) return { start: end - value.length, end };
  }
  return undefined;
}

function findAfter(text: string, name: Name) {
  if (name.kind === 'link') return undefined;
  /** The last word before the value, if that is no syntax. */
  let label: string | undefined;
  let end = name.end;

  for (let count = 0; count < wordsMax; count += 1) {
    const [, signs, word] = matchAt(nextWord, text, end) ?? [];
    if (signs === undefined || word === undefined) return undefined;
    const start = end + signs.length;
    const value = word.replace(/(?<!\.)\.$/, '');
    end = start + value.length;

    const candidate = { value, gap: text.slice(name.end, start), rest: text.slice(end, end + 3) };
    const isSecretValue =
      label === undefined ? isOwnValue(name, candidate) : isLaterValue(name, candidate, label);
    if (isSecretValue) {
      return {
        start,
        end: end + (matchAt(valueRest[/["']$/.test(signs) ? 'quoted' : 'bare'], text, end)?.[0].length ?? 0),
      };
    }

    const isCall = /^[({[]/.test(candidate.rest) && /^!?[A-Z][A-Za-z]*$/.test(value);
    const isFirstOfPair =
      count === 0 && pairName.test(name.field) && pairStart.test(text.slice(name.end, end + 4));
    if (wrapper.test(value) || isCall || isFirstOfPair) continue;
    // The name has had its value, or is itself one.
    if (!candidate.gap.startsWith(' ') || /^ *[=:]/.test(candidate.gap) || /[/=]/.test(name.lead)) {
      return undefined;
    }
    label = value;
  }
  return undefined;
}

/** A short prefix, as in `cus_…`, usually names the type of an id. */
const isBareKey = (value: string) =>
  measureOpacity(value) === opacities.keylike && !/^[a-z]{2,8}[_-]/.test(value);

function isOwnValue({ kind, field, lead }: Name, { value, gap, rest }: Candidate): boolean {
  // The word is the next name or a function, or the name's own value is empty.
  if (
    /^(?:\(|=[^"'\\]|\\?["']:)/.test(rest) ||
    /""|''|^" $|^[\])] +[[(]?$/.test(gap) ||
    placeholder.test(value)
  ) {
    return false;
  }
  const opacity = measureOpacity(value);
  const isAssigned = /[=:>"']/.test(gap);

  // A part of a longer id, as in `did:key:…`, or an index in code.
  const isPartOfId = kind === 'vague' && lead === ':' && gap === ':';
  const isIndexInCode = gap === '[' && kind !== 'password' && kind !== 'secret';
  if (isPartOfId || isIndexInCode) {
    return false;
  }
  if (kind === 'vague' && /[?&]/.test(lead)) return opacity >= opacities.random && !isUuid(value);
  if (kind === 'inner') {
    const isRandomInUpperCaseField = /^[A-Z_]+$/.test(field) && opacity >= opacities.random;
    return isAssigned && (isBareKey(value) || isRandomInUpperCaseField);
  }
  if (kind === 'vague' && /^x-.*key$/i.test(field)) return opacity >= opacities.random && !isUuid(value);
  if (kind === 'vague') return /key/i.test(field) && value.length >= 20 && isBareKey(value);
  // These field names are also plain words, which an id may follow.
  if (gap === ' ' && (lead === '=' || /^(?:[Ss]ession|[Aa]uthorization|pass|tokens|secrets)$/.test(field))) {
    return false;
  }
  // Dovecot writes the id of a connection as `session=<…>`.
  if (
    kind === 'proof' &&
    (gap === '=<' || isUuid(value) || /[a-z]_?sid$/i.test(field.replace(/sessid$/i, '')))
  ) {
    return false;
  }
  if (kind === 'proof') {
    return isAssigned && value.length >= 20 ? opacity >= opacities.random : isBareKey(value);
  }
  if (kind === 'code') {
    return opacity >= opacities.chosen || (/^\d{4,10}$/.test(value) && /^(?:=|: |": ?")$/.test(gap));
  }

  // Go prints a form as `map[password:[…]]`.
  if (gap === ':[' && rest.startsWith(']')) return value.length >= 4 && value !== 'credential';
  const isListed = /^["'], ?b?["']$/.test(gap);
  // A value made of hyphenated words is the name of a stored secret, not the secret.
  if (
    kind === 'secret' &&
    /^ ["']?$/.test(gap) &&
    /^(?:[a-z]{2,}-){2}/.test(value) &&
    !/bearer/i.test(field)
  ) {
    return false;
  }
  if (opacity !== opacities.chosen) return opacity > opacities.chosen;
  if (/bearer$/i.test(field)) return value.length >= 12;
  if (isListed) return true;
  if (kind === 'password') return isQuoted(gap) || isMixed(value);
  return (isAssigned || field.startsWith('--')) && isMixed(value);
}

/** For a value later in the name's sentence, as in `password for ann is …`. */
function isLaterValue({ kind }: Name, { value, gap, rest }: Candidate, label: string): boolean {
  const hasOwnName = idName.test(label) || !/(?:[^=:,]|[^"']:|["']\w+["']:) ["']?$/.test(gap);
  if (hasOwnName || /^[=(]/.test(rest) || isUuid(value) || !['password', 'secret', 'code'].includes(kind)) {
    return false;
  }
  if (isBareKey(value)) return /(?:[:>]| is| was| to| got| with| using) $|["']$/.test(gap);

  const opacity = measureOpacity(value);
  if (!/(?:^ \S+:| for [^,]+:|->| is| to) ["']?$/.test(gap)) return false;
  if (kind === 'code') return opacity >= opacities.chosen || /^\d{6,8}$/.test(value);
  const isChosenPassword = () => kind === 'password' && opacity === opacities.chosen && isMixed(value);
  return opacity >= opacities.random || isChosenPassword();
}

const isQuoted = (gap: string) => /["'>]$/.test(gap);

/** Whether a value mixes characters as a password does, and not as a name such as `Base64Encoder` does. */
const isMixed = (value: string) =>
  /[a-z]/.test(value) &&
  (/.[!#$%*@^]/.test(value) || (/[A-Z]/.test(value) && /\d.{0,3}$|\d\D+\d/.test(value)));
