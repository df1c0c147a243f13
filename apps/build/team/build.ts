/**
 * A build's record: one task in the queue `board.builds`, named after the build's board. Its input is what the user
 * approved, its checkpoint has the plans, its notes have what each member spent, and its result is the report. The lease on
 * it admits one lead at a time.
 */
import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { type Agent, createAgentKey, readAgentKey } from '../../../client/connection/index.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { TaskRecord, TaskShown } from '../../../protocol/queue/task-record.ts';
import { addSpending, type Spending } from '../../jobs/job/index.ts';
import { Board, boardNamePattern } from '../board/board.ts';
import { branchQueueOf, branchTaskId, commitSchema, ensureBranch } from '../board/branch.ts';
import { git } from '../git/index.ts';
import { networkChoices } from '../sandbox/index.ts';
import { listPlannedTasks, type Plan, planSchema } from './plan.ts';
import { testCountsSchema } from './test-counts.ts';

export const leadStage = 'lead';
const queueName = 'board.builds';
const amount = z.number().min(0).exactOptional();
const spending = z.object({ tokens: amount, cost: amount, calls: amount });
const stateSchema = z.object({ plans: z.array(planSchema).min(1), spent: z.record(z.string(), spending) });
const termsSchema = z.object({
  goal: z.string(),
  base: commitSchema,
  branch: z.string(),
  /**
   * The user's checks. A gate passed at the start, so every commit must pass it. The other checks must pass at the
   * end.
   */
  tests: z.array(z.object({ command: z.string(), isGate: z.boolean(), counts: testCountsSchema.optional() })),
  setup: z.string().optional(),
  protect: z.array(z.string()),
  network: z.enum(networkChoices),
  budget: spending,
  replans: z.int(),
});
/** `key` owns the build's tasks and nothing else. Every member has it, so that a new lead can cancel them. */
const inputSchema = z.object({
  format: z.literal(1),
  terms: termsSchema,
  key: z.string(),
  state: stateSchema,
});

export type BuildTerms = z.infer<typeof termsSchema>;
type BuildState = z.infer<typeof stateSchema>;

const openRecords = (agent: Agent) => new Board(queueName, { agent: async () => agent });

/** Copies the history of the repository into the mesh, and records the build. `name` is the name of its board. */
export async function startBuild(
  agent: Agent,
  init: { name: string; repository: string; terms: BuildTerms; plan: Plan; spent: Spending },
): Promise<Build> {
  const { name, repository, terms, plan, spent } = init;
  const owner = await createAgentKey();
  const connection = { agent: async () => agent, owner };
  await ensureBranch(new Board(name, connection), repository, terms.base);
  const link = await new Board(queueName, connection).link();
  const input = {
    format: 1,
    terms,
    key: await owner.export(),
    state: { plans: [plan], spent: { first: spent } },
  };
  const task = { id: name, label: oneLine(terms.goal, 200), stage: leadStage, tries: 100 };
  await link.call('add', { tasks: [{ ...task, ...(await link.pack(input)) }] });
  return Build.open(agent, name);
}

/** Refuses a token before any LLM call is paid for. @throws AmpError AMP-1212 if it may not claim tasks */
export async function checkMayBuild(agent: Agent): Promise<void> {
  await (await openRecords(agent).link()).call('claim', { count: 0 });
}

export async function listBuilds(
  agent: Agent,
  states: readonly TaskRecord['state'][],
): Promise<TaskRecord[]> {
  const all = await Promise.all(states.map((state) => Array.fromAsync(openRecords(agent).list(state))));
  return all.flat().filter(({ id }) => boardNamePattern.test(id));
}

export class Build {
  readonly agent: Agent;
  readonly terms: BuildTerms;
  readonly board: Board;
  readonly records: Board;
  state: BuildState;
  readonly #member = randomBytes(6).toString('hex');
  readonly #commits = new Map<string, string>();
  #checkpointCount = 0;
  #reported: Promise<unknown> = Promise.resolve();

  private constructor(agent: Agent, board: Board, { terms, state }: z.infer<typeof inputSchema>) {
    this.agent = agent;
    this.terms = terms;
    this.board = board;
    this.records = new Board(queueName, board.connection);
    this.state = state;
  }

  /** @throws AmpError AMP-1007 for a record of another format */
  static async open(agent: Agent, name: string): Promise<Build> {
    const records = openRecords(agent);
    const { input } = await records.call('show', { id: name });
    const read = inputSchema.safeParse(await (await records.link()).unpack(input)).data;
    if (read === undefined) {
      throw new AmpError('AMP-1007', `The build ${name} has a format that this release cannot read.`);
    }
    const board = new Board(name, { agent: async () => agent, owner: await readAgentKey(read.key) });
    const build = new Build(agent, board, read);
    await build.refresh();
    return build;
  }

  get tasks() {
    return listPlannedTasks(this.state.plans);
  }

  get design(): Plan['design'] {
    return this.state.plans.at(-1)!.design;
  }

  get spent(): Spending {
    return Object.values(this.state.spent).reduce(addSpending, {});
  }

  /** Reads the latest plans and spending, and returns the record. */
  async refresh(): Promise<TaskShown> {
    const record = await this.records.call('show', { id: this.board.name });
    const { saved, notes = [], checkpoints } = record;
    const count = checkpoints.at(-1)?.number ?? 0;
    if (saved !== undefined && count > this.#checkpointCount) {
      const { plans, spent } = stateSchema.parse(await (await this.records.link()).unpack(saved));
      if (plans.length > this.state.plans.length) this.state.plans = plans;
      this.state.spent = { ...spent, ...this.state.spent };
      this.#checkpointCount = count;
    }
    for (const { about, text } of notes) {
      const [calls, tokens, cost] = text.split(' ').map(Number);
      const read = spending.safeParse({ calls, tokens, ...(cost && { cost }) }).data;
      if (read !== undefined && about !== this.#member) this.state.spent[about] = read;
    }
    return record;
  }

  /** Charges LLM usage to the build. The other members learn of it within seconds. */
  spend(used: Spending): void {
    const total = addSpending(this.state.spent[this.#member] ?? {}, used);
    this.state.spent[this.#member] = total;
    const note = {
      id: this.board.name,
      about: this.#member,
      text: `${total.calls} ${total.tokens} ${total.cost ?? 0}`,
    };
    // Each note has the total, so the next one makes up for a lost one.
    this.#reported = this.#reported.then(() => this.records.call('tell', note)).catch(() => undefined);
  }

  /** The tasks that are on the board's branch at `commit`, in the order of the plans. */
  async listLanded(repository: string, commit: string) {
    for await (const { id } of this.board.list('done')) {
      if (this.#commits.has(id)) continue;
      const { result } = await this.board.call('show', { id });
      this.#commits.set(id, String((result?.value as { commit?: unknown } | undefined)?.commit));
    }
    const history = new Set((await git(repository, ['rev-list', commit, `^${this.terms.base}`])).split('\n'));
    return this.tasks
      .map((task) => ({ ...task, commit: this.#commits.get(task.boardId) ?? '-' }))
      .filter((task) => history.has(task.commit));
  }

  /** What a commit on top of `base` must pass. The user's checks come first, before other commands can change files. */
  async listChecks(repository: string, base: string, taskId: string | undefined): Promise<string[]> {
    const own = this.tasks.filter(({ boardId }) => boardId === taskId);
    const gates = this.terms.tests.filter(({ isGate }) => isGate).map(({ command }) => command);
    return [
      ...new Set([
        ...gates,
        ...[...own, ...(await this.listLanded(repository, base))].map(({ check }) => check),
      ]),
    ];
  }

  /** Cancels the tasks that have not landed, except those with the ids in `kept`. */
  async cancelTasks(kept: readonly string[] = []): Promise<void> {
    for (const state of ['waiting', 'working'] as const) {
      for (const { id } of await Array.fromAsync(this.board.list(state))) {
        if (!kept.includes(id)) await cancelUnlessDone(this.board, id);
      }
    }
  }

  /** Ends all of the build's tasks, so that the mesh removes them and the history after their retention time. */
  async close(): Promise<void> {
    await cancelUnlessDone(this.records, this.board.name);
    await this.cancelTasks();
    await cancelUnlessDone(branchQueueOf(this.board), branchTaskId);
  }
}

async function cancelUnlessDone(board: Board, id: string): Promise<void> {
  await board.call('cancel', { id }).catch((error: unknown) => {
    if (!isErrorNamed(error, 'wrong-task-state')) throw error;
  });
}
