/** The ways of answering that `ampmesh eval` compares. Teams run on a real node that the evaluation starts for itself. */

import { hash } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { mediaTypeOfName } from '../../apps/documents/files/attachments.ts';
import { describeUnread, type ModelOption, readAttachment } from '../../apps/llm/agent/index.ts';
import type { EvalCase } from '../../apps/scores/index.ts';
import { attachmentReader } from '../../apps/sources/attachment-reader.ts';
import { type Knowledge, serveFolder } from '../../apps/sources/folder/serve-folder.ts';
import { type AskInit, createMemoryStore, type ModelAgentInit, serveModel } from '../../client.ts';
import { createWordSimilarity } from '../../node/adapters/embedders/open-words.ts';
import { AmpError } from '../../protocol/errors.ts';
import { note } from '../terminal/screen.ts';
import { startOwnNode } from './own-node.ts';
import { askCase, readReply } from './try-agents.ts';

export interface Strategy {
  answer(evalCase: EvalCase): Promise<{ readonly text: string; readonly end: string }>;
  stop(): Promise<void>;
}

/** The model for one caller. */
export type ModelFor = (caller: string) => ModelOption;

/** Agents without facts have these skills, in this order. */
const subjects =
  'geography history science literature mathematics music sport cooking animals law medicine finance travel art film astronomy chemistry physics languages religion politics programming gardening cars weather architecture philosophy fashion economics psychology mythology aviation shipping farming photography theatre chess mining insurance taxes electronics geology oceans forests railways education dance robotics energy wine'.split(
    ' ',
  );
const agentsMax = 500;

/**
 * `one` is a plain call, and `facts` a plain call with all facts. `vote:N` has N agents that know all facts.
 * `team:N` has N agents, or as many as there are facts: each fact is in the instructions of one agent.
 * `owners` has one agent with documents for each folder of `owners`, and `owner:N` only the N-th of them.
 * @throws AmpError AMP-1502 for an unknown strategy
 */
export function readStrategy(
  name: string,
  owners: readonly string[],
): (modelFor: ModelFor) => Promise<Strategy> {
  const [, kind, count] = /^(\w+)(?::(\d+))?$/.exec(name) ?? [];
  const size = Number(count ?? (kind === 'vote' ? 5 : 1));
  if ((kind === 'one' || kind === 'facts') && count === undefined) {
    return async (modelFor) => callPlainly(modelFor('plain'), kind === 'facts');
  }
  if (kind === 'vote' && size >= 2 && size <= 32) {
    return (modelFor) =>
      startTeam(modelFor, { vote: size }, ({ facts }) =>
        Array.from({ length: size }, (_, at) => ({
          name: `voter-${at + 1}`,
          can: 'Answers questions',
          instructions: facts.join('\n\n') || undefined,
        })),
      );
  }
  if (kind === 'team' && size >= 1 && size <= agentsMax) {
    return (modelFor) => startTeam(modelFor, {}, ({ facts }) => describeTeam(facts, size));
  }
  let chosen: typeof owners = [];
  if (kind === 'owners' && count === undefined) chosen = owners;
  else if (kind === 'owner') chosen = owners.slice(size - 1, size);

  const roles = chosen.map((folder) => ({
    name: basename(folder),
    can: 'Answers questions from its documents',
    knowledge: { folder, share: 'passages' as const },
  }));
  if (roles.length > 0) return (modelFor) => startTeam(modelFor, {}, () => roles);
  throw new AmpError(
    'AMP-1502',
    `There is no strategy "${name}". The strategies are: one, facts, vote:2 to vote:32, team:1 to team:${agentsMax}. If there are folders of documents next to the cases, you can also use owners and owner:N.`,
  );
}

function callPlainly(model: ModelOption, hasFacts: boolean): Strategy {
  return {
    async answer({ ask: question, facts, attach }) {
      const files = await Promise.all(attach.map(quoteFile));
      const prompt = [...(hasFacts ? facts : []), ...files, question].join('\n\n');
      const { text, isCutOff } = await model.call({
        system: '',
        prompt,
        signal: new AbortController().signal,
      });
      return { text, end: isCutOff ? 'cut off' : 'complete' };
    },
    stop: async () => undefined,
  };
}

/** Extracts the text as the agents do, so that the baseline has the same material. */
async function quoteFile(path: string): Promise<string> {
  const name = basename(path);
  const bytes = readFileSync(path);
  const file = { name, mediaType: mediaTypeOfName(name), sha256: hash('sha256', bytes), bytes: bytes.length };
  const { block, unread } = await readAttachment(file, async () => bytes, { models: [], attachmentReader });
  for (const unreadFile of unread) if (!unreadFile.isMinor) note(`${unreadFile.file} ${unreadFile.reason}.`);
  return block === undefined ? describeUnread(file) : `${name}:\n${block.text}`;
}

type Role = Pick<ModelAgentInit, 'can' | 'instructions'> & {
  readonly name: string;
  readonly knowledge?: Knowledge | undefined;
};

function describeTeam(facts: readonly string[], size: number): readonly Role[] {
  const informed = facts.map((instructions, at) => ({
    name: `reader-${at + 1}`,
    can: 'Answers questions from its notes',
    instructions,
  }));
  const others = Array.from({ length: Math.max(0, size - facts.length) }, (_, at) => {
    const subject = subjects[at % subjects.length]!;
    return {
      name: `${subject}-${Math.floor(at / subjects.length)}`,
      can: `Answers questions about ${subject}`,
    };
  });
  return [...informed, ...others];
}

/** Agents stay from one question to the next, unless their role changes. */
export async function startTeam(
  modelFor: ModelFor,
  options: Pick<AskInit, 'vote' | 'offerWindowMs' | 'quietMs' | 'isPrivate'>,
  rolesFor: (evalCase: EvalCase) => readonly Role[],
): Promise<Strategy> {
  const { connect, stop, data } = await startOwnNode();
  const asker = await connect('asker');
  const similarity = createWordSimilarity();
  const running = new Map<string, () => Promise<void>>();

  async function staff(roles: readonly Role[]): Promise<void> {
    const wanted = new Map(roles.map((role) => [JSON.stringify(role), role]));
    for (const [key, member] of running) {
      if (wanted.has(key)) continue;
      await member();
      running.delete(key);
    }
    for (const [key, role] of wanted) {
      if (running.has(key)) continue;
      const agent = await connect(role.name, role.can);
      const folder = join(data, 'agents', role.name);
      mkdirSync(folder, { recursive: true });
      const seat = { agent, store: createMemoryStore(), folder, note: () => undefined, warn: note };
      const shared = role.knowledge && serveFolder(seat, role.knowledge);
      await shared?.ready;
      const models = [modelFor(role.name)];
      const stopModel = serveModel(agent, {
        ...role,
        similarity,
        models,
        documents: shared?.source,
        attachmentReader,
        onNote: seat.note,
      });
      running.set(key, async () => {
        stopModel();
        await shared?.stop();
        agent.close();
      });
    }
  }

  return {
    async answer(evalCase) {
      await staff(rolesFor(evalCase));
      const result = await askCase(asker, evalCase, { ...options, firstOfferMs: 30_000 });
      return { text: readReply(result), end: result.end };
    },
    async stop() {
      await staff([]);
      asker.close();
      await stop();
    },
  };
}
