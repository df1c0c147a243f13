/** What the agents share: two skills, the form of a hypothesis, and the form of the runbook. */
import { defineSkill, type RecordFollower } from 'ampmesh';
import * as z from 'zod';

/** The `value` of a claim whose `subject` is an incident. It holds if its query returns a row. */
export const Hypothesis = z.object({
  sql: z.string(),
  since: z.string().optional(),
  on: z.string().optional(),
  /** Only the rows of machines whose requests fail count. */
  onlyFailing: z.boolean().optional(),
  remedy: z.string().nullish(),
});
export type Hypothesis = z.infer<typeof Hypothesis>;
export type Evidence = Omit<Hypothesis, 'remedy'>;
export type Finding = Hypothesis & { readonly cause: string };

/** `symptom` is the most frequent failure, such as `500 /checkout`. */
export const Incident = z.object({ id: z.string(), symptom: z.string() });
export type Incident = z.infer<typeof Incident>;

export const investigate = defineSkill({
  name: 'investigate',
  description: 'Investigates the cause of an incident',
  input: Incident,
  output: z.object({ claims: z.array(z.string()) }),
  idempotent: true,
  llm: 'hide',
});

export interface ServiceState {
  closedAt: number;
  /** By symptom. They are recalled from here, because any member can write to the knowledge graph. */
  findings: Record<string, Finding>;
  /** The incident that a person has. */
  handover?: { symptom: string; at: number; tried: string[] } | undefined;
}

/** Its key is the service, so a service has one incident at a time. */
export const respond = defineSkill({
  name: 'respond',
  description: 'Responds to an alarm',
  input: z.object({ raisedAt: z.number() }),
  state: { name: 'on-call', initial: { closedAt: 0, findings: {} } as ServiceState },
  llm: 'hide',
});

/** The option of a vote that chooses no remedy. */
export const noRemedy = 'none';

export interface Runbook {
  readonly service: string;
  /** The machines with its access logs. */
  readonly on: string;
  /** The lines that raise the alarm, by the name of their watcher. */
  readonly watchers: Readonly<Record<string, Omit<RecordFollower, 'handle'>>>;
  readonly specialists: Readonly<Record<string, Speciality>>;
  /** Anybody may bid and post hypotheses, but only these agents vote. Four tolerate one that lies. */
  readonly voters: readonly string[];
  /** The preferred one comes first. None is chosen unless the query `requires` returns a row. */
  readonly remedies: Readonly<Record<string, { readonly requires: Evidence; readonly undo?: string }>>;
  readonly teamSize: number;
  /** How many queries a specialist's LLM may try. */
  readonly llmQueries: number;
  /** The time for a remedy to take effect, and then the time for which the service is observed. */
  readonly settleMs: number;
  /** Runs a remedy or its `undo`. After a crash it may get the same `key` again, and must then do nothing. */
  act(action: string, key: string, failingMachines: readonly string[]): Promise<void>;
  page(text: string, key: string): Promise<void>;
}

export interface Speciality {
  /** It bids high for these symptoms. */
  readonly symptoms: RegExp;
  readonly checks: readonly Finding[];
}
