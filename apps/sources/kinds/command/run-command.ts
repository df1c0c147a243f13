/** Runs a source's command without a shell, under limits of time and size. */
import { execFile } from 'node:child_process';

const outputBytesMax = 16 * 2 ** 20;

/** Resolves with what the words print. @throws Error whose `message` others may read, and whose `cause` only the owner may */
export type RunWords = (
  words: readonly string[],
  signal: AbortSignal,
  onStderr?: (text: string) => void,
) => Promise<string>;

export function createCommandRunner(cwd: string): RunWords {
  return ([program, ...words], signal, onStderr) =>
    new Promise((resolve, reject) => {
      const options = { cwd, signal, maxBuffer: outputBytesMax, killSignal: 'SIGKILL' } as const;
      const child = execFile(program!, words, options, (error, stdout, stderr) => {
        onStderr?.(stderr);
        // `docker logs` prints a part of the log on stderr.
        if (error === null) resolve(stderr === '' ? stdout : `${stdout}\n${stderr}`);
        // Like grep, many programs report in this way that nothing matched.
        else if (error.code === 1 && stderr === '') resolve('');
        else reject(new Error(describeFailure(error.code), { cause: stderr.slice(-500).trim() }));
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
