/** The simulator's side of a team run: it records LLM and tool calls, scores the answers and counts messages. */
import { hash } from 'node:crypto';
import { basename } from 'node:path';
import type { RecordedAnswer } from '../../analysis/recording.ts';
import { listModels } from '../../apps/llm/agent-file/read-agent-file.ts';
import { isRight, scoreReply } from '../../apps/scores/score-reply.ts';
import { createSimilarity } from '../../discovery/embed/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isEnvelopeType } from '../../protocol/messages.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { RandomStream } from '../clock/random.ts';
import { CallFailure, deriveSampleSeed, type SimThought, type Thinker, toolsModel } from '../llm/index.ts';
import type { Witness } from '../peers/sim-agent.ts';
import type { Loop } from '../programs/event-loop.ts';
import { delay } from '../programs/virtual-time.ts';
import type { CaseResult, RunResult } from '../scenario/model.ts';
import { listQuestions, type Question } from './questions.ts';
import { ScriptedReplies, structuredReply } from './scripted-replies.ts';
import type { TeamBridge, TeamPlan } from './team-bridge.ts';
import { describeAgentFiles, listMembers, type Member, type TeamScenario } from './team-keys.ts';
import { type JobFigures, listCurves, measureCases } from './team-metrics.ts';

export interface TeamHostInit {
  readonly scenario: TeamScenario;
  readonly seed: number;
  readonly thinker: Thinker;
  readFile(path: string): Uint8Array;
}

/** What happened during one question. */
const openTurn = (beganMs: number) => ({
  beganMs,
  firstCallMs: undefined as number | undefined,
  called: new Set<Member>(),
  bidders: new Set<string>(),
  usage: { tokens: 0, calls: 0, messages: 0, latencyMs: 0, cost: 0 },
});
type Usage = ReturnType<typeof openTurn>['usage'];

const problemsMax = 3;
/** The most subjects that a boasting agent announces. */
const claimsMax = 16;
/** A full team. Finding more agents than these does not raise the recall. */
const recallCount = 8;
/** A silent agent's call outlasts every deadline. */
const neverMs = 7 * 24 * 3_600_000;

/** All runs of a thread share it, because building its tables takes half a second. */
let similarity: ReturnType<typeof createSimilarity> | undefined;

export class TeamHost {
  readonly #init: TeamHostInit;
  readonly #members: readonly Member[];
  readonly #cases: readonly Question[];
  readonly #subjects: readonly string[];
  readonly #script: ScriptedReplies;
  /** Calls and messages that follow an answer still add to its `usage`. */
  readonly #answers: (CaseResult & { readonly usage: Usage })[] = [];
  readonly #jobs: JobFigures[] = [];
  #position = -1;
  #turn = openTurn(0);
  /** Messages sent and received, by agent name. */
  readonly #loads = new Map<string, number>();
  readonly #problems = new Set<string>();

  readonly witness: Witness = {
    said: ({ name }) => this.#addLoad(name),
    heard: ({ name }, { type }) => {
      if (!isEnvelopeType(type)) return;
      this.#turn.usage.messages++;
      this.#addLoad(name);
    },
  };

  constructor(init: TeamHostInit) {
    this.#init = init;
    const stream = listQuestions(init.scenario, init.readFile);
    this.#cases = stream.questions;
    const subjects = [...new Set(this.#cases.flatMap(({ subject }) => subject ?? []))];
    this.#subjects = subjects;
    const members = listMembers(init.scenario, init.readFile).map((member, at) =>
      member.expertise === undefined ? member : { ...member, subject: subjects[at % subjects.length] },
    );
    this.#members = shuffleRoles(members, init.seed);
    this.#script = new ScriptedReplies(members, stream, init.readFile, init.seed);
  }

  describeProgress(): string {
    return `${this.#answers.length} of ${this.#cases.length} questions`;
  }

  get isDone(): boolean {
    return this.#answers.length === this.#cases.length;
  }

  createBridge(loop: Loop, nowMs: () => number, options: TeamPlan['options'] = {}): TeamBridge {
    const { callMs = 2_000 } = this.#init.scenario.ask ?? {};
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
      plan: JSON.stringify(this.#plan(options)),
      similarity: (left, right) => {
        similarity ??= createSimilarity();
        return similarity(left, right);
      },
      callModel: (member, model, request, signal) => {
        const own = this.#members[member]!;
        const { usage, called } = this.#turn;
        const parsed = JSON.parse(request);
        const isStructured = parsed.schema !== undefined;
        this.#turn.firstCallMs ??= nowMs();
        called.add(own);
        if (own.lies === 'silent') return delay(loop, neverMs, () => '', signal);
        // A fixed text cannot fill a schema, so a lying agent calls its LLM for structured output.
        const structured = own.hasLlm ? undefined : structuredReply;
        const text = isStructured ? structured : this.#script.replyOf(own, this.#position);
        const { price = { in: 0, out: 0 } } = modelsOf(own)[model]!;
        const use = (answer: RecordedAnswer): string => {
          if (own.hasLlm ? text === undefined : !isStructured) {
            usage.calls++;
            usage.tokens += answer.tokenCount;
            usage.cost += ((price.in + price.out) / 2) * (own.hasLlm ? answer.tokenCount / 1e6 : 1);
          }
          return JSON.stringify(answer);
        };
        const call =
          text === undefined
            ? this.#callModel(member, model, parsed)
            : { finish: () => ({ text, tokenCount: 0 }) };
        return wait(call, use, signal);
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
        this.#position++;
        this.#turn = openTurn(nowMs());
      },
      bid: (name) => void this.#turn.bidders.add(name),
      finish: (answer, end) => this.#finish(answer, end, nowMs()),
      warn: (problem) =>
        void (this.#problems.size < problemsMax && this.#problems.add(problem.slice(0, 200))),
    };
  }

  /** @throws AmpError AMP-1903 if the run ended before the last answer */
  result(): Required<Pick<RunResult, 'metrics' | 'cases' | 'series' | 'notes' | 'agentFiles'>> {
    if (!this.isDone) {
      throw new AmpError(
        'AMP-1903',
        `The run ended after ${this.describeProgress()}. Raise \`phases.runMs\`.`,
      );
    }
    const cases = this.#answers.map(({ usage, metrics, ...answer }) => ({
      ...answer,
      metrics: { ...metrics, ...usage },
    }));
    const delivered = this.#answers.reduce((sum, { usage }) => sum + usage.messages, 0);
    const unanswered = cases.find(({ answer }) => answer === '');
    return {
      cases,
      series: listCurves(cases),
      agentFiles: describeAgentFiles(this.#members),
      metrics: {
        ...measureCases(cases, this.#jobs),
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

  #finish(answer: string, end: string, nowMs: number): number | undefined {
    const { usage, called, bidders, beganMs, firstCallMs } = this.#turn;
    const question = this.#cases[this.#position]!;
    usage.latencyMs = nowMs - beganMs;
    const accuracy = Number(answer !== '' && this.#isRight(question, answer));
    this.#answers.push({
      question: question.ask,
      answer,
      end,
      usage,
      agents: [...called].map(({ name }) => name),
      liars: [...called].flatMap(({ name, says, lies }) => ((says ?? lies) === undefined ? [] : name)),
      metrics: { accuracy, answeredShare: Number(answer !== '') },
    });
    const experts = this.#members.filter(
      ({ subject }) => subject !== undefined && subject === question.subject,
    );
    const wanted = experts.length > 0 ? experts : this.#members;
    const foundCount = wanted.filter(({ name }) => bidders.has(name)).length;
    this.#jobs.push({
      recall: end === 'cached' ? undefined : Math.min(1, foundCount / Math.min(recallCount, wanted.length)),
      agreementMs: firstCallMs === undefined || answer === '' ? undefined : nowMs - firstCallMs,
    });
    const lot = RandomStream.fromSeed(this.#init.seed).split('ratings', this.#position).unit();
    return lot < (this.#init.scenario.ask?.rateShare ?? 0) ? accuracy : undefined;
  }

  /** A scripted reply ends with its final answer, and a voted answer starts with it. */
  #isRight(question: Question, answer: string): boolean {
    if (this.#members.some(({ hasLlm }) => hasLlm) && this.#members.every(({ replies }) => !replies)) {
      return isRight(question, answer);
    }
    return scoreReply(question, this.#voteOn(question) ? answer.split('\n\n')[0]! : answer) === 1;
  }

  #voteOn({ isVoted }: Question): number | 'auto' | undefined {
    const { vote = 0 } = this.#init.scenario.ask ?? {};
    return isVoted && (vote === 'auto' || vote > 1) ? vote : undefined;
  }

  #callModel(
    member: number,
    index: number,
    request: Readonly<Record<string, unknown>>,
  ): Pick<SimThought, 'finish'> {
    const { path, file } = this.#members[member]!;
    const choice = listModels(file)[index]!;
    const { url, name, maxTokens, providerOptions, price } = choice;
    const { system, prompt, temperature = choice.temperature, seed = choice.seed, ...more } = request;
    return this.#init.thinker.askAs(
      { url, name, price, agentFile: path, ...this.#limits() },
      {
        model: name,
        temperature: temperature as number | undefined,
        seed: temperature === 0 ? undefined : deriveSampleSeed(this.#init.seed, member, Number(seed ?? 0)),
        system: String(system),
        prompt: String(prompt),
        more: { ...more, maxTokens, providerOptions },
      },
      member,
    );
  }

  #limits(): { callsAtOnce: number; callsMax: number } {
    const { callsAtOnce = 4, callsMax = 1_000 } = this.#init.scenario.ask ?? {};
    return { callsAtOnce, callsMax };
  }

  #plan(options: TeamPlan['options']): TeamPlan {
    const { deadlineMs, share = false, voteShare, pauseMs = 1_000 } = this.#init.scenario.ask ?? {};
    const attach = (path: string) => ({
      name: basename(path),
      text: decodeSavedText(this.#init.readFile(path)),
    });
    return {
      files: Object.fromEntries(this.#members.map(({ path, file }) => [path, file])),
      members: this.#members.map((member) => {
        const { name, path, file, lies, subject, facts = 'split', failover = true } = member;
        const claimed = lies === 'boast' ? this.#subjects.slice(0, claimsMax) : [subject ?? []].flat();
        const can = claimed.length === 0 ? [file.can] : claimed.map((topic) => `Knows ${topic}`);
        return { name, path, facts, failover, can, models: modelsOf(member) };
      }),
      cases: this.#cases.map((example) => ({
        ask: example.ask,
        facts: example.facts,
        attach: example.attach.map(attach),
        vote: this.#voteOn(example),
        // Without votes, the questions that `voteShare` names stay unshared, so that an ablation changes one thing.
        isShared:
          share && this.#voteOn(example) === undefined && !(example.isVoted && voteShare !== undefined),
      })),
      options: { ...options, ...(deadlineMs !== undefined && { deadlineMs }) },
      pauseMs,
    };
  }

  #addLoad(name: string): void {
    this.#loads.set(name, (this.#loads.get(name) ?? 0) + 1);
  }
}

/** Copies of a recording are one model to the mesh. Each synthetic agent is a model of its own. */
function modelsOf({ hasLlm, file, name, replies, lies, price = lies === 'boast' ? 0 : 1 }: Member) {
  const models = listModels(file);
  return hasLlm ? models : [{ ...models[0]!, name: replies ?? name, price: { in: price, out: price } }];
}

/** Deals the roles anew among the members of each agent file, because ties between equal bids depend on a member's place. */
function shuffleRoles(members: readonly Member[], seed: number): readonly Member[] {
  const random = RandomStream.fromSeed(seed).split('roles');
  if (members.some(({ hasLlm }) => !hasLlm)) {
    return random
      .shuffle([...members])
      .map((member, at) => ({ ...member, name: `${member.file.name}-${at + 1}` }));
  }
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
