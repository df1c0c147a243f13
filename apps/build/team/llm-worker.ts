/** An LLM as the worker of a board: it edits a task's working copy with tools, until the task's checks pass. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { lexer, type Tokens } from 'marked';
import * as z from 'zod';
import { reasonOf } from '../../../client/internal.ts';
import { AmpError, isCodeNamed } from '../../../protocol/errors.ts';
import { type AgentTool, type Block, defineTool } from '../../llm/agent/index.ts';
import type { CodingTask } from '../board/board-worker.ts';
import { runCheck } from '../board/run-check.ts';
import { runSetup } from '../board/run-setup.ts';
import { createWorkspaceTools, runShell, type Workspace, writeWorkspaceFile } from '../sandbox/index.ts';
import { type Account, type Builder, describeWorkspace, listFiles } from './builder.ts';
import { isProtected } from './guard-tests.ts';

/** The settings that a build adds to a task. */
export interface TaskBrief {
  readonly checks?: readonly string[];
  /** Those of the checks that test this task. */
  readonly ownChecks?: readonly string[];
  readonly setup?: string | undefined;
  /** Further files for the first prompt. */
  readonly read?: readonly string[];
  readonly protect?: readonly string[];
  readonly account?: Account;
  onCaveat?(text: string): Promise<unknown>;
  /** Offers the tool `dispute` in place of `ask`, for the parts of the design with these names. */
  readonly design?: {
    readonly names: readonly string[];
    dispute(name: string, reason: string): Promise<void>;
    support(): Promise<void>;
  };
}

/** A conversation that outgrows the context window starts again from the files as they are. */
const conversationsMax = 3;
const instructions = `Do the task below in your folder. Others may do other tasks at the same time, so keep to the task's files and to the agreed interfaces.
Make all the tool calls that you can in one reply: write whole files, and end the same reply with finish.
Write real code and real tests. Never delete, skip or weaken a test to pass it. Your changes are committed for you.`;
const withoutTools =
  'Do the task below. Reply only with code: the whole content of each file, in a code block of its own.';

export async function workWithLlm(
  builder: Builder,
  coding: CodingTask,
  brief: TaskBrief = {},
): Promise<string | { readonly question: string }> {
  const { task, copy, cwd, signal } = coding;
  const { checks = [], protect = [], setup, design, account } = brief;
  const shell = { cwd, signal, sandbox: builder.sandbox, timeoutMs: builder.timeoutMs };
  const edited = new Set<string>();
  let outcome: string | { readonly question: string } | undefined;
  let failure = task.rejection;
  /** An edit of the current reply has failed, which the LLM does not know yet. */
  let hasUnseenError = false;

  /** Returns the files that `act` has created, beside its result. */
  async function watchFiles<Result>(act: () => Promise<Result>): Promise<[Result, string[]]> {
    const before = new Set(await listFiles(copy));
    const result = await act();
    // Git reads the settings of a nested repository, and those can name commands that would run outside the sandbox.
    if (shell.sandbox !== undefined) {
      const cleaned = await runShell('find . -mindepth 2 -name .git -prune -exec rm -rf {} +', shell);
      if (cleaned.failure !== undefined) throw new Error(`The folder cannot be read: ${cleaned.log}`);
    }
    return [result, (await listFiles(copy)).filter((name) => !before.has(name))];
  }

  async function runChecks(): Promise<string | undefined> {
    if (checks.length === 0) return undefined;
    const [failed, created] = await watchFiles(async () => {
      let found = setup === undefined ? undefined : await runSetup(copy, setup, shell, await listFiles(copy));
      for (const check of checks) found ??= await runCheck(check, shell);
      return found;
    });
    for (const name of created) await rm(join(cwd, name), { recursive: true, force: true });
    failure = failed && `${failed.reason}:\n${failed.log}`;
    if (failure === undefined && edited.size > 0) await design?.support();
    return failure;
  }

  const workspace: Workspace = {
    cwd,
    onWrite(path) {
      if (isProtected(path, protect)) {
        throw new Error(
          `${path} is one of the user's checks, and cannot be changed. Put new tests in a new file.`,
        );
      }
      edited.add(path);
      coding.onEdit([path]);
    },
    async run(command) {
      const [result, created] = await watchFiles(() => runShell(command, shell));
      if (created.length === 0) return result;
      const warning = `[It created files that will be committed unless you remove or ignore them: ${created.slice(0, 10).join(', ')}]`;
      return { ...result, log: `${result.log}\n${warning}` };
    },
  };
  const head = (name: string, description: string) => ({ name, description, isWrite: false });
  const finish = defineTool(
    head(
      'finish',
      'Run the checks. If they pass, the task is handed in. If not, you get their output. caveat: what the user must know, such as what you could not test.',
    ),
    { caveat: z.string().optional() },
    async ({ caveat }) => {
      if (hasUnseenError) throw new Error('Not handed in, because an edit in this reply failed.');
      if ((await runChecks()) !== undefined) throw new Error(failure);
      if (caveat) await brief.onCaveat?.(caveat);
      outcome ??= 'The worker found nothing to change.';
      return 'Handed in.';
    },
  );
  const giveBack = (question: string) => {
    outcome = { question };
    return 'The task is given back.';
  };
  const object =
    design === undefined
      ? defineTool(head('ask', 'Give the task back with a question.'), { question: z.string() }, (input) =>
          giveBack(input.question),
        )
      : defineTool(
          head(
            'dispute',
            'Give the task back to the lead, because it or a part of the design cannot work. part: the name of that part.',
          ),
          { reason: z.string(), part: z.string().optional() },
          async ({ reason, part = '' }) => {
            if (design.names.includes(part)) await design.dispute(part, reason);
            return giveBack(`The worker disputes ${part || 'the task'}: ${reason}`);
          },
        );
  const watchErrors = (tool: AgentTool): AgentTool => ({
    ...tool,
    async run(input, use) {
      try {
        return await tool.run(input, use);
      } catch (error) {
        hasUnseenError ||= tool.isWrite;
        throw error;
      }
    },
  });
  const tools = [...createWorkspaceTools((act) => act(workspace)).map(watchErrors), finish, object];

  const usesTools = await builder.canCallTools();

  /** Takes a reply with one code block for each of the task's files as their content. Returns what is still wrong. */
  async function checkReply(text: string): Promise<string | undefined> {
    const blocks = lexer(text).filter(({ type }) => type === 'code') as Tokens.Code[];
    const isFiles = blocks.length > 0 && blocks.length === task.paths.length;
    if (!usesTools && !isFiles) {
      return `Write one code block for each of these files, and no other: ${task.paths.join(', ')}`;
    }
    try {
      if (!usesTools) {
        for (const [at, block] of blocks.entries()) {
          writeWorkspaceFile(workspace, task.paths[at]!, `${block.text}\n`);
        }
      }
    } catch (error) {
      return reasonOf(error);
    }
    const advice = usesTools ? 'Only write_file and edit_file change files.' : 'Write the corrected code.';
    return (await runChecks()) && `The task is not done. ${advice}\n${failure!.slice(-2_000)}`;
  }

  const start = await copy.snapshot();
  for (let count = 1; ; count += 1) {
    // The checks of earlier tasks name files that an LLM without tools has no room for.
    const named = (usesTools ? checks : (brief.ownChecks ?? [])).flatMap((check) => check.split(/[\s"']+/));
    const blocks: Block[] = [
      usesTools
        ? `${instructions}\n${await describeWorkspace(builder, setup, { cwd, signal })}`
        : withoutTools,
      { label: `task ${task.id}`, text: task.text },
      ...task.notes.map(({ text }) => ({ label: 'a note on the task', text })),
      ...(checks.length === 0 || !usesTools
        ? []
        : [{ label: 'the checks that finish runs', text: checks.join('\n') }]),
      ...(await builder.describeFiles(
        copy,
        [...edited, ...(coding.conflicts ?? []), ...task.paths, ...(brief.read ?? []), ...named],
        !usesTools,
      )),
      ...(count > 1 || coding.conflicts !== undefined
        ? ['The files have the changes of an earlier attempt. Finish or correct them.']
        : []),
      ...(coding.conflicts?.length
        ? [{ label: 'files with merge conflicts to resolve', text: coding.conflicts.join('\n') }]
        : []),
      ...(failure === undefined ? [] : [{ label: 'why the earlier attempt failed', text: failure }]),
      ...(usesTools ? [] : [`Write, in this order: ${task.paths.join(', ')}`]),
    ];
    try {
      const said = await builder.converse(
        {
          blocks,
          tools: usesTools ? tools : [],
          readOutcome() {
            hasUnseenError = false;
            return outcome && '';
          },
          check: checkReply,
        },
        { request: task.title, signal, account },
      );
      return outcome ?? said;
    } catch (error) {
      signal.throwIfAborted();
      const { code, facts } =
        error instanceof AmpError ? error : { code: '', facts: {} as AmpError['facts'] };
      const hasChanged = (await copy.snapshot()).tree !== start.tree;
      if (isCodeNamed(code, 'prompt-too-long') && count < conversationsMax) continue;
      // The merge queue sends unfinished work back with its log, so that the next attempt continues it.
      if (hasChanged && checks.length > 0) return '';
      // Another worker may have a working LLM, or a budget of its own.
      if (!hasChanged && (isCodeNamed(code, 'model-failed') || facts.isAskers === false)) throw error;
      return { question: `The worker stopped before the end: ${reasonOf(error)}` };
    }
  }
}
