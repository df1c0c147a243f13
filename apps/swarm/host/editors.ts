/** The three kinds of worker that change files: any program, a coding agent through ACP, and an LLM. */
import { lexer, type Tokens } from 'marked';
import * as z from 'zod';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { fenceRule, fenceText } from '../../../protocol/models/fence.ts';
import {
  createWorkspaceTools,
  runShell,
  type Sandbox,
  type Workspace,
  writeWorkspaceFile,
} from '../../build/sandbox/index.ts';
import { describeWorkspace, listFiles } from '../../build/team/builder.ts';
import type { Builder } from '../../build/team/index.ts';
import { addSpending, type Spending } from '../../jobs/job/index.ts';
import { type Block, defineTool } from '../../llm/agent/index.ts';
import type { Attempt, Proposal } from '../client/index.ts';
import { openDirections } from './claim-direction.ts';
import { describeTask, describeTrails, type EditTask } from './describe-task.ts';
import { lastLineOf } from './read-score.ts';
import { mayChange } from './repository-terms.ts';
import { readOutput } from './score-commits.ts';

type Summary = Pick<Proposal, 'idea' | 'lesson'>;
export interface Editor {
  (task: EditTask): Promise<Summary>;
  /** The editor runs outside the sandbox. */
  readonly isUnconfined?: boolean;
  /** The editor can follow an assignment, such as to repair a failed attempt. */
  readonly takesStrategies?: boolean;
}

const summarySchema = z.object({
  idea: z.string(),
  lesson: z.string().optional(),
  direction: z.string().optional(),
});

function readSummary(line: string): z.infer<typeof summarySchema> {
  try {
    return summarySchema.parse(JSON.parse(line));
  } catch {
    // Plain text is the idea.
    return { idea: line };
  }
}

const briefOf = ({ id, parents, idea, lesson, direction, score, status, failure, output }: Attempt) => ({
  id,
  parents,
  idea,
  lesson,
  direction,
  score,
  status,
  failure,
  output,
});

/** The program gets the attempts as JSON on stdin. The last line of its stdout is its idea. */
export function editWithProgram(command: string, sandbox: Sandbox | undefined): Editor {
  return async ({ swarm, parent, best, related, trails, copy, shell, gpus, announce }) => {
    const { title, goal } = swarm.view.terms;
    const input = JSON.stringify({
      title,
      goal,
      parent: briefOf(parent),
      best: best.map(briefOf),
      related: related.map(briefOf),
      traces: Object.fromEntries(trails),
    });
    const { direction, ...summary } = readSummary(
      lastLineOf(await readOutput(command, { ...shell, sandbox, gpus, cwd: copy.path, input: `${input}\n` })),
    );
    if (direction) await announce(direction);
    return summary;
  };
}

/** The coding agent runs outside the sandbox, under its own permission rules. */
export function editWithAcp(command: string, onNotice: (line: string) => void): Editor {
  const edit: Editor = async (task) => {
    const { swarm, copy, signal, spend } = task;
    const text = [
      fenceRule,
      ...describeTask(task).map((piece) =>
        typeof piece === 'string' ? piece : fenceText({ text: piece.text, origin: piece.label }),
      ),
      'End your reply with one line of JSON: {"direction": "a few words", "idea": "what you changed", "lesson": "what the next worker should know"}',
    ].join('\n\n');
    const { runAcpSession } = await import('../../build/acp-session.ts');
    spend({ calls: 1 });
    const said = await runAcpSession({
      command,
      signal,
      onNotice,
      cwd: copy.path,
      agent: swarm.agent,
      onUsage: (usage) => spend(usage),
      prompt: [{ type: 'text', text }],
      about: { task: swarm.view.terms.title, from: swarm.view.start.author },
    });
    const { direction, ...summary } = readSummary(said.match(/^\{.*\}$/gm)?.at(-1) ?? said);
    if (direction) await task.announce(direction);
    return summary;
  };
  return Object.assign(edit, { isUnconfined: true, takesStrategies: true });
}

export function editWithLlm(builder: Builder): Editor {
  const edit: Editor = async (task) => {
    const { swarm, copy, shell, gpus, signal, protect, terms } = task;
    const directions = openDirections(task);
    const cwd = copy.path;
    const { title, budget = {} } = swarm.view.terms;
    let summary: Summary | undefined;
    let editorSpending: Spending = {};
    let hasUnseenError = false;
    const workspace: Workspace = {
      cwd,
      async run(command) {
        const result = await runShell(command, { ...shell, gpus, cwd });
        hasUnseenError ||= result.failure !== undefined;
        return result;
      },
      onWrite(path) {
        if (!mayChange(path, protect, terms.edit)) throw new Error(`${path} is protected.`);
      },
    };
    const head = (name: string, description: string) => ({ name, description, isWrite: false });
    const tools = [
      defineTool(
        head(
          'announce',
          'Tell the other workers in a few words what you will try. Returns their directions.',
        ),
        { direction: z.string().min(1) },
        async ({ direction }) => {
          const taken = await directions.claim(direction);
          if (taken === undefined) return describeTrails(await task.announce(direction));
          hasUnseenError = true;
          throw new Error(
            `Refused, because another worker is trying ${JSON.stringify(taken)}. Announce another idea. If yours differs, name the difference.`,
          );
        },
      ),
      ...createWorkspaceTools(async (act) => {
        try {
          return await act(workspace);
        } catch (error) {
          hasUnseenError = true;
          throw error;
        }
      }),
      defineTool(
        head('finish', 'Hand in your change. idea: one sentence. lesson: what the next worker should know.'),
        { idea: z.string(), lesson: z.string().optional() },
        (input) => {
          if (hasUnseenError) throw new Error('Not handed in, because a call in this reply failed.');
          summary = input;
          return 'Handed in.';
        },
      ),
    ];
    const files = await listFiles(copy);
    const editable = files.filter((path) => mayChange(path, protect, terms.edit));
    const namedIn = (text: string, among = editable) => among.filter((path) => text.includes(path));
    const usesTools = await builder.canCallTools();

    /** An LLM without tools rewrites one file. Returns what is wrong with its reply. */
    async function takeFile(reply: string): Promise<string | undefined> {
      const parts = lexer(reply);
      const [code, ...more] = parts.filter(({ type }) => type === 'code') as Tokens.Code[];
      const prose = parts
        .filter(({ type }) => type !== 'code')
        .map(({ raw }) => raw)
        .join(' ');
      const [path] = [namedIn(prose), namedIn(title), editable].find(({ length }) => length === 1) ?? [];
      if (code === undefined || more.length > 0 || path === undefined) {
        return 'Name one file, and write all of it in one code block.';
      }
      writeWorkspaceFile(workspace, path, `${code.text}\n`);
      summary = { idea: prose };
      return undefined;
    }

    const changed = namedIn(task.best.map(({ diff }) => diff).join('\n'));
    const blocks: Block[] = [
      ...describeTask(task),
      ...(await builder.describeFiles(copy, [
        ...(terms.edit ?? []),
        ...namedIn(`${title} ${terms.scorer}`, files),
        ...changed,
      ])),
      usesTools
        ? `In your first reply, only call announce and read files. Choose again if another worker has the same direction. Then edit, and call finish last. Make all the tool calls that you can in one reply. ${await describeWorkspace(builder, terms.setup, { cwd, signal })}`
        : 'Reply with one sentence that names one file and your idea, and then the whole new file in one code block.',
    ];
    const account = {
      terms: { budget },
      get spent() {
        return addSpending(swarm.view.spent, editorSpending);
      },
      spend(used: Spending) {
        editorSpending = addSpending(editorSpending, used);
        task.spend(used);
      },
    };
    function readOutcome() {
      hasUnseenError = false;
      return summary && '';
    }
    try {
      const said = await builder.converse(
        { blocks, readOutcome, ...(usesTools ? { tools } : { tools: [], check: takeFile }) },
        { request: title, signal, account },
      );
      return summary ?? { idea: said };
    } catch (error) {
      if (!(error instanceof AmpError)) throw error;
      // The remainder of the budget does not pay for another call.
      if (error.facts.isAskers === true) {
        await swarm.write({ kind: 'end', reason: 'budget' });
      } else if (
        !isErrorNamed(error, 'prompt-too-long') &&
        (!isErrorNamed(error, 'agent-budget-used-up') || 'isAskers' in error.facts)
      ) {
        throw error;
      }
      return { idea: 'An unfinished change', lesson: error.what };
    } finally {
      directions.release();
    }
  };
  return Object.assign(edit, { takesStrategies: true });
}
