/** Runs git without a shell, hooks, prompts or background maintenance. */
import { spawn } from 'node:child_process';
import { devNull } from 'node:os';
import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { AmpError } from '../../../protocol/errors.ts';

export interface GitInit {
  readonly input?: string | Readable;
  /** Receives stdout in place of the result. */
  readonly output?: Writable;
  readonly env?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
}

/** Git failed, or cannot use a repository or bundle. */
export class GitError extends AmpError {
  constructor(what: string, facts: { readonly status?: number | null } = {}, cause?: unknown) {
    super('AMP-1520', what, facts, cause);
  }
}

const settings = [
  `core.hooksPath=${devNull}`,
  'core.fsmonitor=false',
  'core.quotePath=false',
  'core.filesRefLockTimeout=5000',
  'commit.cleanup=verbatim',
  'commit.gpgSign=false',
  'log.showSignature=false',
  'gc.auto=0',
  'maintenance.auto=false',
  'rerere.enabled=false',
  'advice.detachedHead=false',
].flatMap((setting) => ['-c', setting]);

/** Git sets these for its hooks. They would redirect every command to the repository of the hook. */
const locationVariable = /^GIT_(DIR|WORK_TREE|INDEX_FILE|COMMON_DIR|OBJECT_DIRECTORY|PREFIX)$/;
const complaintCharsMax = 2_000;

/** Returns stdout without its last newline. @throws GitError, with git's exit code as the fact `status` */
export async function git(folder: string, args: readonly string[], init: GitInit = {}): Promise<string> {
  const inherited = Object.entries(process.env).filter(([name]) => !locationVariable.test(name));
  const env = {
    ...Object.fromEntries(inherited),
    GIT_EDITOR: 'true',
    GIT_LFS_SKIP_SMUDGE: '1',
    GIT_NO_LAZY_FETCH: '1',
    GIT_NO_REPLACE_OBJECTS: '1',
    GIT_OPTIONAL_LOCKS: '0',
    GIT_TERMINAL_PROMPT: '0',
    ...init.env,
  };
  const child = spawn('git', ['-C', folder, ...settings, ...args], { env, signal: init.signal });
  const ended = new Promise<number | null>((resolve, reject) => {
    child.once('close', resolve).once('error', (cause) => {
      const missing = new GitError(`git could not be started: ${cause.message}.`, {}, cause);
      reject(init.signal?.aborted === true ? init.signal.reason : missing);
    });
  });
  // Git closes its input early when it fails, and its exit code reports that.
  child.stdin.on('error', () => undefined);
  if (typeof init.input === 'object') init.input.on('error', () => child.kill()).pipe(child.stdin);
  else child.stdin.end(init.input);
  const [status, printed = '', complaint] = await Promise.all([
    ended,
    init.output === undefined ? text(child.stdout) : pipeline(child.stdout, init.output).then(() => ''),
    text(child.stderr),
  ]);
  if (status === 0) return printed.replace(/\n$/, '');
  const verb = args.find((arg) => !arg.startsWith('-'));
  const reason = (complaint.trim() || printed.trim()).slice(-complaintCharsMax).toWellFormed();
  throw new GitError(`git ${verb} failed: ${reason}`, { status });
}

/** Like {@link git}, but returns `undefined` when git exits with an error code. */
export function tryGit(folder: string, args: readonly string[], init?: GitInit): Promise<string | undefined> {
  return git(folder, args, init).catch((error: unknown) => {
    if (error instanceof GitError && typeof error.facts.status === 'number') return undefined;
    throw error;
  });
}
