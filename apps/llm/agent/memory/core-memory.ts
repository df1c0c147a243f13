/**
 * Core memory: short texts that appear in every prompt and that the agent edits itself. They are private or shared in a
 * space.
 */
import * as z from 'zod';
import type { Agent } from '../../../../client/connection/index.ts';
import { openMemory } from '../../../../client/graph/index.ts';
import { errorTextOf } from '../../../jobs/job/index.ts';
import type { CallContext } from '../call-context.ts';
import type { Block } from '../prompt.ts';
import { type AgentTool, defineTool } from '../tools/tool.ts';
import type { AgentMemoryStore } from './memory-store.ts';

/** A memory block that is stored as a register in a space, subject to that space's permissions. */
export interface SharedBlock {
  readonly name: string;
  /** The id of a space, `commons`, or `job` for the space of the job at hand. */
  readonly space: string;
  readonly may: 'read' | 'write';
}

/** The maximum characters of a block: about a tenth of a small model's prompt. */
const lengthMax = 2_000;

export function openCoreMemory(
  agent: Agent,
  storeOf: (callContext: CallContext) => AgentMemoryStore,
  shared: readonly SharedBlock[],
) {
  const names = ['core', ...shared.map(({ name }) => name)];
  const ownText = (callContext: CallContext) => storeOf(callContext).all('core').get('own')?.text ?? '';

  function registerOf({ name, space }: SharedBlock, callContext: CallContext) {
    const id = space === 'job' ? callContext.space : space;
    if (id === undefined) throw new Error('This block exists only in a job.');
    return openMemory(agent, id).register<unknown>(name);
  }

  async function readShared(block: SharedBlock, callContext: CallContext): Promise<string> {
    const value = (await registerOf(block, callContext).get()) ?? '';
    return typeof value === 'string' ? value : JSON.stringify(value);
  }

  async function edit(
    name: string,
    callContext: CallContext,
    change: (text: string) => string,
  ): Promise<string> {
    const block = shared.find((sharedBlock) => sharedBlock.name === name);
    if (block?.may === 'read') throw new Error(`You may only read ${name}.`);
    const text = change(
      block === undefined ? ownText(callContext) : await readShared(block, callContext),
    ).trim();
    if (text.length > lengthMax) {
      throw new Error(
        `That makes ${text.length} characters of at most ${lengthMax}. Shorten it, or use archive_insert.`,
      );
    }
    if (block === undefined) storeOf(callContext).put('core', 'own', { atMs: Date.now(), text });
    else await registerOf(block, callContext).set(text);
    return `Saved; ${text.length} of ${lengthMax} characters are used.`;
  }

  const block = z.enum(names).default('core');
  const tools: readonly AgentTool[] = [
    defineTool(
      {
        name: 'memory_insert',
        description: 'Add a line to your core memory, which you always see: lasting facts and wishes.',
        isWrite: true,
      },
      { text: z.string().min(1), block },
      (said, { callContext }) =>
        edit(said.block, callContext, (text) =>
          text.split('\n').includes(said.text) ? text : `${text}\n${said.text}`,
        ),
    ),
    defineTool(
      {
        name: 'memory_replace',
        description: 'Replace exact words in your core memory; an empty `new` deletes them.',
        isWrite: true,
      },
      { old: z.string().min(1), new: z.string(), block },
      (said, { callContext }) =>
        edit(said.block, callContext, (text) => {
          const around = text.split(said.old);
          if (around.length !== 2) {
            throw new Error(
              `These words stand there ${around.length - 1} times, not once. It says:\n${text}`,
            );
          }
          return around.join(said.new);
        }),
    ),
  ];

  return {
    tools,
    async describe(callContext: CallContext): Promise<readonly Block[]> {
      const others = shared.map(async (sharedBlock) => ({
        label: `shared memory block ${sharedBlock.name}`,
        text: await readShared(sharedBlock, callContext).catch(
          (error: unknown) => `It cannot be read: ${errorTextOf(error)}`,
        ),
      }));
      return [
        { label: 'your core memory', text: ownText(callContext) },
        ...(await Promise.all(others)),
      ].filter((block) => block.text !== '');
    },
  };
}
