/** The steps in which the tables of questions, users and events write their handlers. They are JSON, and each gives a text. */
import type { Spending } from '../../../../protocol/budget/spending.ts';

/** `usersFrom` names node 0, on which the test's user runs. A simulated node signs users with its own key. */
export const skills = {
  front: { idempotent: true },
  plan: { idempotent: true },
  book: { idempotent: true },
  wide: { concurrency: 100 },
  desk: { hasState: true },
  stay: { hasState: true },
  who: { hasUsers: true },
  notes: { hasUsers: true, hasState: true },
  items: { hasUsers: true, isStream: true },
} as const;
export type SkillName = keyof typeof skills;

export interface RequestTerms {
  readonly user?: string;
  readonly key?: string;
  readonly seconds?: number;
  readonly budget?: Spending;
  /** `person` is the row's. `lead` answers "Which city?" with an LLM, and passes the other questions on. */
  readonly listener?: 'person' | 'lead';
  /** Records the events under this name. */
  readonly events?: string;
}

export interface CallTerms extends RequestTerms {
  /** @default the handler's own input */
  readonly input?: string;
  readonly idempotencyKey?: string;
  /** With `span`, the call has a `traceparent` of its own, and this `tracestate`. */
  readonly via?: 'mail' | 'tool' | 'stream' | 'submit' | 'span';
  readonly tracestate?: string;
}

export interface HireTerms extends RequestTerms {
  /** It gets the result as its input. That passes if the step's text ends with `z`. */
  readonly check?: Step;
}

export type Step =
  /** The answer, or `none`. */
  | { readonly op: 'ask'; readonly text: string; readonly isNumber?: boolean; readonly seconds?: number }
  | ({ readonly op: 'call'; readonly skill: SkillName } & CallTerms)
  /** The results, with commas between them. */
  | ({ readonly op: 'hire'; readonly parts: readonly SkillName[] } & HireTerms)
  /** `append` adds the input to the state's text, and gives that. `partial` gives nothing. */
  | { readonly op: 'user' | 'input' | 'tracestate' | 'append' | 'throw' }
  | { readonly op: 'say' | 'partial'; readonly text: string }
  | { readonly op: 'sleep'; readonly seconds: number }
  | { readonly op: 'think'; readonly count: number }
  /** `inTurn` joins the texts that are not empty with spaces, and `all` with commas. `catch` gives `failed: MESSAGE`. */
  | { readonly op: 'inTurn' | 'all' | 'catch' | 'background'; readonly of: readonly Step[] }
  /** Runs in the agent's one queue, whose jobs inherit the context of the first. With `isScoped`, the job enters its request. */
  | { readonly op: 'queue'; readonly isScoped: boolean; readonly of: readonly Step[] }
  /** `log` records `NAME: TEXT`. `as` runs as that agent, outside its handlers. `undo` takes a step that `of` reverses. */
  | { readonly op: 'log' | 'as' | 'undo'; readonly name: string; readonly of: readonly Step[] }
  /** Cancels one call, and then gives `stopped`. */
  | { readonly op: 'stop'; readonly seconds: number; readonly of: readonly Step[] }
  /** Makes as many LLM calls through `plan` as are left of 10 in the state, and gives the number so far. */
  | { readonly op: 'spendDaily' }
  /** `vote` asks the agent `voter`. */
  | { readonly op: 'broadcast' | 'vote' | 'publish' | 'heal' }
  | { readonly op: 'crash' | 'restart' | 'cut'; readonly machine: number }
  /** `crashFirst` ends the machine that has first run a skill of an agent whose name begins so. */
  | { readonly op: 'upgrade' | 'crashReplicas' | 'crashFirst'; readonly name: string };

export interface AgentRow {
  readonly name: string;
  /** Its machine, or those of its replicas. @default 1 */
  readonly on?: number | readonly number[];
  readonly skills?: Partial<Record<SkillName, Step>>;
  /** `null` declines. @default 0.6 */
  readonly confidence?: number | null;
  readonly promisedSeconds?: number;
  readonly concurrency?: number;
  /** For TypeScript. */
  readonly bid?: Step;
  readonly ballot?: Step;
  readonly offer?: Step;
  readonly topic?: Step;
  readonly start?: Step;
}

export interface Played {
  /** The script's text, and its duration. */
  readonly result: string;
  readonly seconds: number;
  readonly logs: readonly string[];
  readonly warnings: readonly string[];
  readonly llmCalls: number;
  /** What the person has seen, two seconds after the script's end. */
  readonly person: { readonly asked: number; readonly openMax: number; readonly withdrawn: number };
  /** By name: the events, as AG-UI writes them. */
  readonly events: Readonly<Record<string, readonly Record<string, unknown>[]>>;
}

export interface Row {
  readonly name: string;
  readonly agents: readonly AgentRow[];
  /** The answers are given in turn, and the last one is repeated. @default five minutes for each, and `12A` */
  readonly person?: { readonly seconds: number; readonly answers?: readonly (string | number)[] };
  /** What the test's user does, on machine 0 of three. */
  readonly script: Step;
  check(played: Played): void;
}

export const ask = (text = 'Which seat?', terms?: { isNumber?: boolean; seconds?: number }): Step => ({
  op: 'ask',
  text,
  ...terms,
});
export const call = (skill: SkillName, terms?: CallTerms): Step => ({ op: 'call', skill, ...terms });
export const hire = (parts: SkillName[], terms?: HireTerms): Step => ({ op: 'hire', parts, ...terms });
export const user: Step = { op: 'user' };
export const say = (text: string): Step => ({ op: 'say', text });
export const partial = (text: string): Step => ({ op: 'partial', text });
export const sleep = (seconds: number): Step => ({ op: 'sleep', seconds });
export const think = (count: number): Step => ({ op: 'think', count });
export const inTurn = (...of: Step[]): Step => ({ op: 'inTurn', of });
export const all = (...of: Step[]): Step => ({ op: 'all', of });
export const caught = (...of: Step[]): Step => ({ op: 'catch', of });
export const background = (...of: Step[]): Step => ({ op: 'background', of });
export const log = (name: string, ...of: Step[]): Step => ({ op: 'log', name, of });
export const as = (name: string, ...of: Step[]): Step => ({ op: 'as', name, of });
export const after = (seconds: number, ...of: Step[]): Step => inTurn(sleep(seconds), ...of);
export const times = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at));
