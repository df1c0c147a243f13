/** The simulator's side of a team run: it records LLM and tool calls, scores the answers and counts messages. */
import { hash } from 'node:crypto';
import { basename } from 'node:path';
import { listModels } from '../../agents/yaml/read-agent-file.ts';
import { type EvalCase, isRight } from '../../analysis/cases.ts';
import type { RecordedAnswer } from '../../analysis/recording.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { createSimilarity } from '../../discovery/embed/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isEnvelopeType } from '../../protocol/messages.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { RandomStream } from '../clock/random.ts';
import { CallFailure, deriveSampleSeed, type SimThought, type Thinker, toolsModel } from '../llm/index.ts';
import type { Witness } from '../peers/sim-agent.ts';
import type { EventLoop } from '../programs/event-loop.ts';
import { delay } from '../programs/virtual-time.ts';
import type { CaseResult, RunResult } from '../scenario/model.ts';
import type { TeamBridge, TeamPlan } from './team-bridge.ts';
import { describeAgentFiles, listCases, listMembers, type Member, type TeamScenario } from './team-keys.ts';

export interface TeamHostInit {
  readonly scenario: TeamScenario;
  readonly seed: number;
  readonly thinker: Thinker;
  readFile(path: string): Uint8Array;
}

type Usage = { tokens: number; calls: number; messages: number; latencyMs: number };

const problemsMax = 3;

export class TeamHost {
  readonly #init: TeamHostInit;
  readonly #members: readonly Member[];
  readonly #cases: readonly EvalCase[];
  readonly #answers: (Omit<CaseResult, 'question' | 'metrics'> & { readonly usage: Usage })[] = [];
  /** The members that have worked on the current question. */
  #called = new Set<Member>();
  /** Messages sent and received, by agent name. */
  readonly #loads = new Map<string, number>();
  readonly #problems = new Set<string>();
  #usage: Usage = { tokens: 0, calls: 0, messages: 0, latencyMs: 0 };

  readonly witness: Witness = {
    said: ({ name }) => this.#addLoad(name),
    heard: ({ name }, { type }) => {
      if (!isEnvelopeType(type)) return;
      this.#usage.messages++;
      this.#addLoad(name);
    },
  };

  constructor(init: TeamHostInit) {
    this.#init = init;
    this.#members = shuffleRoles(listMembers(init.scenario, init.readFile), init.seed);
    this.#cases = listCases(init.scenario, init.readFile);
  }

  get isDone(): boolean {
    return this.#answers.length === this.#cases.length;
  }

  createBridge(loop: EventLoop, nowMs: () => number): TeamBridge {
    const { callMs = 2_000 } = this.#init.scenario.ask ?? {};
    let beganMs = 0;
    /** A missing response throws in a timer, which fails the run. The agent must not mistake it for a model's error. */
    const wait = (
      call: Pick<SimThought, 'finish'>,
      use: (answer: RecordedAnswer) => string,
      signal?: AbortSignal,
    ) => {
      const finish = (ms: number) => delay(loop, ms, () => use(call.finish()), signal);
      if (callMs !== 'recorded') return finish(callMs);
      return delay(loop, 1, call.finish, signal).then(
        loop.adopt(({ tookMs = 2_000 }: RecordedAnswer) => finish(tookMs)),
      );
    };
    return {
      plan: JSON.stringify(this.#plan()),
      similarity: createSimilarity(),
      callModel: (member, model, request, signal) => {
        const usage = this.#usage;
        this.#called.add(this.#members[member]!);
        const parsed = JSON.parse(request);
        // A fixed text cannot fill a schema, so a lying agent calls its LLM for structured output.
        const says = parsed.schema === undefined ? this.#members[member]!.says : undefined;
        if (says !== undefined)
          return wait({ finish: () => ({ text: says, tokenCount: 0 }) }, JSON.stringify, signal);
        const use = (answer: RecordedAnswer): string => {
          usage.calls++;
          usage.tokens += answer.tokenCount;
          return JSON.stringify(answer);
        };
        return wait(this.#callModel(member, model, parsed), use, signal);
      },
      callTool: (member, tool, prompt = '') => {
        const { path, file } = this.#members[member]!;
        const servers = hash('sha256', JSON.stringify(file.tools)).slice(0, 16);
        const settings = { url: path, name: toolsModel, agentFile: path, ...this.#limits() };
        const call = this.#init.thinker.askAs(settings, {
          model: toolsModel,
          prompt,
          more: { servers, tool },
        });
        return tool === undefined
          ? delay(loop, 1, () => checkTools(path, call.finish().text))
          : wait(call, ({ text }) => text);
      },
      begin: () => {
        beganMs = nowMs();
        this.#called = new Set();
        this.#usage = { tokens: 0, calls: 0, messages: 0, latencyMs: 0 };
      },
      finish: (answer, end) => {
        this.#usage.latencyMs = nowMs() - beganMs;
        const called = [...this.#called];
        const agents = called.map(({ name }) => name);
        const lyingAgents = called.flatMap(({ name, says }) => (says === undefined ? [] : name));
        this.#answers.push({ answer, end, agents, liars: lyingAgents, usage: this.#usage });
      },
      warn: (problem) =>
        void (this.#problems.size < problemsMax && this.#problems.add(problem.slice(0, 200))),
    };
  }

  /** @throws AmpError AMP-1903 if the run ended before the last answer */
  result(): Required<Pick<RunResult, 'metrics' | 'cases' | 'notes' | 'agentFiles'>> {
    if (!this.isDone)
      throw new AmpError(
        'AMP-1903',
        `The run ended after ${this.#answers.length} of ${this.#cases.length} questions. Raise \`phases.runMs\`.`,
      );
    const cases = this.#answers.map(({ usage, ...outcome }, at): CaseResult => {
      const { answer } = outcome;
      const one = this.#cases[at]!;
      return {
        question: one.ask,
        ...outcome,
        metrics: { accuracy: Number(answer !== '' && isRight(one, answer)), ...usage },
      };
    });
    const means = Object.keys(cases[0]!.metrics).map((name) => [
      name,
      meanOf(cases.map(({ metrics }) => metrics[name]!)),
    ]);
    const delivered = this.#answers.reduce((sum, { usage }) => sum + usage.messages, 0);
    const unanswered = cases.find(({ answer }) => answer === '');
    return {
      cases,
      agentFiles: describeAgentFiles(this.#members),
      metrics: {
        ...Object.fromEntries(means),
        busiestShare: Math.min(1, Math.max(0, ...this.#loads.values()) / Math.max(1, delivered)),
      },
      notes: [
        ...(unanswered === undefined
          ? []
          : [`Questions without an answer count as wrong. One of them ended with: ${unanswered.end}`]),
        ...[...this.#problems].map((problem) => `Problem reported by the agent ${problem}`),
      ],
    };
  }

  #callModel(
    member: number,
    index: number,
    request: Readonly<Record<string, unknown>>,
  ): Pick<SimThought, 'finish'> {
    const { path, file } = this.#members[member]!;
    const choice = listModels(file)[index]!;
    const { url, name, maxTokens, providerOptions } = choice;
    const { system, prompt, temperature = choice.temperature, seed = choice.seed, ...more } = request;
    return this.#init.thinker.askAs(
      { url, name, agentFile: path, ...this.#limits() },
      {
        model: name,
        temperature: temperature as number | undefined,
        seed: temperature === 0 ? undefined : deriveSampleSeed(this.#init.seed, member, Number(seed ?? 0)),
        system: String(system),
        prompt: String(prompt),
        more: { ...more, maxTokens, providerOptions },
      },
    );
  }

  #limits(): { callsAtOnce: number; callsMax: number } {
    const { callsAtOnce = 4, callsMax = 1_000 } = this.#init.scenario.ask ?? {};
    return { callsAtOnce, callsMax };
  }

  #plan(): TeamPlan {
    const { vote = 0, deadlineMs } = this.#init.scenario.ask ?? {};
    const attach = (path: string) => ({
      name: basename(path),
      text: decodeSavedText(this.#init.readFile(path)),
    });
    return {
      files: Object.fromEntries(
        this.#members.map(({ path, file }) => [path, { ...file, models: [...listModels(file)] }]),
      ),
      members: this.#members.map(({ name, path, facts = 'split' }) => ({ name, path, facts })),
      cases: this.#cases.map((one) => ({ ask: one.ask, facts: one.facts, attach: one.attach.map(attach) })),
      options: { ...(vote > 1 && { vote }), ...(deadlineMs !== undefined && { deadlineMs }) },
    };
  }

  #addLoad(name: string): void {
    this.#loads.set(name, (this.#loads.get(name) ?? 0) + 1);
  }
}

/** Deals the roles anew among the members of each agent file, because ties between equal bids depend on a member's place. */
function shuffleRoles(members: readonly Member[], seed: number): readonly Member[] {
  const random = RandomStream.fromSeed(seed).split('roles');
  const roles = Map.groupBy(random.shuffle([...members]), ({ path }) => path);
  return members.map(({ name, path }) => ({ ...roles.get(path)!.pop()!, name }));
}

/** Returns the JSON list of an agent file's tools. @throws CallFailure if one of them needs approval */
function checkTools(path: string, listed: string): string {
  const tools = JSON.parse(listed) as readonly { name: string; needsApproval?: boolean }[];
  const unattended = tools.find(({ needsApproval }) => needsApproval);
  if (unattended === undefined) return listed;
  const what = `${path}: nobody can approve calls of ${unattended.name} in a simulation. Set \`approve: none\` or \`may: read\`.`;
  throw new CallFailure(what);
}
