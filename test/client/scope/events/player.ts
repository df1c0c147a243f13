/** Plays one row with the TypeScript client. `player.py` is its twin. */
import {
  AmpError,
  defineAgent,
  defineSkill,
  type RefusedResult,
  type Self,
  type SkillWork,
  type Usage,
  type WorkReceipt,
} from 'ampmesh/client';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { sleep } from '../../../../client/connection/index.ts';
import type { AgentRow, Played, Row, SkillName, Step } from './steps.ts';

type Deployment = Awaited<ReturnType<TestMesh['deploy']>>;

const skillOf = (name: SkillName) =>
  defineSkill({
    name,
    description: `Can ${name} an order`,
    llm: 'allow',
    idempotent: name === 'guess',
    ...(['run', 'draft', 'file'].includes(name) && { state: { name }, replay: 'strict' }),
  });

function describeBill(usage: Usage | undefined): string {
  if (usage === undefined) return '';
  return `; billed ${usage.calls}${usage.unknown.length > 0 ? `; unknown ${usage.unknown}` : ''}`;
}

function describeChecks({ price, refused = {} }: { readonly price?: unknown; readonly refused?: unknown }) {
  const results = Object.values(refused as Record<string, RefusedResult[]>).flat();
  const listed = results.map(({ worker, result }) => `; refused ${result} of ${worker}`).join('');
  return (price === undefined ? '' : `; price ${price}`) + listed;
}

class Player {
  readonly played = {
    logs: [] as string[],
    warnings: [] as string[],
    ids: [] as string[],
    asked: 0,
    answered: 0,
  };
  readonly #row: Row;
  readonly #deployments = new Map<string, Deployment>();
  /** By agent: the replica that has last begun a skill. */
  readonly #holders = new Map<string, string>();
  /** As JSON: the receipts that wait for their scores. */
  readonly #unrated: string[] = [];
  #mesh!: TestMesh;

  constructor(row: Row) {
    this.#row = row;
  }

  async play(mesh: TestMesh): Promise<void> {
    this.#mesh = mesh;
    const start = async ({ on = 1, ...agent }: AgentRow) => {
      if (typeof on === 'number') await mesh.startOn(on, this.#define(agent));
      else this.#deployments.set(agent.name, await mesh.deploy(this.#define(agent), { replicas: on }));
    };
    await Promise.all(this.#row.agents.map(start));
    await this.#run(this.#row.script, mesh.user);
  }

  async answer({ prompt, signal }: { prompt: string; signal: AbortSignal }) {
    this.played.asked++;
    await sleep(1000 * Number.parseFloat(prompt), signal);
    this.played.answered++;
    return { text: 'yes', tokens: 10 };
  }

  #define({ name, skills = {}, confidence = 0.6, price, answers = ['ok'], ...handlers }: AgentRow) {
    const { bid, ballot, offer, start, concurrency, choice = 'yes' } = handlers;
    let runCount = 0;
    const serve = (skill: SkillName, step: Step) => async (_: unknown, self: Self, work: SkillWork) => {
      this.#holders.set(name, self.did);
      if (!('key' in work)) this.played.ids.push(work.id);
      if (work.refusal) this.#log(self, `is told: ${work.refusal}`);
      await this.#handle(skill, step, self);
      return answers[runCount++] ?? answers.at(-1)!;
    };

    return defineAgent({
      name,
      ...(concurrency && { concurrency }),
      skills: Object.entries(skills).map(([skill, step]) =>
        skillOf(skill as SkillName).handle(serve(skill as SkillName, step)),
      ),
      onBid: async (_, self) => {
        if (bid) await this.#handle('bid', bid, self);
        return confidence === null ? undefined : { confidence, price };
      },
      ...(ballot && { onBallot: (_, self) => this.#handle('ballot', ballot, self).then(() => choice) }),
      ...(offer && {
        onBroadcast: (_, self) =>
          this.#handle('offer', offer, self).then(() => ({ offer: 'I can', confidence: 1 })),
      }),
      ...(start && { onStart: (self) => this.#run(start, self) }),
    });
  }

  async #handle(kind: string, step: Step, self: Self): Promise<void> {
    this.#log(self, `${kind} begins`);
    try {
      await this.#run(step, self);
      this.#log(self, `${kind} ends`);
    } catch (error) {
      // Only a cancelled scope refuses even the shortest sleep.
      const [probe] = await Promise.allSettled([self.sleep(0)]);
      this.#log(self, `${kind} ${probe.status === 'rejected' ? 'is cancelled' : 'fails'}`);
      throw error;
    }
  }

  #log({ name }: Self, text: string): void {
    this.played.logs.push(`${name === this.#mesh.user.name ? 'user' : name}: ${text}`);
  }

  async #run(step: Step, self: Self, signal?: AbortSignal): Promise<unknown> {
    switch (step.op) {
      case 'sleep':
        return self === this.#mesh.user ? sleep(1000 * step.seconds) : self.sleep(1000 * step.seconds);
      case 'throw':
        await sleep(1000 * step.seconds);
        throw new Error('out of stock');
      case 'think':
        for (let at = 0; at < step.count; at++) await self.llm(`${step.seconds} ${at}`, signal && { signal });
        return;
      case 'log':
        return this.#log(self, step.text);
      case 'all':
        return Promise.all(step.of.map((step) => this.#run(step, self)));
      case 'inTurn':
        for (const child of step.of) await this.#run(child, self);
        return;
      case 'repeat':
        for (;;) await this.#run({ ...step, op: 'inTurn' }, self);
      case 'background':
        return void this.#run(
          { op: 'catch', of: [...step.of, { op: 'log', text: 'background ends' }] },
          self,
        );
      case 'catch':
        return this.#run({ ...step, op: 'inTurn' }, self).catch((error: unknown) => {
          if (!(error instanceof AmpError)) throw error;
          this.#log(
            self,
            error.code + describeBill(error.facts.usage as Usage | undefined) + describeChecks(error.facts),
          );
        });
      case 'cancel':
        return Promise.allSettled([this.#run(step.of[0]!, self, AbortSignal.timeout(1000 * step.seconds))]);
      case 'broadcast':
        return self.broadcast('Who can take an order?', { waitMs: 1000 * step.seconds });
      case 'call':
      case 'submit':
      case 'hire':
      case 'vote':
        return this.#request(step, self, signal);
      case 'rateLate':
        for (const text of this.#unrated.splice(0)) {
          await self.rate(...(JSON.parse(text) as [WorkReceipt, Record<string, boolean>]));
        }
        return;
      case 'upgrade':
      case 'crashReplica':
        return this.#replace(step.op, step.agent);
      default:
        return this.#mesh[step.op](step.machine);
    }
  }

  async #request(step: Step & { op: 'call' | 'submit' | 'hire' | 'vote' }, self: Self, signal?: AbortSignal) {
    const { budget, seconds, key } = step;
    const terms = { ...(budget && { budget }), ...(seconds && { timeoutMs: 1000 * seconds }) };

    if (step.op === 'vote') {
      const vote = await self.decide({
        question: 'Ship?',
        options: ['yes', 'no'],
        voters: step.voters,
        ...terms,
        ...(step.record && { record: step.record }),
      });
      if (vote.weights === undefined) return this.#log(self, vote.outcome + describeBill(vote.usage));

      await self.rate(vote, 'yes');
      return this.#log(self, `${vote.outcome} by ${JSON.stringify(vote.weights)}`);
    }
    if (step.op !== 'hire') {
      const onUsage = (usage: Usage) => this.#log(self, `called${describeBill(usage)}`);
      const init = { ...terms, ...(key && { key }), ...(budget && { onUsage }) };
      return step.op === 'call'
        ? self.call(skillOf(step.skill), '', init)
        : self.submit(skillOf(step.skill), '', init);
    }

    const onPart = async (part: { key: string | number }) => {
      this.#log(self, `part ${part.key} is heard`);
      await self.step(`note ${part.key}`, () => this.#log(self, `part ${part.key} is done`));
    };
    const check = async (result: unknown) => {
      await this.#handle('check', step.check!, self);
      if (result === 'short') throw new Error('too short');
      return result === 'ok';
    };
    const parts = step.parts.map(
      (skill, at) => [`p${at}`, skillOf(skill).with('', key ? { key } : undefined)] as const,
    );
    const { results, workers, usage, price, receipt } = await self.formCoalition({
      goal: 'Fill the order',
      parts: Object.fromEntries(parts),
      ...terms,
      ...(step.attempts && { attempts: step.attempts }),
      ...(step.logsParts && { onPart }),
      ...(step.check && { check }),
      ...(step.prefer && { prefer: step.prefer }),
      ...(signal && { signal }),
    });
    this.#log(self, `hired ${workers.p0}${describeBill(usage)}${describeChecks({ price })}`);

    const scores = Object.fromEntries(
      Object.entries(results).map(([part, verdict]) => [part, verdict === 'ok']),
    );
    if (step.rates === 'now') await self.rate(receipt, scores);
    if (step.rates === 'late') this.#unrated.push(JSON.stringify([receipt, scores]));
  }

  #replace(op: 'upgrade' | 'crashReplica', name: string): Promise<unknown> {
    const deployment = this.#deployments.get(name)!;
    if (op === 'upgrade') {
      return deployment.upgrade(this.#define(this.#row.agents.find((agent) => agent.name === name)!));
    }
    return deployment.crash(deployment.replicas.find(({ did }) => did === this.#holders.get(name))!);
  }
}

export async function playRow(row: Row): Promise<Played> {
  const player = new Player(row);
  const { warn } = console;
  console.warn = (text) => void player.played.warnings.push(text);
  let played: Played | undefined;

  try {
    // The test ends by throwing, because `testMesh` would wait for the work that a row leaves open.
    await testMesh({ timeLimitMs: 2_000_000, llm: (request) => player.answer(request) }, async (mesh) => {
      await player.play(mesh);
      played = structuredClone(player.played);
      throw new Error('the row is over');
    });
  } catch (error) {
    if (played === undefined) throw error;
  } finally {
    console.warn = warn;
  }
  return played!;
}
