/** How a launcher starts an agent host, and exchanges messages with it. */
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { commandFlags, findPython } from '../../../node/internal.ts';
import { type OutputStream, type ProcessChannel, readLines } from '../../host/process-channel.ts';
import { type Launch, SupervisedProcess } from '../../host/supervised-process.ts';
import {
  eventMark,
  type HostCommand,
  type HostEvent,
  type Language,
  type Loaded,
  type ReplicaStart,
} from './host-protocol.ts';

/** A host that its launcher takes through each step, and that is neither restarted nor pinged. It may wait in a debugger. */
export interface HostProcess {
  load(files: readonly string[]): Promise<Loaded>;
  /** Resolves with false if the process ended instead. */
  start(replica?: ReplicaStart, environment?: string): Promise<boolean>;
  endTrial(): void;
  /** Kills the process if it has not ended shortly after `drainMs`. */
  stop(drainMs: number): Promise<void>;
  kill(): void;
  readonly ended: Promise<void>;
}

export interface HostOutput {
  onEvent(event: HostEvent): void;
  onText(line: string, stream: OutputStream): void;
}

/** Time for `onStop` and for closing the connections. */
const closeMs = 5_000;
/** An event may list thousands of source files. */
const eventCharsMax = 4 * 2 ** 20;

export const hostChannel: ProcessChannel = {
  stdio: 'pipe',
  listen(child, { onLine, onMessage }) {
    child.stdin!.on('error', () => undefined);
    readLines(child.stderr!, eventCharsMax, (line) => onLine(line, 'stderr'));
    readLines(child.stdout!, eventCharsMax, (line) => {
      const [text = '', json] = line.split(eventMark);
      const event = json === undefined ? undefined : parseEvent(json);
      if (event === undefined) return onLine(line, 'stdout');

      if (text !== '') onLine(text, 'stdout');
      onMessage(event);
    });
  },
  send: (child, message) => void child.stdin!.write(`${JSON.stringify(message)}\n`),
  stop: (child, stopMs) => hostChannel.send(child, { stopMs } satisfies HostCommand),
};

function parseEvent(json: string): unknown {
  try {
    return JSON.parse(json) ?? undefined;
  } catch {
    // The line was cut, or an agent has printed the mark. It is shown as output.
    return undefined;
  }
}

/** The command of the host for source files of this language, or else for YAML files. */
export function describeHost(
  language: Language | undefined,
  { cwd, env }: Pick<Launch, 'cwd' | 'env'>,
): Launch {
  if (language !== 'python') {
    const host = fileURLToPath(new URL(`./agent-host${extname(import.meta.url)}`, import.meta.url));
    const words = language === undefined ? [...commandFlags(), host, 'yaml'] : [host];
    return { args: ['--disable-warning=ExperimentalWarning', ...words], cwd, env };
  }

  const { program, PYTHONPATH } = findPython(cwd, env);
  // Cached bytecode would hide an edit within the same second.
  return { program, args: ['-B', '-u', '-m', 'ampmesh'], cwd, env: { ...env, PYTHONPATH } };
}

export function startHost(
  language: Language,
  output: HostOutput,
  variables: NodeJS.ProcessEnv = {},
  cwd = '.',
): HostProcess {
  const loaded = Promise.withResolvers<Loaded>();
  const started = Promise.withResolvers<boolean>();
  const ended = Promise.withResolvers<void>();

  function end(problem: string): void {
    loaded.resolve({ kind: 'loaded', files: [], names: [], problem });
    started.resolve(false);
    ended.resolve();
  }

  const supervised = new SupervisedProcess({
    launch: () => describeHost(language, { cwd, env: { ...variables, ...process.env } }),
    channel: hostChannel,
    runsOnce: true,
    isWatched: () => false,
    onLine: output.onText,
    onCrash: end,
    onMessage(message) {
      const event = message as HostEvent;
      if (event.kind === 'loaded') loaded.resolve(event);
      if (event.kind === 'started') started.resolve(true);
      output.onEvent(event);
    },
  });

  function send<Reply>(command: HostCommand, reply: Promise<Reply>): Promise<Reply> {
    supervised.send(command);
    return reply;
  }

  return {
    load: (files) => send({ load: files }, loaded.promise),
    start: (replica, environment) => send({ start: true, replica, environment }, started.promise),
    endTrial: () => void send({ endTrial: true }, ended.promise),
    stop: (drainMs) => supervised.stop(drainMs, closeMs).then(() => end('It was stopped.')),
    kill: () => supervised.kill('It was stopped.'),
    ended: ended.promise,
  };
}
