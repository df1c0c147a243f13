/** A local embedding model behind the `Embedder` port. The first text starts the model's process if none runs. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { availableParallelism, freemem } from 'node:os';
import { extname } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { sentenceDimensions } from '../../../discovery/embed/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { homeFolder } from '../../local/home-folder.ts';
import { findNodeProgram } from '../../local/own-command.ts';
import { timeoutSignal } from '../timeout-signal.ts';
import { indexing } from './indexing-policy.ts';
import { fetchModelFiles, type ModelFilesInit } from './model-files.ts';
import { createPromisedEmbedder, type StoppableEmbedder } from './promised-embedder.ts';
import { modelSocket } from './release-models.ts';
import { type SentenceModelKind, sentenceCharsMax, sentenceModels } from './sentence-model.ts';

export interface SentenceEmbedderInit extends Omit<ModelFilesInit, 'home'> {
  /** @default 'auto' */
  readonly kind?: SentenceModelKind;
  /** Nodes and agents that name the same folder share one process. @default $AMPMESH_HOME */
  readonly home?: string;
  /** The process exits after this long without a request. @default 120,000 */
  readonly idleMs?: number;
}

/** The timeout for embedding one text. It includes starting the process on a busy machine. */
const textMs = 60_000;
/** The embedding process is started again if it is not listening after this long. */
const startMs = 10_000;

/**
 * Processes for a backlog, each with one thread at low priority. Unlike the threads of one process, they never spin
 * while they wait for each other, so they take only idle cores.
 */
const background = { idleMs: 30_000, bytes: { auto: 3e8, multilingual: 1.2e9 } };

export const defaultModelHome = () => homeFolder();

/**
 * Resolves once the model's files are on disk.
 * @throws AmpError AMP-1690 when they cannot be found or downloaded
 */
export async function openSentenceEmbedder(init: SentenceEmbedderInit = {}): Promise<StoppableEmbedder> {
  const { kind = 'auto', home = defaultModelHome(), idleMs = 120_000 } = init;
  const model = sentenceModels[kind];
  const folder = await fetchModelFiles(model, { ...init, home });
  const embed = connectToModel({ home, kind, folder, idleMs });
  const affordable = Math.floor(freemem() / 2 / background.bytes[kind]);
  const length = Math.max(1, Math.min(availableParallelism(), indexing.processesMax, affordable));
  const lanes = Array.from({ length }, (_, lane) =>
    connectToModel({ home, kind, folder, idleMs: Math.min(idleMs, background.idleMs), lane }),
  );
  return createPromisedEmbedder({
    space: model.space,
    dimensions: sentenceDimensions,
    embedAll: (texts, signal) => embedOn([embed], texts, signal),
    embedInBackground: (texts, signal) => embedOn(lanes, texts, signal),
  });
}

type Embed = (text: string, signal: AbortSignal) => Promise<Float32Array>;

/** Each process takes the next text as soon as it is free. */
async function embedOn(
  processes: readonly Embed[],
  texts: readonly string[],
  signal: AbortSignal,
): Promise<Float32Array[]> {
  const vectors: Float32Array[] = [];
  const waiting = texts.entries();
  await Promise.all(
    processes.map(async (embed) => {
      for (const [at, text] of waiting) vectors[at] = await embed(text, signal);
    }),
  );
  return vectors;
}

interface ModelProcess {
  readonly home: string;
  readonly kind: SentenceModelKind;
  readonly folder: string;
  readonly idleMs: number;
  /** The number of a background process. */
  readonly lane?: number;
}

function connectToModel({ home, kind, folder, idleMs, lane }: ModelProcess): Embed {
  let startedAtMs = 0;

  async function start(path: string): Promise<void> {
    startedAtMs = Date.now();
    const program = fileURLToPath(new URL(`sentence-server${extname(import.meta.url)}`, import.meta.url));
    const args = [program, path, String(idleMs), kind, folder, ...(lane === undefined ? [] : ['background'])];
    // The process is shared and outlives this node. It gets no environment variables, because the variables may hold
    // keys.
    const child = spawn(findNodeProgram(), args, {
      detached: true,
      stdio: 'ignore',
      env: {},
      windowsHide: true,
    });
    child.unref();
    await once(child, 'spawn');
  }

  return async (text, stopped) => {
    const path = modelSocket(home, kind, lane);
    const signal = AbortSignal.any([stopped, timeoutSignal(textMs)]);
    while (!signal.aborted) {
      const socket = connect({ path, signal: AbortSignal.any([signal]) });
      socket.write(`${JSON.stringify(text.slice(0, sentenceCharsMax))}\n${process.pid}\n`);
      const answer = await json(socket).catch(() => undefined);
      if (typeof answer === 'string') {
        throw new AmpError('AMP-1690', `The embedding model failed: ${answer}.`);
      }
      if (Array.isArray(answer)) {
        startedAtMs = 0;
        return Float32Array.from(answer);
      }
      if (!signal.aborted && Date.now() - startedAtMs > startMs) await start(path);
      await sleep(50);
    }
    throw new AmpError('AMP-1690', `The embedding model did not answer at ${path}.`);
  };
}
