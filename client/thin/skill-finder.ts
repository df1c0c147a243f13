/** Gives a thin requester the definition of a skill that it names or declares. */
import * as z from 'zod';
import {
  defineSkill,
  openUntypedCaller,
  readScope,
  type Schema,
  type Self,
  type Skill,
  type UntypedCaller,
} from '../define/index.ts';
import { toUncheckedSchema } from './checked-schema.ts';
import { declareSkill } from './define-thin-agent.ts';
import { contractShape } from './frames.ts';

export const skillReference = z.union(
  [z.string(), z.strictObject(contractShape)],
  'expected the name of a skill, or { name, description, … }',
);

export type AnySkill = Skill<Schema, Schema, never>;

/** As long as `self.call` waits for a skill to appear. */
const findMs = 5_000;
const declaredMax = 64;

export class SkillFinder {
  readonly #self: Self;
  readonly #hint: (line: string) => void;
  readonly #declared = new Map<string, AnySkill>();
  /** The skills for which `warnOfHiddenInput` has looked. */
  readonly #examined = new Set<string>();
  #opened: UntypedCaller | undefined;

  constructor(self: Self, hint: (line: string) => void) {
    this.#self = self;
    this.#hint = hint;
  }

  /** @throws AmpError AMP-1406 if no agent has a skill of that name */
  async find(reference: z.infer<typeof skillReference>): Promise<AnySkill> {
    if (typeof reference !== 'string') return this.#declare(reference);

    const { schemas, ...contract } = await this.#lookUp(reference);

    // The worker checks its own schemas, and the requester gets every field of the output.
    const input = schemas.input && toUncheckedSchema(schemas.input);
    const output = schemas.output && toUncheckedSchema({ type: 'object' });
    return defineSkill({ ...contract, input, output }) as unknown as AnySkill;
  }

  /**
   * Only the requester decides who sees an input. The requester is warned once if bidders would need to see the
   * input.
   */
  async warnOfHiddenInput(skill: AnySkill): Promise<void> {
    if (this.#examined.has(skill.name) || this.#examined.size >= declaredMax) return;
    this.#examined.add(skill.name);

    if (await this.#caller.hasBidsByInput(skill)) {
      this.#hint(
        `Agents bid for ${skill.name} by its input, but see none. Set \`bidsSeeInput\` in the part.`,
      );
    }
  }

  /** A durable run records the contract, because its recorded calls must replay while their workers are away. */
  #lookUp(name: string) {
    const find = async () => {
      const { agent: _worker, ...contract } = await this.#caller.find(name, findMs);
      return contract;
    };
    const { journal, step: parent } = readScope() ?? {};
    if (journal === undefined || journal.isCleaningUp) return find();

    const note = { kind: 'find', name };
    const request = { parent, name: 'the contract', input: name, note, summarize: () => 'found' };
    return journal.run(request, (step) => {
      step.isDeferred = true;
      return find();
    });
  }

  get #caller(): UntypedCaller {
    const { agent, signal } = this.#self;
    this.#opened ??= openUntypedCaller(agent, { hint: this.#hint, signal });
    return this.#opened;
  }

  /** The parts of a coalition mostly repeat one declaration. */
  #declare(declaration: Parameters<typeof declareSkill>[0]): AnySkill {
    const text = JSON.stringify(declaration, (_, field) =>
      typeof field === 'bigint' ? Number(field) : field,
    );
    const known = this.#declared.get(text);
    if (known !== undefined) return known;

    const skill = declareSkill(JSON.parse(text)) as AnySkill;
    if (this.#declared.size >= declaredMax) this.#declared.clear();
    this.#declared.set(text, skill);
    return skill;
  }
}
