/** Finds and masks credentials in text. secretlint knows the vendors' formats, and this file adds the generic ones. */
import { tokenPrefix } from '../../../protocol/token-record.ts';

export interface FoundCredential {
  readonly start: number;
  readonly end: number;
  /** A key of `formats`, `assignment`, or the name of a secretlint rule, such as `github`. */
  readonly kind: string;
}

export const credentialMask = '[credential]';

/** Kinds that are recognised by their surroundings. Source code and its tests often have harmless ones. */
export const contextualKinds: readonly string[] = [
  'assignment',
  'authorization',
  'cookie',
  'flag',
  'key-variable',
  'short-flag',
  'sql-password',
  'url-password',
  'basicauth',
  'database-connection-string',
];

/** The first group is the secret. Each pattern consumes what it scans, or scans a bounded length, so the time is linear. */
const formats: Readonly<Record<string, RegExp>> = {
  'ampmesh-token': new RegExp(`(${tokenPrefix}[\\w-]{43})`, 'dg'),
  // A token without the prefix can be recognised only as a whole text.
  'ampmesh-token-file': /^\uFEFF?(?=[\w-]{0,42}[A-Z]{2})(?=[\w-]{0,42}[a-z])([\w-]{43})\s*$/dg,
  'ampmesh-key': /^([\w-]{43}\.[\w-]{64})$/dgm,
  'ampmesh-link': /(?:ampmesh:(?:join|deploy)#|\/#code=)([\w-]{20}[\w-]*)/dg,
  jwt: /(?<![\w-])(eyJ[\w-]+\.eyJ[\w-]+\.[\w-]*)/dg,
  // Unlike secretlint's rule, this also finds a key that is encrypted or cut off.
  'private-key':
    /-----BEGIN [A-Z ]{0,20}PRIVATE KEY(?: BLOCK)?-----(?:\s|\\[rn]){1,80}((?:[\w-]{1,20}: .{1,80}\s{1,4}){0,3}[A-Za-z\d+/][A-Za-z\d+/=\s\\]{2,12000})/dg,
  // Unlike placeholders, real keys mix kinds of characters.
  'api-key':
    /(?<![\w-])((?:sk-|hf_|gh[op]_|github_pat_)(?=[\w-]{0,40}[a-z][A-Z])[\w-]{34}[\w-]*|[sr]k_live_(?=\w{0,24}\d)\w{24}\w*)/dg,
  authorization:
    /(?:authorization[\\"' :=[]{1,8}(?:bearer|basic|token) {1,4}|\bbearer (?=[\w.~+/-]{12})(?=[\w.~+/-]{0,40}\d))([\w.~+/-]+=*)/dgi,
  cookie: /\bcookie[\\"']{0,2} ?[:=][\\"' []{0,4}([\w.-]{1,80}=[^\r\n\t"'\\,]+)/dgi,
  // A value needs a digit or mixed case, because a manual continues with prose or a name in capitals.
  flag: /--(?:[a-z]{1,20}-)?(?:pass(?:word|wd)?|token|secret|api-key) ["']?(?![-$<{[])(?=\S{0,80}(?:\d|[a-z][A-Z]))([^\s"'`]{4,200})/dg,
  'short-flag':
    /\b(?:(?:mysql|mariadb)[^\r\n|;]{0,120}? -p|sshpass -p ?|redis-cli[^\r\n|;]{0,120}? -a |curl[^\r\n|;]{0,120}? (?:-u|--user) [^\s:]{1,80}:)["']?(?![-$<{[])([^\s"'`]{4,200})/dg,
  'key-variable': /_KEY=["']?(?=[\w+/-]{0,80}\d)([\w+/=-]{8,200})/dg,
  'sql-password': /\b(?:password|identified by) '(?![$<{[])([^'\s]{1,200})'/dgi,
  'url-password': /:\/\/[^\s:/@"']{0,100}:(?![$<{*])([^\s/"',]{1,200})@/dg,
};

const assignment =
  /(?<name>pass(?:word|wd|phrase)|[_.-]pass|pwd|secret|token|(?:api|access|account|private|secret|swarm)[ _-]?key|sess(?:ion)?id|[?&]sig|[?&-]signature)(?:\\?["'])?(?<sign>[ \t]{0,8}(?:=>|:=|=(?!=)|:)[ \t]{0,8})(?:\\"(?<escaped>[^"\\\r\n]{1,4096})\\"|"(?<double>(?:[^"\\\r\n]|\\.){1,4096})"|'(?<single>[^'\r\n]{1,4096})'|(?<bare>[^\s"'`&,;\\]+))/dgi;
/** A variable, a template, a literal without content, or a value that is masked already. */
const placeholder = /^(?:\$[{(]|\$[A-Z_]+$|[<{[]|%s$|env:|[*.…]+$|(?:null|none|true|false|undefined)\W?$)/i;

/** Some steps of secretlint take quadratic time, so it gets the text in windows. They overlap by more than its longest token. */
const windowChars = 16_384;
const overlapChars = 2_048;

/** Returns ranges in ascending order that do not overlap. */
export async function findCredentials(text: string): Promise<FoundCredential[]> {
  const found = [...findFormats(text), ...findAssignments(text), ...(await findVendorFormats(text))];
  const merged: FoundCredential[] = [];

  for (const next of found.sort((a, b) => a.start - b.start)) {
    const last = merged.at(-1);
    if (last === undefined || last.end <= next.start) {
      merged.push(next);
      continue;
    }
    const kind = contextualKinds.includes(last.kind) ? next.kind : last.kind;
    merged[merged.length - 1] = { start: last.start, end: Math.max(last.end, next.end), kind };
  }
  return merged;
}

/** Replaces each credential with `[credential]`. Line breaks stay, so line numbers remain valid. */
export async function maskCredentials(text: string): Promise<string> {
  let masked = '';
  let at = 0;
  for (const { start, end } of await findCredentials(text)) {
    masked += text.slice(at, start) + credentialMask + text.slice(start, end).replaceAll(/[^\r\n]+/g, '');
    at = end;
  }
  return masked + text.slice(at);
}

/** Masks consecutive texts in one scan, which is faster, and finds a key that spans several of them. */
export async function maskEach(texts: readonly string[]): Promise<readonly string[]> {
  const joined = texts.join('\n');
  const masked = await maskCredentials(joined);
  if (masked === joined) return texts;

  const lines = masked.split('\n');
  let end = 0;
  return texts.map((text) => {
    const start = end;
    end += text.split('\n').length;
    return lines.slice(start, end).join('\n');
  });
}

/** Blanks the generic credentials, and every long run of letters and digits. It is fast enough for each line of a search. */
export function blankCredentials(text: string): string {
  let blanked = text;
  for (const { start, end } of [...findFormats(text), ...findAssignments(text)])
    blanked = blanked.slice(0, start) + ' '.repeat(end - start) + blanked.slice(end);
  return blanked.replaceAll(/[A-Za-z\d]{16,}/g, (run) => (/\d/.test(run) ? ' ' : run));
}

function* findFormats(text: string): Generator<FoundCredential> {
  for (const [kind, pattern] of Object.entries(formats))
    for (const match of text.matchAll(pattern)) {
      const [start, end] = match.indices![1]!;
      yield { start, end, kind };
    }
}

function* findAssignments(text: string): Generator<FoundCredential> {
  for (const match of text.matchAll(assignment)) {
    const { escaped, double, single, bare } = match.indices!.groups!;
    const [start, end] = (escaped ?? double ?? single ?? bare)!;
    if (placeholder.test(text.slice(start, end))) continue;

    const endsLine = /^[\r\n]?$/.test(text.charAt(end));
    if (bare === undefined || isSecretValue(match.groups!, endsLine))
      yield { start, end, kind: 'assignment' };
  }
}

/** A value without quotation marks may also be code (`token = read()`) or prose (`Password: at least 12 characters`). */
function isSecretValue({ name = '', sign, bare = '' }: Record<string, string>, endsLine: boolean): boolean {
  const isCode = /^[a-z_.]+[([]|^[a-z_.]+\):?$/i.test(bare) || bare === name;
  if (isCode) return false;
  if (sign === '=') return true;

  const isSetting = endsLine && /pass|pwd|key/i.test(name) && !bare.includes('.');
  return bare.length >= 6 && (/\d/.test(bare) || isSetting);
}

let secretlint: ReturnType<typeof loadSecretlint> | undefined;

async function findVendorFormats(text: string): Promise<FoundCredential[]> {
  secretlint ??= loadSecretlint();
  const lint = await secretlint;
  const found: FoundCredential[] = [];

  for (let at = 0; at < text.length; at += windowChars) {
    const { messages } = await lint(text.slice(at, at + windowChars + overlapChars));
    for (const { range, ruleId } of messages)
      found.push({ start: at + range[0], end: at + range[1], kind: ruleId });
  }
  return found;
}

async function loadSecretlint() {
  const { lintSource } = await import('@secretlint/core');
  const { secretLintProfiler } = await import('@secretlint/profiler');
  const preset = await import('@secretlint/secretlint-rule-preset-recommend');

  // The profiler keeps about 100 marks of each scan for ever, and has no switch.
  secretLintProfiler.mark = () => undefined;

  // The preset's filter would let a `secretlint-disable` comment in the text end the scan.
  const rules = preset.rules
    .filter((rule) => !rule.meta.id.endsWith('filter-comments'))
    .map((rule) => ({ id: rule.meta.id.replace('@secretlint/secretlint-rule-', ''), rule }));

  return (content: string) =>
    lintSource({
      source: { content, filePath: 'text', contentType: 'text' },
      options: { config: { rules }, noPhysicFilePath: true },
    });
}
