/**
 * The agent loop: call the LLM, run the tools that it requests, and call it again. Each step is journaled before the
 * next starts, so that the answer resumes after a failure, pause or kill.
 */

import { makeId, truncationNote } from '../../../client/internal.ts';
import { causeOf } from '../../../protocol/calls/index.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { fenceRule, quotesOriginMark } from '../../../protocol/models/fence.ts';
import type { CallPriority } from '../../../protocol/models/model-slots.ts';
import { addSpending, errorTextOf, type Spending } from '../../jobs/job/index.ts';
import { type AnswerForm, readAnswer } from './answers.ts';
import type { CallContext } from './call-context.ts';
import { judgeComplexity } from './calling/choose-model.ts';
import type { ModelCalls, WantedCall } from './calling/model-calls.ts';
import { mayUseTool } from './confine.ts';
import type { Journal, Rows } from './journal.ts';
import type { LongTermMemory } from './memory/long-term-memory.ts';
import type { ModelRequest, ToolTurn } from './model.ts';
import { type Block, clipToTokens, measureBlocks } from './prompt.ts';
import type { CallTool } from './tools/guard-tools.ts';
import { readWrittenCall } from './tools/read-written-call.ts';
import type { AgentTool } from './tools/tool.ts';

export interface Thought {
  /**
   * Identifies the step within its call context. Repeating a step resumes it, or returns the stored answer at no cost.
   */
  readonly step: string;
  readonly blocks: readonly Block[];
  readonly onText?: (piece: string) => void;
  /** The text that `onText` has received is not part of the answer, because another call starts from the beginning. */
  readonly onRestart?: () => void;
  /** The LLM has read only a part of the material, because its server cut the prompt. */
  readonly onShortened?: () => void;
  /** Replaces the agent's role and instructions, for a call that does not need them. */
  readonly system?: string;
  /** Offered in addition to the agent's own tools. */
  readonly tools?: readonly AgentTool[];
  readonly history?: ModelRequest['history'] | undefined;
  /** Gives a tool's result the number by which the text cites it. */
  readonly cite?: (source: Evidence) => number;
  /** Receives what each of the agent's own tools returned. */
  readonly onOwnResult?: (text: string) => void;
  /** Returns what is wrong with a finished text. The model then gets one chance to repair it. */
  readonly check?: (text: string) => Promise<string | undefined>;
  /** Returns the answer once a tool has completed the work, which saves the last LLM call. */
  readonly readOutcome?: () => string | undefined;
}

export interface AgentLoop {
  readonly journal: Rows;
  /** LLM calls that are running or queued. */
  load(): number;
  /** Generates a text, using tools and memory. */
  write(thought: Thought, callContext: CallContext): Promise<string>;
  /** Generates a structured answer with one call. */
  fill<T>(form: AnswerForm<T>, thought: Thought, callContext: CallContext): Promise<T>;
  /** Records a submitted answer in the agent's memory. */
  remember(answer: string, callContext: CallContext): void;
  /**
   * Counters drift: the next prompts restate the agent's role, and omit recent conversations until they are summarized.
   */
  reanchor(): void;
  /** Applies a requester's rating (0 to 1) to the model and the skill that were used. */
  learn(callContext: Pick<CallContext, 'id' | 'asker'>, score: number): void;
}

interface AgentLoopComponents {
  /** The agent's name, used in prompts for tasks and ballots but not for jobs. */
  readonly identity: string;
  /** The agent's capability and instructions. */
  readonly role: string;
  readonly journal: Journal;
  /** The agent learns from ratings, which may come after a restart. */
  readonly isLearning: boolean;
  readonly calls: ModelCalls;
  readonly memory: LongTermMemory | undefined;
  /** Applies the limits of a private job and of a guest. Every step begins with it. */
  readonly confine: (callContext: CallContext) => Promise<CallContext>;
  readonly listTools: (callContext: CallContext) => Promise<readonly AgentTool[]>;
  readonly callTool: CallTool;
  readonly priority: CallPriority;
  readonly stepsMax: number;
  /** The maximum tokens of a tool's result that the model sees, based on the largest context window. */
  readonly readResultTokensMax: () => Promise<number>;
  readonly untilResumed: (callContext: CallContext) => Promise<void>;
  readonly onProblem: (problem: string) => void;
}

/** The journaled state of an unfinished answer. */
interface Progress {
  turns: (ToolTurn & { results: string[] })[];
  spent: Spending;
  /** Identifies the process run that last worked on this answer. */
  run: string;
  isShortened?: boolean;
  answer?: string;
}

interface Opening {
  readonly blocks: readonly Block[];
  readonly skill: string | undefined;
}

/** How often a model that hit its output limit is asked to continue. */
const continuationsMax = 2;
/** The number of answers for which the role reminder is added. It exceeds the number that memory shows as recent. */
const anchoredCount = 8;
const anchor =
  'Your latest answers strayed from your role. Keep strictly to what you can do and to your instructions.';
const lastCall = 'You have no calls of tools left. Answer now with what you have, and say what is missing.';
const cutOff = `\n\n${truncationNote}`;

/** Whether the turn is a text that was cut off, which the model continues. */
const isUnfinished = (turn: ToolTurn | undefined) => turn?.calls.length === 0 && turn.feedback === undefined;

/** Returns the text before the repair if the repair was cut off or has more faults. Faults are counted by lines. */
async function undoWorseRepair(
  text: string,
  turns: readonly ToolTurn[],
  { check }: Thought,
): Promise<string> {
  const at = turns.findIndex(({ feedback }) => feedback !== undefined);
  if (at < 0) return text;
  const countFaults = (feedback: string | undefined) => feedback?.split('\n').length ?? 0;
  if (!text.endsWith(cutOff) && countFaults(await check?.(text)) <= countFaults(turns[at]!.feedback)) {
    return text;
  }
  const begun = turns.slice(0, at).filter(isUnfinished);
  return [...begun, turns[at]!]
    .map((turn) => turn.text)
    .join('')
    .trim();
}

export function createAgentLoop(parts: AgentLoopComponents): AgentLoop {
  const { journal, calls, memory, priority } = parts;
  let load = 0;
  const run = makeId();
  let anchoredLeft = 0;
  const keyOf = ({ asker, id }: Pick<CallContext, 'id' | 'asker'>, step: string) => `${asker} ${id} ${step}`;
  const report = (what: string) => (error: unknown) => parts.onProblem(`${what}: ${errorTextOf(error)}`);

  const memoryFor = ({ guest }: CallContext) => (guest === undefined ? memory : undefined);

  /** The rule about fences is stated only when the prompt can hold one. */
  function callModel(
    thought: Thought,
    wanted: Omit<WantedCall, 'system' | 'priority'>,
    context: CallContext,
  ) {
    const hasFences =
      (wanted.tools ?? []).length > 0 || wanted.blocks.some((block) => typeof block !== 'string');
    const role = context.job === undefined ? `${parts.identity}\n${parts.role}` : parts.role;
    const system = thought.system ?? (hasFences ? `${role}\n${fenceRule}` : role);
    if (context.isSavedByRequester !== true) journal.flush(context);
    if (context.isSavedByRequester || (context.requireSpace && !parts.isLearning)) journal.buffer(context);
    load += 1;
    return calls.call({ ...wanted, system, priority }, context).finally(() => {
      load -= 1;
    });
  }

  async function write(thought: Thought, context: CallContext): Promise<string> {
    const given = await parts.confine(context);
    await memoryFor(given)?.identify(given);
    const key = keyOf(given, thought.step);
    const progress = journal.load<Progress>(key) ?? { turns: [], spent: {}, run };
    if (progress.run !== run && progress.answer === undefined) {
      given.resume?.(progress.spent);
      journal.save(key, Object.assign(progress, { run }));
      given.onDoing?.(`resumes after step ${progress.turns.length}`);
    }
    const spend = (used: Spending): void => {
      progress.spent = addSpending(progress.spent, used);
      given.spend?.(used);
    };
    const answer = progress.answer ?? (await goOn(thought, { ...given, spend }, progress));
    if (progress.isShortened === true) {
      given.onDoing?.('has read only a part of its material, because the server of its LLM cut the prompt');
      thought.onShortened?.();
    }
    return answer;
  }

  async function goOn(thought: Thought, callContext: CallContext, progress: Progress): Promise<string> {
    const key = keyOf(callContext, thought.step);
    const opening = journal.load<Opening>(`${key} opening`) ?? (await open(thought, callContext));
    const complexity = judgeComplexity(callContext.request, measureBlocks(thought.blocks).whole);
    const isUsable = (tool: AgentTool) => mayUseTool(callContext, tool);
    // A job's document tools number their sources, and so replace the agent's general ones.
    const isReplaced = (tool: AgentTool) =>
      tool.isConfined && thought.tools?.some(({ name }) => name === tool.name);
    const agentTools = (await parts.listTools(callContext)).filter(
      (tool) => isUsable(tool) && !isReplaced(tool),
    );
    let tools = [
      ...agentTools,
      ...(thought.tools ?? [])
        .filter(isUsable)
        .filter(({ name }) => !agentTools.some((tool) => tool.name === name)),
    ];
    if (memory !== undefined) await callContext.onImpure?.();
    const { turns } = progress;
    for (;;) {
      await runTools(progress, tools, { callContext, key, thought });
      const outcome = thought.readOutcome?.();
      if (outcome !== undefined) return outcome;
      await parts.untilResumed(callContext);
      const isLast = turns.length + 1 >= parts.stepsMax;
      const { blocks } = opening;
      const closing = isLast && tools.length > 0 ? lastCall : undefined;
      const onStart = isUnfinished(turns.at(-1)) ? undefined : thought.onRestart;
      const call = () =>
        callModel(
          thought,
          {
            blocks,
            closing,
            tools,
            turns,
            complexity,
            onText: thought.onText,
            onStart,
            history: thought.history,
          },
          callContext,
        );
      const reply = await call().catch((error: unknown) => {
        // A server whose model supports no tools refuses the request. The additional tools are optional.
        const isRefused =
          isErrorNamed(error, 'model-failed') &&
          error.facts.isFinal === true &&
          causeOf(error)?.fault !== 'account';
        if (
          !isRefused ||
          agentTools.length > 0 ||
          thought.check !== undefined ||
          tools.length === 0 ||
          turns.length > 0
        ) {
          throw error;
        }
        tools = [];
        return call();
      });
      progress.isShortened ||= reply.isShortened === true;
      const written = reply.calls?.length ? undefined : readWrittenCall(reply.text, tools);
      const { text, calls: wanted = [], record } = written ? { ...reply, text: '', calls: [written] } : reply;
      const isText = wanted.length === 0 || tools.length === 0;
      const begun = turns
        .slice(turns.findLastIndex(({ feedback }) => feedback) + 1)
        .filter(isUnfinished)
        .map((turn) => turn.text);
      const mayRepair =
        isText && !reply.isCutOff && !isLast && turns.every(({ feedback }) => feedback === undefined);
      const feedback = mayRepair ? await thought.check?.([...begun, text].join('').trim()) : undefined;
      const mayGoOn = reply.canGoOn && !isLast && begun.length < continuationsMax;
      const willContinue = reply.isCutOff === true && mayGoOn;
      if (feedback !== undefined) {
        callContext.onDoing?.('is correcting its answer after the check of its sources');
      } else if (isText && !willContinue) {
        const latest = `${[...begun, text].join('').trim()}${reply.isCutOff === true ? cutOff : ''}`;
        const answer = (await undoWorseRepair(latest, turns, thought)).toWellFormed();
        if (answer.endsWith(cutOff)) {
          callContext.onDoing?.('delivers a text that was cut off at a length limit');
        }
        journal.save(key, { ...progress, turns: [], answer });
        journal.save(keyOf(callContext, 'credit'), { record, skill: opening.skill });
        if (turns.length > 0) journal.save(`${key} opening`, undefined);
        return answer;
      }
      if (isLast) {
        const what = `The model still calls tools after ${parts.stepsMax} steps (\`budget.steps\`).`;
        throw new AmpError('AMP-2102', what, { isFinal: true });
      }
      turns.push({ text, calls: isText ? [] : wanted, results: [], ...(feedback && { feedback }) });
      journal.save(key, progress);
      if (turns.length === 1) journal.save(`${key} opening`, opening);
    }
  }

  async function open({ blocks }: Thought, callContext: CallContext): Promise<Opening> {
    const isAnchored = anchoredLeft-- > 0;
    const known = await memoryFor(callContext)?.describe(callContext, isAnchored);
    return {
      blocks: [...(known?.blocks ?? []), ...(isAnchored ? [anchor] : []), ...blocks],
      skill: known?.skill,
    };
  }

  /** Names the first tool whose result the LLM has read. A tool of the memory counts only if it returned marked text. */
  function findToolOrigin({ turns }: Progress): string | undefined {
    const isOfMemory = (name: string) => memory?.tools.some((tool) => tool.name === name);
    const [call] = turns
      .slice(0, -1)
      .flatMap(({ calls, results }) =>
        calls.filter(({ name }, at) => !isOfMemory(name) || quotesOriginMark(results[at] ?? '')),
      );
    return call && `the tool ${call.name}`;
  }

  /** The calls of the last turn that have no result yet, in their order. */
  async function runTools(
    progress: Progress,
    tools: readonly AgentTool[],
    { callContext, key, thought }: { callContext: CallContext; key: string; thought: Thought },
  ): Promise<void> {
    const { calls: wanted = [], results = [] } = progress.turns.at(-1) ?? {};
    for (const call of wanted.slice(results.length)) {
      await parts.untilResumed(callContext);
      await callContext.onImpure?.();
      const origin = callContext.origin ?? findToolOrigin(progress);
      const use = {
        callContext: { ...callContext, origin },
        key: `${key} ${progress.turns.length}.${results.length}`,
      };
      const { text, isError } = await parts.callTool(tools, call, use);
      const tool = tools.find(({ name }) => name === call.name);
      const shown = clipToTokens(text, await parts.readResultTokensMax());
      const source = isError ? undefined : tool?.describeSource?.(Object(call.input));
      const number = source && thought.cite?.({ ...source, text: shown });
      if (!isError && !thought.tools?.includes(tool!)) thought.onOwnResult?.(text);
      const errorPrefix = isError === true ? 'Error: ' : '';
      const citationHint = number ? `\n(Cite this result as [${number}].)` : '';
      results.push(`${errorPrefix}${shown}${citationHint}`);
      journal.save(key, progress);
      await callContext.onStep?.(
        `${call.name} ${clipToTokens(JSON.stringify(call.input ?? {}), 200)}\n${results.at(-1)}`,
      );
    }
  }

  return {
    journal,
    write,
    load: () => load,
    async fill(form, thought, context) {
      const callContext = await parts.confine(context);
      const { step, blocks } = thought;
      let text = journal.load<string>(keyOf(callContext, step));
      if (text === undefined) {
        await parts.untilResumed(callContext);
        const complexity = judgeComplexity(callContext.request, measureBlocks(blocks).whole);
        await memoryFor(callContext)?.identify(callContext);
        const known = (await memoryFor(callContext)?.describeCore(callContext)) ?? [];
        const asked = [...known, ...blocks, `Answer with JSON only, like this:\n${form.example}`];
        ({ text } = await callModel(thought, { blocks: asked, form, complexity }, callContext));
        journal.save(keyOf(callContext, step), text);
      }
      return readAnswer(form, text)!;
    },
    remember: (answer, callContext) =>
      // Later requesters are not in a private folder's audience.
      void (
        callContext.isPrivate === true || callContext.delegation?.folders || !memory?.has(callContext)
          ? undefined
          : memory
      )
        ?.record(callContext, answer)
        .catch(report('could not summarise its conversations, and will try again later')),
    reanchor() {
      anchoredLeft = anchoredCount;
    },
    learn(callContext, score) {
      const used = journal.load<{ record: string; skill?: string }>(keyOf(callContext, 'credit'));
      if (used === undefined) return;
      journal.save(keyOf(callContext, 'credit'), undefined);
      calls.judge(used.record, score);
      if (used.skill !== undefined && memory?.has(callContext)) {
        memory
          .judgeSkill(used.skill, callContext.asker, score)
          .catch(report('could not record the rating of a skill'));
      }
    },
  };
}
