/** The steps in which `rows.ts` writes its handlers. They are JSON, so that both players can run them. */
import type { Spending } from '../../../../protocol/budget/spending.ts';

/** The skills `run`, `draft` and `file` have state, and `guess` is idempotent. */
export type SkillName = 'take' | 'audit' | 'price' | 'lead' | 'run' | 'draft' | 'file' | 'guess';

interface RequestInit {
  readonly budget?: Spending;
  readonly seconds?: number;
  readonly key?: string;
}

interface HireInit extends RequestInit {
  readonly attempts?: number;
  /** Runs for each finished part, as a recorded step in a durable run. */
  readonly logsParts?: boolean;
  /** Runs as the handler `check`, which then passes `ok`, throws at `short`, and refuses anything else. */
  readonly check?: Step;
  readonly prefer?: 'price';
  /** Rates each result as right if it is `ok`: at once, or at the step `rateLate` from a receipt that was JSON. */
  readonly rates?: 'now' | 'late';
}

interface VoteInit extends RequestInit {
  /** The vote is then rated with `yes` as the right option, and logs its weights. */
  readonly record?: string;
}

export type Step =
  | { readonly op: 'sleep' | 'throw' | 'broadcast'; readonly seconds: number }
  | { readonly op: 'think'; readonly count: number; readonly seconds: number }
  | { readonly op: 'log'; readonly text: string }
  | { readonly op: 'all' | 'inTurn' | 'background' | 'catch' | 'repeat'; readonly of: readonly Step[] }
  | { readonly op: 'cancel'; readonly seconds: number; readonly of: readonly Step[] }
  | ({ readonly op: 'call' | 'submit'; readonly skill: SkillName } & RequestInit)
  | ({ readonly op: 'hire'; readonly parts: readonly SkillName[] } & HireInit)
  | ({ readonly op: 'vote'; readonly voters: readonly string[] } & VoteInit)
  | { readonly op: 'rateLate' }
  | { readonly op: 'crash' | 'restart' | 'freeze' | 'thaw'; readonly machine: number }
  | { readonly op: 'upgrade' | 'crashReplica'; readonly agent: string };

export interface AgentRow {
  readonly name: string;
  /** Its machine, or those of its replicas. @default 1 */
  readonly on?: number | readonly number[];
  /** Each handler logs `SKILL begins`, and at its end `SKILL ends`, `SKILL fails` or `SKILL is cancelled`. */
  readonly skills?: Partial<Record<SkillName, Step>>;
  /** `null` declines. @default 0.6 */
  readonly confidence?: number | null;
  readonly concurrency?: number;
  readonly price?: number;
  /** The results of its runs, in turn. The last one is repeated. @default ['ok'] */
  readonly answers?: readonly string[];
  /** @default yes */
  readonly choice?: 'no';
  /** These log as skills do, under the names `bid`, `ballot` and `offer`. */
  readonly bid?: Step;
  readonly ballot?: Step;
  readonly offer?: Step;
  readonly start?: Step;
}

/** What a player has seen. A request logs its outcome, such as `hired shop; billed 3; unknown shop`. */
export interface Played {
  /** As `agent: text`. */
  readonly logs: readonly string[];
  readonly warnings: readonly string[];
  /** The `work.id` of each run of a skill without state. */
  readonly ids: readonly string[];
  /** The LLM calls that began, and that ended. */
  readonly asked: number;
  readonly answered: number;
}

export interface Row {
  readonly name: string;
  readonly agents: readonly AgentRow[];
  /** What the test's user does, on machine 0 of three. */
  readonly script: Step;
  check(played: Played): void;
}

export const sleep = (seconds: number): Step => ({ op: 'sleep', seconds });
export const fail = (seconds = 0.5): Step => ({ op: 'throw', seconds });
export const think = (count: number, seconds = 1): Step => ({ op: 'think', count, seconds });
export const log = (text: string): Step => ({ op: 'log', text });
export const all = (...of: Step[]): Step => ({ op: 'all', of });
export const inTurn = (...of: Step[]): Step => ({ op: 'inTurn', of });
/** Nobody awaits it. It logs `background ends`, or the code of its error. */
export const background = (...of: Step[]): Step => ({ op: 'background', of });
/** Logs the code of an error, and goes on. */
export const caught = (...of: Step[]): Step => ({ op: 'catch', of });
export const repeat = (...of: Step[]): Step => ({ op: 'repeat', of });
/** Cancels one request or LLM call: with a signal in TypeScript, and as a task in Python. */
export const cancelAfter = (seconds: number, step: Step): Step => ({ op: 'cancel', seconds, of: [step] });
export const call = (skill: SkillName, init?: RequestInit): Step => ({ op: 'call', skill, ...init });
export const submit = (skill: SkillName): Step => ({ op: 'submit', skill, key: 'a' });
export const hire = (parts: SkillName[], init?: HireInit): Step => ({ op: 'hire', parts, ...init });
export const vote = (voters: string[], init?: VoteInit): Step => ({ op: 'vote', voters, ...init });
export const rateLate: Step = { op: 'rateLate' };
export const broadcast = (seconds: number): Step => ({ op: 'broadcast', seconds });
export const onMachine = (op: 'crash' | 'restart' | 'freeze' | 'thaw', machine: number): Step => ({
  op,
  machine,
});
export const upgrade = (agent: string): Step => ({ op: 'upgrade', agent });
/** Ends the replica that has last begun a skill, and starts another in its place. */
export const crashReplica = (agent: string): Step => ({ op: 'crashReplica', agent });
