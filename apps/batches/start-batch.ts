/** Checks a batch and stores it, or its schedule. */
import * as z from 'zod';
import type { Agent } from '../../client/connection/index.ts';
import {
  checkOptions,
  encodeValue,
  makeId,
  openUntypedCaller,
  QueueLink,
  type SkillContract,
  signMandate,
  tagOf,
  type UntypedCaller,
} from '../../client/internal.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import type { Spending } from '../../protocol/budget/spending.ts';
import { utf8, utf8Length } from '../../protocol/bytes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { environmentOf } from '../../protocol/identity/environment.ts';
import { limits } from '../../protocol/limits.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { batchStage, flowsQueue, queueLimits } from '../../protocol/queue/requests.ts';
import { openInputCheck } from './check-inputs.ts';
import { type EarlierBatch, openEarlierResults, type TakeResult } from './reuse-results.ts';
import { type BatchOrder, batchFormat, batchLimits, batchOrderForm, hasEffects } from './stored-batch.ts';

export interface StartBatchInit {
  /** It belongs to its owner. The batch then stays until it is deleted, and starting it again starts nothing. @default a random one */
  readonly name?: string | undefined;
  /** The budget for all LLM calls of the batch. A spent budget pauses the batch. */
  readonly budget?: Spending | undefined;
  /** The inputs that run at once. @default 16, and on local shared models as many as fill their servers */
  readonly concurrency?: number | undefined;
  /** For a skill with a state: the key of each input. @default a new key for each */
  readonly keys?: readonly string[] | undefined;
  /** For each input: values that appear in its result, such as a row's id. The skill does not get them. */
  readonly kept?: readonly Readonly<Record<string, unknown>>[] | undefined;
  /** Calls the skill this often for each input. @default 1 */
  readonly repeat?: number | undefined;
  /** An earlier batch of the same skill and environment, whose done results replace equal calls. The caller vouches that the code is unchanged. */
  readonly reuse?: string | undefined;
  /** For each input. @default 600,000, not counting long waits */
  readonly timeoutMs?: number | undefined;
  /** Starts a new batch at each of these times, unless the previous one still runs. It needs `name`, and the permission "operate". */
  readonly cron?: string | undefined;
  /** @default 'UTC' */
  readonly timezone?: string | undefined;
  /** With `cron`: accepts that a skill with effects acts on the same inputs each time. @default false */
  readonly force?: boolean | undefined;
  /** Names an input in an error. @default its number */
  readonly nameInput?: ((at: number) => string) | undefined;
}

/** As long as a call waits for its skill. A node that has just restarted must first learn of the workers. */
const findMs = 5_000;
/** The wait for a worker that has just left. No work fails for a stall of this length. */
const restartMs = 15_000;
/** The bad inputs that one error names. */
const problemsMax = 5;

const { budget, concurrency, timeoutMs } = batchOrderForm.shape;
export const batchShape = {
  name: z
    .string()
    .regex(/^[\w.-]{1,40}$/, 'expected up to 40 letters, digits and ".", "_", "-"')
    .optional(),
  budget,
  concurrency: concurrency.optional(),
  keys: z.array(z.string()).optional(),
  kept: z.array(z.record(z.string(), z.json())).optional(),
  repeat: z.int().min(1).optional(),
  reuse: z.string().optional(),
  timeoutMs,
  cron: z.string().optional(),
  timezone: z.string().optional(),
  force: z.boolean().optional(),
};

/** As many as a worker runs by default. */
export const concurrencyDefault = 16;

/** The id of a batch, or of its schedule. Two people can both have a batch "night". */
export const idOfBatch = (name: string, owner: string) => `${name}:${owner.slice(-8)}`;

function refuse(what: string, todo?: string): never {
  throw new AmpError('AMP-1502', `${what} Nothing was started.`, {}, undefined, todo);
}

/** Returns the id of the batch or the schedule. @throws AmpError AMP-1502 for a bad input, AMP-2004 if the name has other inputs */
export async function startBatch(
  agent: Agent,
  queueInit: QueueInit,
  skill: string | SkillContract,
  inputs: readonly unknown[],
  { nameInput = (at) => `Input ${at + 1}`, ...init }: StartBatchInit,
  findBatch: (run: string) => Promise<EarlierBatch>,
): Promise<string> {
  checkOptions('A batch', init, batchShape);
  const count = inputs.length * (init.repeat ?? 1);
  checkCount(count);
  if (init.cron !== undefined && init.name === undefined) refuse('A batch with `cron` needs a `name`.');
  if (init.cron !== undefined && init.reuse !== undefined) refuse('A schedule cannot reuse results.');

  const caller = openUntypedCaller(agent, { hint: () => undefined });
  const contract = typeof skill === 'string' ? await caller.find(skill, findMs, restartMs) : skill;
  if (init.cron !== undefined && hasEffects(contract) && init.force !== true) {
    refuse(
      `A schedule keeps its inputs, so ${contract.name} would repeat its effects on them each time.`,
      'Mark the skill `readOnly` or `idempotent`, or add --force (`force: true`).',
    );
  }

  const environment = environmentOf(agent.name);
  const earlier = init.reuse === undefined ? undefined : await findBatch(init.reuse);
  if (earlier !== undefined && (earlier.skill !== contract.name || earlier.environment !== environment)) {
    refuse(`The batch ${earlier.id} has another skill or environment, so its results cannot be reused.`);
  }

  const takeResult = earlier && (await openEarlierResults(earlier));
  const { texts, reusedCount } = await writeInputs(contract, inputs, init, nameInput, takeResult);
  const link = new QueueLink(agent, flowsQueue, queueInit);
  const id = idOfBatch(init.name ?? makeId().slice(-8), (queueInit.owner ?? agent).did);

  const files: FileReference[] = [];
  for (const text of texts) files.push(await agent.blobs.put('inputs.json', 'application/json', utf8(text)));
  const order: BatchOrder = {
    format: batchFormat,
    skill: contract.name,
    environment,
    count,
    reusedCount: earlier && reusedCount,
    concurrency: init.concurrency ?? concurrencyDefault,
    grows: init.concurrency === undefined || undefined,
    budget: init.budget,
    timeoutMs: init.timeoutMs,
    isNamed: init.name !== undefined && init.cron === undefined,
    hasEffects: hasEffects(contract),
    mandates: await signMandates(caller, contract),
  };
  const task = { stage: batchStage, label: describeOrder(order), ...(await link.pack(order, files)) };

  if (init.cron === undefined) {
    await addOnce(link, id, order, task);
  } else {
    await link.call('schedule', {
      name: id,
      cron: init.cron,
      timezone: init.timezone,
      overlap: 'skip',
      task,
    });
  }
  return id;
}

export function checkCount(count: number): void {
  if (count === 0) refuse('There are no inputs.');
  if (count > batchLimits.inputsMax) {
    refuse(`A batch has at most ${batchLimits.inputsMax.toLocaleString('en')} inputs.`, 'Split them.');
  }
}

export async function signMandates(
  caller: UntypedCaller,
  contract: SkillContract,
): Promise<BatchOrder['mandates']> {
  const { agent } = caller;
  const skill = await signMandate(agent, tagOf(contract.name, environmentOf(agent.name)));
  const state = contract.state && (await signMandate(agent, caller.queueOf(contract)));
  return skill && { skill, state };
}

export function describeOrder({ skill, environment, count }: BatchOrder): string {
  const inputs = `${count.toLocaleString('en')} ${count === 1 ? 'input' : 'inputs'}`;
  return `${inputs} for the skill ${skill}${environment && `~${environment}`}`;
}

export function checkTakesKeys(skill: SkillContract, repeat: number): void {
  if (skill.state === undefined) refuse(`The skill ${skill.name} has no state, so it takes no key.`);
  if (repeat > 1) refuse('The samples of an input would share the state of its key.');
}

export const isStateKey = (key: string) =>
  key !== '' && key.isWellFormed() && utf8Length(key) <= queueLimits.stateKeyBytesMax;
export const keyAdvice = `needs a key of 1 to ${queueLimits.stateKeyBytesMax} bytes.`;

/** Returns the texts of the files. */
async function writeInputs(
  skill: SkillContract,
  inputs: readonly unknown[],
  { keys, kept, repeat = 1 }: StartBatchInit,
  nameInput: (at: number) => string,
  takeResult: TakeResult | undefined,
) {
  if (keys !== undefined) checkTakesKeys(skill, repeat);
  if (keys !== undefined && keys.length !== inputs.length) refuse('`keys` must have one key for each input.');
  if (kept !== undefined && kept.length !== inputs.length) {
    refuse('`kept` must have one item for each input.');
  }

  const findProblem = openInputCheck(skill.schemas.input);
  const problems: string[] = [];
  const files: string[][] = [];
  let bytes = 0;
  let reusedCount = 0;

  for (const [at, given] of inputs.entries()) {
    const { value: input } = await encodeValue(nameInput(at), given);
    const key = keys?.[at];
    const problem = findProblem(input);
    if (problem !== undefined) {
      problems.push(`${nameInput(at)} does not fit the skill ${skill.name} (${problem}).`);
    }
    if (problems.length === problemsMax) break;
    if (key !== undefined && !isStateKey(key)) refuse(`${nameInput(at)} ${keyAdvice}`);

    for (let sample = 1; sample <= repeat; sample += 1) {
      const reused = takeResult?.({ input, key });
      if (reused !== undefined) reusedCount += 1;

      const text = JSON.stringify({ input, key, kept: kept?.[at], ...(repeat > 1 && { sample }), reused });
      if ((at * repeat + sample - 1) % batchLimits.inputsOfFile === 0) files.push([]);
      files.at(-1)!.push(text);
      bytes += utf8Length(text);
      if (bytes > batchLimits.bytesMax) {
        refuse(`The inputs are larger than ${batchLimits.bytesMax / 2 ** 20} MiB.`, 'Split them.');
      }
    }
  }
  if (problems.length > 0) refuse(problems.join(' '));

  const texts = files.map((items) => `[${items.join(',')}]`);
  if (texts.some((text) => utf8Length(text) > limits.longBytesMax)) {
    refuse(
      `${batchLimits.inputsOfFile} inputs in a row are larger than ${limits.longBytesMax / 2 ** 20} MiB.`,
      'Split them.',
    );
  }
  return { texts, reusedCount };
}

/** The queue keeps the first task of an id, and ignores later ones. */
async function addOnce(
  link: QueueLink,
  id: string,
  order: BatchOrder,
  task: { readonly files?: readonly FileReference[] | undefined },
): Promise<void> {
  const { items } = await link.call<{ isNew: boolean }>('add', { tasks: [{ id, ...task } as never] });
  if (items[0]!.isNew) return;

  const { input } = (await link.call<{ input: typeof task }>('show', { id })).items[0]!;
  const stored = await link.unpack<BatchOrder>(input as never);
  const identify = ({ skill, environment }: BatchOrder, { files = [] }: typeof task) =>
    [skill, environment, ...files.map(({ sha256 }) => sha256)].join();
  if (identify(stored, input) === identify(order, task)) return;

  const what = `The batch ${id} has another skill, environment or inputs. Nothing was started.`;
  throw new AmpError(
    'AMP-2004',
    what,
    { id },
    undefined,
    'Give this one another name, or delete that batch.',
  );
}
