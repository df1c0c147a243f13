/** A program of the user's, for one task. It ends with the task, and so does all that it started. */
import { spawn } from 'node:child_process';

interface ProcessInit {
  readonly signal: AbortSignal;
  readonly cwd?: string;
  /** Whether the first word is a line for the shell. Only the user writes such a line, never a task. */
  readonly shell?: boolean;
}

/** Between SIGTERM and SIGKILL. Judgement. */
const graceMs = 2_000;
const complaintCharsMax = 300;

export function startMemberProcess([program, ...args]: readonly string[], { signal, ...init }: ProcessInit) {
  signal.throwIfAborted();
  const { AMPMESH_TOKEN: _secret, ...env } = process.env;
  const hasGroups = process.platform !== 'win32';
  const child = spawn(program!, args, { ...init, env, detached: hasGroups });
  let complaint = '';
  let killing: NodeJS.Timeout | undefined;
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    complaint = (complaint + text).slice(-complaintCharsMax);
  });
  // A program need not read its input.
  child.stdin.on('error', () => undefined);

  function send(name: NodeJS.Signals): void {
    try {
      if (child.pid !== undefined) process.kill(hasGroups ? -child.pid : child.pid, name);
    } catch {
      // All of them have ended.
    }
  }

  function stop(): void {
    if (killing !== undefined) return;
    send('SIGTERM');
    killing = setTimeout(() => send('SIGKILL'), graceMs);
  }

  signal.addEventListener('abort', stop);
  child.once('exit', stop);
  /** Why it failed; `undefined` after exit code 0. */
  const failure = new Promise<string | undefined>((resolve) => {
    child.once('error', (error) => resolve(`it could not be started (${error.message})`));
    child.once('close', (code, by) => {
      clearTimeout(killing);
      signal.removeEventListener('abort', stop);
      const said = complaint.trim() === '' ? '' : `: ${complaint.trim()}`;
      resolve(code === 0 ? undefined : `it ended with ${by ?? `exit code ${code}`}${said}`);
    });
  });
  return { stdin: child.stdin, stdout: child.stdout, failure, stop };
}
