/** Runs a source's command without a shell, under limits of time and size. */
import { execFile } from 'node:child_process';
import { basename } from 'node:path';

const outputBytesMax = 16 * 2 ** 20;
/** Exit codes that count as success. df exits with 1 if it cannot read one mount, but still prints the other mounts. */
const usualSuccessCodes = new Map([['df', [1]]]);

/** The command has printed a finding or a complaint. Only its owner knows which, so the output is withheld. */
export class UndeclaredCodeError extends Error {}

/** Resolves with what the words print. @throws Error whose `message` others may read, and whose `cause` only the owner may */
export type RunWords = (
  words: readonly string[],
  signal: AbortSignal,
  onStderr?: (text: string) => void,
  /** The output counts, but the command has also reported an error. */
  onPartial?: (error: Error) => void,
) => Promise<string>;

/** `successCodes` are the exit codes besides 0 with which the output counts. */
export function createCommandRunner(cwd: string, successCodes?: readonly number[]): RunWords {
  return ([program, ...words], signal, onStderr, onPartial) =>
    new Promise((resolve, reject) => {
      const options = { cwd, signal, maxBuffer: outputBytesMax, killSignal: 'SIGKILL' } as const;
      const child = execFile(program!, words, options, (error, stdout, stderr) => {
        if (error === null) {
          onStderr?.(stderr);
          // `docker logs` prints a part of the log on stderr.
          return resolve(stderr === '' ? stdout : `${stdout}\n${stderr}`);
        }

        const failure = new Error(describeFailure(error.code), { cause: stderr.slice(-500).trim() });
        const codes = successCodes ?? usualSuccessCodes.get(basename(program!)) ?? [];
        const hasOutput = stdout.trim() !== '';
        if (codes.some((code) => code === error.code) && (hasOutput || stderr === '')) {
          if (stderr !== '') onPartial?.(failure);
          return resolve(stdout);
        }

        if (error.code !== 1 || stderr !== '') return reject(failure);
        // Like grep, many programs report in this way that nothing matched.
        if (!hasOutput) return resolve('');
        reject(
          new UndeclaredCodeError(
            'its command ended with exit code 1, so its output is withheld. Its owner can set "successCodes: [1]"',
          ),
        );
      });
      child.stdin?.end();
    });
}

function describeFailure(code: string | number | null | undefined): string {
  if (code === 'ABORT_ERR') return 'its command took too long';
  if (code === 'ERR_CHILD_PROCESS_STDIO_MAXBUFFER') return 'its command printed more than 16 MiB';
  return typeof code === 'string'
    ? `its command could not start (${code})`
    : `its command ended with code ${code}`;
}
