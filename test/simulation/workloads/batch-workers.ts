/** The agents that serve a batch, with a log of what they have done. An input is its number, as a text. */
import { defineAgent, defineSkill, type Self } from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import type { BatchPlan } from '../plans/plan.ts';
import type { Simulation } from '../simulation.ts';

const skills = {
  pay: defineSkill({ name: 'pay', description: 'Pays an invoice' }),
  read: defineSkill({ name: 'scan', description: 'Scans an invoice', idempotent: true }),
  count: defineSkill({
    name: 'count',
    description: 'Counts an invoice',
    state: { name: 'invoice', initial: { count: 0 } },
  }),
};
const check = defineSkill({ name: 'check', description: 'Checks an invoice', readOnly: true });

const largeChars = 300_000;

export class BatchWorkers {
  readonly skill: { readonly name: string };
  /** The inputs whose handlers have begun, and those that have had their effect. */
  readonly begun: number[] = [];
  readonly acted: number[] = [];
  /** From then on, no input is broken or slow. */
  isRepaired = false;
  /** The owner has accepted that unknown inputs act again. */
  isForced = false;
  readonly #simulation: Simulation;
  readonly #plan: BatchPlan;

  constructor(simulation: Simulation, plan: BatchPlan) {
    this.#simulation = simulation;
    this.#plan = plan;
    this.skill = skills[plan.skill];
  }

  async start(): Promise<void> {
    const { nodes, skill, inputs } = this.#plan;
    const { supervisor } = this.#simulation;
    const handler =
      skill === 'count'
        ? skills.count.handle(async (input, self, work) => {
            const { state } = work;
            state.count += 1;
            const output = await this.#handle(Number(input), self, work);
            return state.count === 1 ? output : 'counted twice';
          })
        : skills[skill].handle((input, self, work) => this.#handle(Number(input), self, work));
    const checker = defineAgent({
      name: 'checker',
      skills: [check.handle((prompt, self) => self.llm(prompt))],
    });

    await Promise.all([
      supervisor.start(nodes, defineAgent({ name: 'clerk', skills: [handler] })),
      inputs.some(({ second }) => second === 'call') && supervisor.start([nodes].flat()[0]!, checker),
    ]);
  }

  outputOf(number: number): string {
    return `paid ${number}`.padEnd(this.#plan.inputs[number - 1]!.isLarge ? largeChars : 0);
  }

  async #handle(number: number, self: Self, work: object): Promise<string> {
    const { second, restMs, isBroken } = this.#plan.inputs[number - 1]!;
    const prompt = `batch ${number}`;
    this.begun.push(number);
    this.#simulation.supervisor.noteHandler(self, work);
    this.#simulation.note(`input ${number} begins`);

    await Promise.all([
      self.llm(prompt),
      second === 'llm' && self.llm(`${prompt} again`),
      second === 'call' && self.call(check, prompt),
    ]);
    // Its text names the code of a spent budget, which must decide nothing.
    if (isBroken && !this.isRepaired) throw new Error('The invoice AMP-2703 is broken: 429, rate limit.');

    this.acted.push(number);
    this.#simulation.note(`input ${number} acts`);
    await sleep(this.isRepaired ? 0 : restMs);
    return this.outputOf(number);
  }
}
