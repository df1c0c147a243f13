/**
 * An agent's long-term memory: core blocks, recent and past conversations, an archive with semantic search, and skills.
 */

import * as z from 'zod';
import type { Agent, AgentStore } from '../../../../client/connection/index.ts';
import type { TextSimilarity } from '../../../../protocol/attention/index.ts';
import { BoundedMap } from '../../../../protocol/collections/bounded.ts';
import { hasOriginMark, markOrigin } from '../../../../protocol/models/fence.ts';
import type { CallContext } from '../call-context.ts';
import { digestJson, type Rows } from '../journal.ts';
import type { Block } from '../prompt.ts';
import { type AgentTool, defineTool } from '../tools/tool.ts';
import { openConversations, type Summarise } from './conversations.ts';
import { openCoreMemory, type SharedBlock } from './core-memory.ts';
import { findScope, ownersScope } from './find-scope.ts';
import { type AgentMemoryStore, noMemory, openMemoryScopes } from './memory-store.ts';
import { recall } from './recall.ts';
import { openSkills } from './skills.ts';

export interface LongTermMemoryInit {
  /** Whether all requesters share one memory, or each person or token has its own. @default 'person' */
  readonly per?: 'agent' | 'person';
  /** `shared`: its skills are offered to the mesh, and those of others used. @default 'own' */
  readonly skills?: 'own' | 'shared';
  readonly shared?: readonly SharedBlock[];
}

interface LongTermMemoryComponents {
  readonly agent: Agent;
  readonly store: AgentStore;
  readonly usage: Rows;
  readonly similarity: TextSimilarity;
  readonly summarise: Summarise;
  readonly onProblem: (problem: string) => void;
}

/** The maximum number of notes. Every note is compared with every request. */
const notesMax = 10_000;
/** The requesters whose scopes are remembered, for their answers and ratings. */
const requestersMax = 10_000;

export function openLongTermMemory(parts: LongTermMemoryComponents, init: LongTermMemoryInit) {
  const shelves = openMemoryScopes(parts.store);
  /** By requester, the least recent first. */
  const scopes = new BoundedMap<string, string>(requestersMax);
  const core = openCoreMemory(parts.agent, storeOf, init.shared ?? []);
  const conversations = openConversations(storeOf, parts.summarise);
  const skills = openSkills({ ...parts, storeOf, isShared: init.skills === 'shared' });

  function storeOf({ asker }: Pick<CallContext, 'asker'>): AgentMemoryStore {
    const scope = init.per === 'agent' ? ownersScope : scopes.get(asker);
    return scope === undefined ? noMemory : shelves.open(scope);
  }

  async function identify(callContext: CallContext): Promise<void> {
    if (init.per === 'agent') return;
    const { asker } = callContext;
    // Up to release 0.12.0, `per: asker` stored a memory under the requester's DID.
    const hasOwn = shelves.has(asker);
    const scope = hasOwn ? asker : ((await findScope(parts.agent, callContext)) ?? scopes.get(asker));
    if (scope === undefined) return;

    scopes.delete(asker);
    scopes.set(asker, scope);
  }

  function searchArchive(question: string, callContext: CallContext, count: number, isAsked = false): string {
    const notes = [...storeOf(callContext).all('note').values()].filter(
      ({ text }) => isAsked || !hasOriginMark(text),
    );
    const found = recall(question, notes, parts.similarity).slice(0, count);
    return found
      .map(({ atMs, text }) => `${new Date(atMs).toISOString().slice(0, 10)}: ${text}`)
      .join('\n\n');
  }

  function addNote(text: string, callContext: CallContext): string {
    if (storeOf(callContext).all('note').size >= notesMax) {
      throw new Error(`The archive is full: ${notesMax} notes.`);
    }
    storeOf(callContext).put('note', digestJson(text), { atMs: Date.now(), text });
    return 'Saved.';
  }

  /**
   * A document may dictate a write. So after one was read, new text becomes a marked note that only `archive_search`
   * returns, and nothing that later prompts contain can be changed.
   */
  function guardWrite(tool: AgentTool): AgentTool {
    if (!tool.isWrite) return tool;
    const run: AgentTool['run'] = (input, use) => {
      const { origin } = use.callContext;
      if (origin === undefined) return tool.run(input, use);
      if (typeof input.text !== 'string') throw new Error(`After reading ${origin}, you may only add notes.`);
      addNote(markOrigin(z.string().max(2_000).parse(input.text), origin), use.callContext);
      return { text: `Saved in the archive only, and marked as untrusted, because you have read ${origin}.` };
    };
    return { ...tool, run };
  }

  const archiveTools = [
    defineTool(
      { name: 'archive_insert', description: 'Keep a note that may matter some day.', isWrite: true },
      { text: z.string().min(1).max(1_000) },
      ({ text }, { callContext }) => addNote(text, callContext),
    ),
    defineTool(
      { name: 'archive_search', description: 'Search your notes by semantic similarity.', isWrite: false },
      { query: z.string().min(1) },
      ({ query }, { callContext }) => searchArchive(query, callContext, 8, true) || 'Nothing was found.',
    ),
  ];

  return {
    tools: [...core.tools, ...conversations.tools, ...archiveTools, ...skills.tools].map(guardWrite),
    /** Returns the memory blocks to put before a prompt, and the id of the skill among them. */
    async describe(
      callContext: CallContext,
      isSummaryOnly = false,
    ): Promise<{ readonly blocks: readonly Block[]; readonly skill: string | undefined }> {
      const skill = await skills.choose(callContext);
      const blocks = [
        ...(await core.describe(callContext)),
        ...conversations.describe(callContext, isSummaryOnly),
        { label: 'your notes that may fit', text: searchArchive(callContext.request, callContext, 3) },
        ...(skill === undefined ? [] : [skill.block]),
      ];
      return {
        blocks: blocks.filter((block) => typeof block === 'string' || block.text !== ''),
        skill: skill?.id,
      };
    },
    /** Call `identify` before a request uses the memory. */
    identify,
    has: (callContext: Pick<CallContext, 'asker'>) => storeOf(callContext) !== noMemory,
    describeCore: core.describe,
    record: conversations.record,
    judgeSkill: skills.judge,
  };
}

export type LongTermMemory = ReturnType<typeof openLongTermMemory>;
