/** A program of the user's, for one task. It ends with the task, and so does all that it started. */
import { spawn } from 'node:child_process';

interface ProcessInit {
  readonly signal: AbortSignal;
  readonly cwd?: string;
  /** Beside this program's own variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Whether the first word is a line for the shell. Only the user writes such a line, never a task. */
  readonly shell?: boolean;
}

/** Between SIGTERM and SIGKILL. Judgement. */
const graceMs = 2_000;
const complaintCharsMax = 300;

export function startMemberProcess([program, ...args]: readonly string[], { signal, ...init }: ProcessInit) {
  signal.throwIfAborted();
  const { AMPMESH_TOKEN: _secret, ...env } = { ...process.env, ...init.env };
  const hasGroups = process.platform !== 'win32';
  const child = spawn(program!, args, { ...init, env, detached: hasGroups });
  let complaint = '';
  let startCode: string | undefined;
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
    child.once('error', (error: NodeJS.ErrnoException) => {
      startCode = error.code;
      resolve(`it could not be started (${error.message})`);
    });
    child.once('close', (code, by) => {
      clearTimeout(killing);
      signal.removeEventListener('abort', stop);
      const said = complaint.trim() === '' ? '' : `: ${complaint.trim()}`;
      resolve(code === 0 ? undefined : `it ended with ${by ?? `exit code ${code}`}${said}`);
    });
  });
  return { stdin: child.stdin, stdout: child.stdout, failure, stop, startCode: () => startCode };
}

/**
 * Give it one line, and answer with all that it printed.
 * @throws Error when it fails or prints more than `bytesMax`; `cause` is the system's code when it could not be started.
 */
export async function runToEnd(
  command: readonly string[],
  { line, bytesMax, advice, ...init }: ProcessInit & { line: string; bytesMax: number; advice: string },
): Promise<string> {
  const running = startMemberProcess(command, init);
  running.stdin.end(`${line}\n`);
  const chunks: Buffer[] = [];
  let bytes = 0;
  running.stdout.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > bytesMax) running.stop();
    else chunks.push(chunk);
  });
  const failure = await running.failure;
  if (bytes > bytesMax) throw new Error(`it printed more than ${bytesMax / 2 ** 20} MiB: ${advice}`);
  if (failure !== undefined) throw new Error(failure, { cause: running.startCode() });
  const printed = Buffer.concat(chunks);
  return new TextDecoder(printed.toString('hex', 0, 2) === 'fffe' ? 'utf-16le' : 'utf-8').decode(printed);
}
