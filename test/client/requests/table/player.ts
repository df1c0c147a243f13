/** Plays one row with the TypeScript client. `player.py` is its twin. */
import * as z from 'zod';
import { sleep } from '../../../../client/connection/index.ts';
import type { RequestOptions } from '../../../../client/define/request/types.ts';
import type { CallInit, SkillWork } from '../../../../client/define/types.ts';
import {
  AmpError,
  defineAgent,
  defineSkill,
  defineTopic,
  type Self,
  type UserQuestion,
} from '../../../../index.ts';
import type { TestMesh } from '../../../../testing/index.ts';
import { inMesh, type Observed, openQueue } from '../rig.ts';
import {
  type AgentRow,
  type Played,
  type RequestTerms,
  type Row,
  type SkillName,
  type Step,
  skills,
} from './steps.ts';

interface Context {
  readonly self: Self;
  readonly input: string;
  readonly work?: SkillWork & { readonly state?: { text?: string; calls?: number } };
  readonly signal?: AbortSignal;
}

interface SkillTraits {
  readonly idempotent?: boolean;
  readonly concurrency?: number;
  readonly hasState?: boolean;
  readonly hasUsers?: boolean;
  readonly isStream?: boolean;
}

const news = defineTopic('news');
const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
const rowIsOver = new Error('the row is over');

class Player {
  readonly logs: string[] = [];
  readonly person = { asked: 0, openMax: 0, withdrawn: 0 };
  readonly events: Record<string, Record<string, unknown>[]> = {};
  readonly #row: Row;
  readonly #mesh: TestMesh;
  readonly #selves = new Map<string, Self>();
  readonly #deployments = new Map<string, Awaited<ReturnType<TestMesh['deploy']>>>();
  /** The agents in the order in which they have begun a skill. */
  readonly #begun: AgentRow[] = [];
  readonly #inTurn = openQueue();
  #openCount = 0;
  #answeredCount = 0;

  constructor(row: Row, mesh: TestMesh) {
    this.#row = row;
    this.#mesh = mesh;
  }

  async start(): Promise<void> {
    const start = async (row: AgentRow) => {
      const { name, on = 1 } = row;
      if (typeof on === 'number') {
        this.#selves.set(name, (await this.#mesh.startOn(on, this.#define(row)))[0]);
      } else {
        this.#deployments.set(name, await this.#mesh.deploy(this.#define(row), { replicas: on }));
      }
    };
    await Promise.all(this.#row.agents.map(start));
  }

  #skillOf(name: SkillName) {
    const { hasState, hasUsers, isStream, ...rest }: SkillTraits = skills[name];
    return defineSkill({
      name,
      description: `Can ${name} a trip`,
      llm: 'allow',
      ...rest,
      ...(hasState && { state: { name } }),
      ...(hasUsers && { usersFrom: [this.#mesh.user.agent.node!] }),
      ...(isStream && { stream: true as boolean as false }),
    });
  }

  #define(row: AgentRow) {
    const { name, confidence = 0.6, promisedSeconds, concurrency, bid, ballot, offer, topic, start } = row;
    const react = (step: Step, self: Self) => this.run(step, { self, input: '' });
    const handlers = Object.entries(row.skills ?? {}).map(([skill, step]) =>
      this.#skillOf(skill as SkillName).handle(async (input, self, work) => {
        this.#begun.push(row);
        const text = await this.run(step, { self, input, work });
        return (skill === 'items' ? [text] : text) as string;
      }),
    );

    return defineAgent({
      name,
      skills: handlers,
      ...(concurrency && { concurrency }),
      async onBid(_, self) {
        if (bid) await react(bid, self);
        return confidence === null
          ? undefined
          : { confidence, timeMs: promisedSeconds && 1000 * promisedSeconds };
      },
      ...(ballot && { onBallot: (_, self) => react(ballot, self).then(() => 'yes') }),
      ...(offer && { onBroadcast: (_, self) => react(offer, self).then(() => undefined) }),
      ...(topic && { topics: [news.handle((_, self) => react(topic, self))] }),
      ...(start && { onStart: (self) => react(start, self) }),
    });
  }

  async #runAll(steps: readonly Step[], context: Context): Promise<string> {
    const texts: string[] = [];
    for (const step of steps) texts.push(await this.run(step, context));
    return texts.filter(Boolean).join(' ');
  }

  async run(step: Step, context: Context): Promise<string> {
    const { self, input, work } = context;

    switch (step.op) {
      case 'ask': {
        const init = {
          timeoutMs: step.seconds && 1000 * step.seconds,
          schema: step.isNumber ? z.int() : z.string(),
        };
        return String((await self.askUser(step.text, init)) ?? 'none');
      }
      case 'call':
        return this.#call(step, context);
      case 'hire':
        return this.#hire(step, context);
      case 'user':
        return work?.user ?? 'none';
      case 'input':
        return input;
      case 'tracestate':
        return work?.tracestate ?? '';
      case 'say':
        return step.text;
      case 'append':
        work!.state!.text = (work!.state!.text ?? '') + input;
        return work!.state!.text;
      case 'spendDaily':
        return this.#spendDaily(context);
      case 'throw':
        throw new Error('sold out');
      case 'inTurn':
        return this.#runAll(step.of, context);
      case 'all':
        return (await Promise.all(step.of.map((step) => this.run(step, context)))).filter(Boolean).join();
      case 'catch':
        return this.#runAll(step.of, context).catch((error: unknown) => {
          if (!(error instanceof AmpError)) throw error;
          return `failed: ${error.what}`;
        });
      case 'queue': {
        const job = () => this.#runAll(step.of, context);
        return this.#inTurn(step.isScoped ? () => work!.scope(job) : job);
      }
      case 'as':
        return this.#runAll(step.of, { self: this.#selves.get(step.name)!, input });
      case 'log': {
        const text = await this.#runAll(step.of, context);
        this.logs.push(`${step.name}: ${text}`);
        return text;
      }
      case 'stop': {
        const signal = AbortSignal.timeout(1000 * step.seconds);
        return this.#runAll(step.of, { ...context, signal }).catch((error: unknown) => {
          if (error !== signal.reason) throw error;
          return 'stopped';
        });
      }
      default:
        await this.#act(step, context);
        return '';
    }
  }

  /** The steps that give no text. */
  async #act(step: Step, context: Context): Promise<unknown> {
    const { self, work } = context;
    const mesh = this.#mesh;

    switch (step.op) {
      case 'partial':
        return work!.partial(step.text);
      case 'sleep':
        return work?.key === undefined
          ? sleep(1000 * step.seconds, work?.signal)
          : self.sleep(1000 * step.seconds);
      case 'think':
        for (let at = 0; at < step.count; at++) await self.llm(`Think ${at}`);
        return;
      case 'background':
        return void this.#runAll(step.of, context);
      case 'undo':
        return self.step(step.name, () => 1, { undo: () => this.#runAll(step.of, context) });
      case 'broadcast':
        return self.broadcast('Who can plan a trip?');
      case 'vote':
        return self.decide({ question: 'Go?', options: ['yes', 'no'], voters: ['voter'] });
      case 'publish':
        return self.publish(news, 'hello');
      case 'heal':
        return mesh.heal();
      case 'cut':
        return mesh.cut(
          [step.machine],
          [0, 1, 2].filter((machine) => machine !== step.machine),
        );
      case 'crash':
      case 'restart':
        return mesh[step.op](step.machine);
      case 'crashFirst':
        return mesh.crash(Number(this.#begun.find(({ name }) => name.startsWith(step.name))!.on));
      case 'upgrade':
        return this.#deployments
          .get(step.name)!
          .upgrade(this.#define(this.#row.agents.find(({ name }) => name === step.name)!));
      case 'crashReplicas': {
        const deployment = this.#deployments.get(step.name)!;
        for (const replica of [...deployment.replicas]) await deployment.crash(replica);
        return;
      }
      default:
        throw new Error(`There is no step ${step.op}.`);
    }
  }

  #toOptions({ user, seconds, budget, listener, events }: RequestTerms, { self }: Context) {
    const listeners: Record<string, NonNullable<RequestOptions['onQuestion']>> = {
      person: (question) => this.#answer(question),
      lead: ({ text }) => (text === 'Which city?' ? self.llm(text) : self.askUser(text)),
    };
    const record: RequestOptions['onEvent'] = (event) => {
      this.events[events!] ??= [];
      this.events[events!]!.push(event);
    };

    return {
      ...(user && { user }),
      ...(seconds && { timeoutMs: 1000 * seconds }),
      ...(budget && { budget }),
      ...(listener && { onQuestion: listeners[listener]! }),
      ...(events && { onEvent: record }),
    };
  }

  async #call(step: Step & { op: 'call' }, context: Context): Promise<string> {
    const { self, signal } = context;
    const { key, idempotencyKey, via, tracestate = '', input = context.input } = step;
    const skill = this.#skillOf(step.skill);
    const init: CallInit = {
      ...this.#toOptions(step, context),
      ...(key && { key }),
      ...(idempotencyKey && { idempotencyKey }),
      ...(signal && { signal }),
      ...(via === 'mail' && { durable: true }),
      ...(via === 'span' && { traceparent, tracestate }),
    };

    if (via === 'tool') return self.tool(skill, init).execute({ text: input });
    if (via === 'submit') return self.submit(skill, input, init).then(() => '');
    if (via === 'stream') {
      return (await Array.fromAsync(self.stream(skill as never, input as never, init))).join();
    }
    return self.call(skill, input, init);
  }

  async #hire(step: Step & { op: 'hire' }, context: Context): Promise<string> {
    const { key, check } = step;
    const parts = step.parts.map(
      (name, at) => [`p${at}`, this.#skillOf(name).with(context.input, key ? { key } : undefined)] as const,
    );

    const { results } = await context.self.formCoalition({
      goal: 'Plan the trip',
      parts: Object.fromEntries(parts),
      ...this.#toOptions(step, context),
      ...(check && {
        check: async (input) => (await this.run(check, { ...context, input: String(input) })).endsWith('z'),
      }),
    });
    return Object.values(results).join();
  }

  async #spendDaily({ self, work, input }: Context): Promise<string> {
    const state = work!.state!;
    const spent = state.calls ?? 0;
    const onUsage: CallInit['onUsage'] = ({ calls }) => {
      state.calls = spent + calls;
    };

    if (spent < 10) {
      await Promise.allSettled([
        self.call(this.#skillOf('plan'), input, { budget: { calls: 10 - spent }, onUsage }),
      ]);
    }
    return String(state.calls);
  }

  async #answer({ refusal, signal }: UserQuestion): Promise<unknown> {
    const { seconds = 300, answers = ['12A'] } = this.#row.person ?? {};
    if (refusal) this.logs.push(`refusal: ${refusal}`);
    this.person.asked++;
    this.person.openMax = Math.max(this.person.openMax, ++this.#openCount);

    await Promise.allSettled([sleep(1000 * seconds, signal)]);
    this.#openCount--;
    if (signal.aborted) return void this.person.withdrawn++;
    return answers[this.#answeredCount++] ?? answers.at(-1);
  }
}

export async function playRow(row: Row): Promise<Played> {
  let played: Played | undefined;

  /** It ends by throwing, because `testMesh` would wait for the work that a row leaves open. */
  async function play(mesh: TestMesh, { prompts, warnings }: Observed): Promise<never> {
    const player = new Player(row, mesh);
    await player.start();

    const startedAt = Date.now();
    const result = await player.run(row.script, { self: mesh.user, input: 'Rome' });
    const seconds = Math.round((Date.now() - startedAt) / 1000);
    await sleep(2_000);

    const { logs, person, events } = player;
    played = structuredClone({ result, seconds, logs, person, events, warnings, llmCalls: prompts.length });
    throw rowIsOver;
  }

  await inMesh(play).catch((error: unknown) => {
    if (error !== rowIsOver) throw error;
  });
  return played!;
}
