/** Decides what an agent's message means for the files that it names. `file-uses.ts` stores the result. */
import { fieldsOf } from '../../protocol/fields-of.ts';
import {
  batchStage,
  deploymentsQueue,
  flowsQueue,
  isMeshQueue,
  isStateQueue,
  jobsQueue,
} from '../../protocol/queue/requests.ts';

export interface FileUse {
  /** A job or a message has used the file, so it may be deleted by age. */
  readonly isTemporary?: boolean;
  /**
   * The file is part of a batch or a workflow run, so this node needs it only while one of the node's rows names
   * it.
   */
  readonly isOfRun?: boolean;
  /** Something other than a run has used the file, so the file is not deleted with a run. */
  readonly isSent?: boolean;
  /** The knowledge graph names the file, so it is never deleted by age. */
  readonly isNamed?: boolean;
  /** Everybody can learn its hash, so a personal machine gets it only through `readers`. */
  readonly isGuarded?: boolean;
  /** The agents and spaces that were given the file. */
  readonly readers?: readonly string[];
}

/** The fields that matter here, of any message. */
export interface FileMessage {
  readonly type: string;
  readonly to?: unknown;
  readonly space?: unknown;
  readonly job?: unknown;
  readonly queue?: unknown;
  readonly do?: unknown;
  readonly with?: unknown;
  readonly attachments?: unknown;
}

const graphEdits = ['claim', 'amend', 'document'];

export const listHashes = (text: string): readonly string[] => text.match(/\b[0-9a-f]{64}\b/g) ?? [];

/** The files that a text refers to as `{ sha256, … }`. */
const listReferences = (text = ''): readonly string[] =>
  text.includes('"sha256"') ? (text.match(/(?<="sha256":\s?")[0-9a-f]{64}/g) ?? []) : [];

/** Returns each file with a change of its record. Calls are not for this function, because they store nothing. */
export function readFileUses(message: FileMessage, text: string): readonly (readonly [string, FileUse])[] {
  if (graphEdits.includes(message.type)) return listHashes(text).map((file) => [file, { isNamed: true }]);

  // A state's files have their own cleanup.
  const references = isStateQueue(String(message.queue)) ? [] : listReferences(text);
  if (references.length === 0) return [];

  const { files, use } = message.type === 'queue' ? readQueueUse(message) : readMessageUse(message);
  const isForRun = message.type === 'queue' && message.queue === flowsQueue;
  const other = isForRun ? { isOfRun: true } : { isSent: true };
  const attached = isForRun ? use : { ...other, ...use };
  return references.map((file) => [
    file,
    { isTemporary: true, ...(files.includes(file) ? attached : other) },
  ]);
}

function readMessageUse({ type, to, space, job, attachments }: FileMessage) {
  const files = listReferences(JSON.stringify(attachments));
  const [team] = [space, (to as { space?: unknown } | undefined)?.space].filter(
    (space) => typeof space === 'string' && space !== 'commons',
  );

  // A question also goes to single agents, but only for their offers.
  if (type === 'broadcast' && job === true && team === undefined) return { files, use: { isGuarded: true } };
  const reader = typeof to === 'string' ? to : team;
  return { files, use: reader === undefined ? { isGuarded: false } : { readers: [String(reader)] } };
}

function readQueueUse(request: FileMessage) {
  const { tasks } = (request.with ?? {}) as { tasks?: unknown };
  const files = [tasks ?? []]
    .flat()
    .flatMap((task) => listReferences(JSON.stringify((task as { files?: unknown } | null)?.files)));
  const queue = String(request.queue);

  // Only its owner and operators learn the hashes of a batch's inputs.
  const isBatch = queue === flowsQueue && [tasks].flat().every((task) => fieldsOf(task).stage === batchStage);
  if (isBatch) return { files, use: { isOfRun: true } };

  const isStoredQuestion = request.do === 'add' && [jobsQueue, flowsQueue].includes(queue);
  if (isStoredQuestion || queue === deploymentsQueue) return { files, use: { isGuarded: true } };
  // Every worker of an ordinary queue may get the task.
  return { files, use: isMeshQueue(queue) ? {} : { isGuarded: false } };
}
