/** Why a file does not leave the machine, and the rules that need only its name. */
import ignore from 'ignore';

export interface Withholding {
  readonly rule:
    | 'private-folder'
    | 'private-copy'
    | 'excluded'
    | 'private-answer'
    | 'node-data'
    | 'secret-name'
    | 'credential'
    | 'hidden'
    | 'unchecked';
  /** Completes a sentence that starts with the path. It never quotes the file. */
  readonly reason: string;
}

export interface Withheld extends Withholding {
  readonly path: string;
}

const secretNames = [
  /^\.env\.|^\.(npmrc|netrc)$/i,
  /\.(env|key|p12|pfx|token|tfstate|tfstate\.backup)$/i,
  /^id_(rsa|dsa|ecdsa|ed25519)$/,
  /^(secrets?|credentials)([._-]\w+| .{1,20})?\.(json|ya?ml|toml|ini)$/i,
];

export const savedAnswer: Withholding = { rule: 'private-answer', reason: 'holds saved answers' };

export function checkName(name: string, isFolder: boolean): Withholding | undefined {
  if (name === 'ampmesh-out') return savedAnswer;
  if (isFolder || !secretNames.some((pattern) => pattern.test(name))) return undefined;
  return { rule: 'secret-name', reason: 'has the name of a file of secrets' };
}

/** Compiles patterns as in `.gitignore`. */
export function compilePatterns(patterns: readonly string[]) {
  return ignore({ allowRelativePaths: true }).add(patterns);
}

/** Returns a test of whether the owner has named this very path with `--exclude '!PATH'`. A wildcard names nothing. */
export function readNamedPaths(exclude: readonly string[] = []): (file: string) => boolean {
  const named = exclude.filter((pattern) => pattern.startsWith('!'));
  const paths = new Set(named.map((pattern) => pattern.replaceAll(/^!\/?|\/$|\\(?=.)/g, '')));
  return (file) => paths.has(file);
}
