/** What all outside programs share as members: they offer where they fit, and get each task with a folder of its own. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { reasonOf, sendOrReport, type TeamContent } from '../../client/connection/index.ts';
import {
  findOwnSkills,
  offerForAsks,
  plainConfidence,
  serveWork,
  type Work,
  type WorkHandler,
  wakeShare,
} from '../../client/work/index.ts';
import { oneLine } from '../../protocol/fence.ts';
import { limits } from '../../protocol/limits.ts';
import { upload } from '../files/attachments.ts';
import { saveFile } from '../files/fetch-file.ts';
import { createFileNames } from '../files/file-names.ts';
import type { AgentKind, AgentSeat } from '../host/agent-kind.ts';

export interface OutsideWorker {
  readonly name: string;
  /** What it says of itself, where it does. */
  readonly can?: readonly string[];
  /** Tasks at once. */
  readonly concurrencyMax: number;
  work(task: OutsideTask, seat: AgentSeat): Promise<TeamContent>;
}

export interface OutsideTask {
  readonly work: Work;
  /** The task's content as text, whatever it is. */
  readonly text: string;
  readonly files: readonly { readonly name: string; readonly mediaType: string; readonly path: string }[];
  /** Removed when the task ends. */
  readonly folder: string;
  /** What the worker leaves here is attached to its result. */
  readonly out: string;
}

export function kindOfMember(worker: OutsideWorker, can: readonly string[], threshold: number): AgentKind {
  return {
    name: worker.name.replaceAll(/[^\p{L}\p{N}_]+/gu, '-').slice(0, 48) || 'member',
    capabilities: can.map((text, at) => ({ capability: `can-${at}`, text })),
    threshold: threshold * wakeShare,
    serve(seat) {
      const { agent, store, warn } = seat;
      rmSync(join(seat.folder, 'tasks'), { recursive: true, force: true });
      const handler: WorkHandler = {
        async consider({ skills: called }) {
          const skills = await findOwnSkills(agent, called, threshold);
          if (skills.length === 0 && called.length > 0) return { refuse: 'nothing that I announced' };
          return { skills, confidence: plainConfidence, quality: plainConfidence };
        },
        work: (work) => doTask(worker, work, seat),
      };
      const service = serveWork(agent, handler, { store, concurrencyMax: worker.concurrencyMax });
      const stopOffering = offerForAsks(agent, threshold);
      agent.on('down', () => warn('lost its node and waits five minutes for it'));
      agent.on('error', (error) => error.code === 'AMP-1403' || warn(error.message));
      agent.on('message', ({ type, to, from, id: parent }) => {
        const content = 'I take tasks, no messages: send an award (in the tool send_message: as_task).';
        if (type === 'question' && to === agent.did)
          void sendOrReport(agent, { type: 'answer', to: from, parent, content });
      });
      return () => {
        stopOffering();
        service.stop();
      };
    },
  };
}

async function doTask(worker: OutsideWorker, work: Work, seat: AgentSeat): Promise<TeamContent> {
  const text = typeof work.content === 'string' ? work.content : JSON.stringify(work.content);
  seat.note(`works on: ${oneLine(text, 80)}`);
  mkdirSync(join(seat.folder, 'tasks'), { recursive: true });
  const folder = mkdtempSync(join(seat.folder, 'tasks', 'task-'));
  const out = join(folder, 'out');
  try {
    mkdirSync(out);
    const names = createFileNames(folder);
    const files = [];
    for (const { name, mediaType, sha256 } of work.attachments) {
      const path = join(folder, names.place(name, 'files'));
      await saveFile(seat.agent, { sha256, from: work.from }, path);
      files.push({ name, mediaType, path });
    }
    const content = await worker.work({ work, text, files, folder, out }, seat);
    const attachments = await Promise.all(listMade(out).map((file) => upload(seat.agent, file)));
    if (content === '' && attachments.length === 0) throw new Error('it ended without a result');
    seat.note('is done');
    if (attachments.length === 0) return content;
    work.note({ attachments });
    const said = content || `Made ${attachments.map(({ name }) => name).join(', ')}.`;
    // The result of work that was bid for has no attachments of its own.
    if (work.skills.length === 0) return said;
    return { ...(typeof said === 'string' ? { text: said } : said), files: attachments };
  } catch (error) {
    seat.warn(work.signal.aborted ? 'was stopped at its task' : `failed: ${reasonOf(error)}`);
    throw error;
  } finally {
    await rm(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

function listMade(out: string) {
  const paths = readdirSync(out, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  if (paths.length > limits.attachmentsMax)
    throw new Error(
      `it made ${paths.length} files, and a result holds ${limits.attachmentsMax}: pack them into one`,
    );
  return paths.map((path) => ({ path, name: relative(out, path), bytes: statSync(path).size }));
}
