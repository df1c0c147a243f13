/** How a supervisor and its child process exchange messages. On every channel, the child answers `"ping"` with `"pong"`. */
import type { ChildProcess, Serializable, StdioOptions } from 'node:child_process';

export type OutputStream = 'stdout' | 'stderr';

export interface ProcessListener {
  onLine(line: string, stream: OutputStream): void;
  onMessage(message: unknown): void;
}

export interface ProcessChannel {
  readonly stdio: StdioOptions;
  listen(child: ChildProcess, listener: ProcessListener): void;
  /** A failure means that the process has ended, which its supervisor handles. */
  send(child: ChildProcess, message: Serializable): void;
  stop(child: ChildProcess, drainMs: number): void;
}

export const logLineCharsMax = 4_000;

/**
 * The channel for the node, the shared process of parts, and commands. These processes have their own time limit
 * for stopping.
 */
export const ipcChannel: ProcessChannel = {
  stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  listen(child, { onLine, onMessage }) {
    for (const stream of ['stdout', 'stderr'] as const) {
      readLines(child[stream]!, logLineCharsMax, (line) => line !== '' && onLine(line, stream));
    }
    child.on('message', onMessage);
  },
  send: (child, message) => void (child.connected && child.send(message, () => undefined)),
  stop: (child) => void (child.connected && child.disconnect()),
};

export function cutLine(line: string, charsMax: number): string {
  return line.length > charsMax ? `${line.slice(0, charsMax)}…` : line;
}

/** Unlike `readline`, it does not buffer a line without limit. */
export function readLines(
  output: NodeJS.ReadableStream,
  charsMax: number,
  onLine: (line: string) => void,
): void {
  let rest = '';
  output.setEncoding('utf8').on('data', (chunk: string) => {
    const lines = `${rest}${chunk}`.split(/\r?\n/);
    rest = lines.pop()!.slice(0, charsMax + 1);
    for (const line of lines) onLine(cutLine(line, charsMax));
  });
  output.on('end', () => rest !== '' && onLine(cutLine(rest, charsMax)));
}
