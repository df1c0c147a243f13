/** Runs a setup or test command of this machine's user. No task ever supplies such a command. */
import { startMemberProcess } from '../adapters/member-process.ts';

export interface CheckFailure {
  readonly reason: string;
  /** The end of stdout and stderr. */
  readonly log: string;
  /** The shell could not find or execute a program. */
  readonly isUnstartable: boolean;
}

const logCharsMax = 8_000;

/** Returns `undefined` if the command succeeds. @throws the reason of `signal` */
export async function runCheck(
  command: string,
  {
    cwd,
    signal,
    timeoutMs,
    env = {},
  }: {
    readonly cwd: string;
    readonly signal: AbortSignal;
    readonly timeoutMs: number;
    readonly env?: Readonly<Record<string, string>>;
  },
): Promise<CheckFailure | undefined> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const running = startMemberProcess([command], {
    cwd,
    env,
    shell: true,
    signal: AbortSignal.any([signal, timeout]),
  });
  let log = '';
  let isCut = false;
  running.stdin.end();
  for (const stream of [running.stdout, running.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      isCut ||= log.length + text.length > logCharsMax;
      log = (log + text).slice(-logCharsMax);
    });
  const failure = await running.failure;
  signal.throwIfAborted();
  if (failure === undefined && !timeout.aborted) return undefined;
  const exitCode = running.exitCode();
  const how = timeout.aborted
    ? `took longer than ${timeoutMs / 1_000} s`
    : exitCode === null
      ? 'was killed'
      : `ended with exit code ${exitCode}`;
  return {
    reason: `"${command}" ${how}`,
    log: `${isCut ? '[earlier output omitted]\n' : ''}${log.toWellFormed().trimEnd()}`,
    isUnstartable: exitCode === 126 || exitCode === 127,
  };
}
