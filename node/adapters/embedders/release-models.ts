/** Ends the embedding processes that nobody uses any more, without waiting for their idle timeout. */
import { connect } from 'node:net';
import { availableParallelism } from 'node:os';
import { prepareSocket } from '../../local/private-socket.ts';
import { type SentenceModelKind, sentenceModels } from './sentence-model.ts';

/** A process that is loading its model answers late, and still ends afterwards. */
const answerMs = 2_000;

/** @param lane the number of a background process */
export const modelSocket = (home: string, kind: SentenceModelKind, lane?: number): string =>
  prepareSocket(home, 'model', `${kind}-2${lane === undefined ? '' : `-${lane}`}`);

/** Call it after the caller's own nodes and agents have exited. A process with another live user keeps running. */
export async function releaseModels(home: string): Promise<void> {
  const lanes = [undefined, ...Array.from({ length: availableParallelism() }, (_, lane) => lane)];
  const paths = (Object.keys(sentenceModels) as SentenceModelKind[]).flatMap((kind) =>
    lanes.map((lane) => modelSocket(home, kind, lane)),
  );
  await Promise.all(
    paths.map((path) => {
      const { promise, resolve } = Promise.withResolvers<unknown>();
      // An error means that no process listens there.
      const socket = connect(path).on('error', resolve).on('close', resolve).resume();
      socket.setTimeout(answerMs, () => socket.destroy()).write('\n');
      return promise;
    }),
  );
}
