/** Declares how a call with a key records each member of `self`. A member without an entry does not compile. */

import { fieldsOf } from '../../../protocol/fields-of.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { QueryResult } from '../../../protocol/sources/index.ts';
import { deadlineIn } from '../../scope/index.ts';
import { readScope, runInScope, type Scope } from '../handlers/handler-scope.ts';
import { receiptOf } from '../ratings/receipts.ts';
import type { AgentRef, GraphClaim, Self } from '../types.ts';
import { hideCertificate } from '../votes/hold-vote.ts';

/** Records a method as one step. `{}` suits a method whose arguments and result are data. */
export interface Recording<Given extends unknown[], Result> {
  /** What identifies the step. @default the arguments, without a `signal` */
  input?(...given: Given): unknown;
  /** The step's name in the history. @default the first argument, if that is a text */
  name?(...given: Given): unknown;
  /** Shown in the history instead of the result. */
  summarize?(result: Result): string;
  /** Gets a recorded result or error, before the handler does. */
  onReplay?(outcome: PromiseSettledResult<Result>): void;
  /** Adds to a result what cannot be stored. */
  restore?(result: Result): Result;
}

/** `itself`: the method calls the journal. `never`: it neither acts on the mesh nor reads it. */
type Declared<Member> =
  | 'itself'
  | 'never'
  | (Member extends (...given: infer Given) => Promise<infer Result>
      ? Recording<Given, Result>
      : { readonly members: Declarations<Member> });
type Declarations<Owner> = { readonly [Name in keyof Owner]-?: Declared<Owner[Name]> };

/** The DID of an instance would differ between replicas. */
const identifyVoter = (voter: AgentRef) =>
  fieldsOf(voter).identity ?? fieldsOf(voter).name ?? fieldsOf(voter).did ?? voter;

export const recordedMethods: Declarations<Self> = {
  name: 'never',
  did: 'never',
  signal: 'never',
  agent: 'never',
  log: 'never',
  measure: 'never',
  count: 'never',
  sample: 'never',
  think: 'never',

  call: 'itself',
  map: 'itself',
  stream: 'itself',
  submit: 'itself',
  tool: 'itself',
  step: 'itself',
  streamStep: 'itself',
  fetch: 'itself',
  approval: 'itself',
  askUser: 'itself',
  sleep: 'itself',
  llm: 'itself',
  modelClient: 'itself',
  formCoalition: 'itself',

  find: { summarize: (peers) => peers.map(({ name }) => name).join(', ') },
  broadcast: { summarize: (offers) => offers.map(({ name, offer }) => `${name}: ${offer}`).join('; ') },
  publish: { input: (topic, message) => ({ topic: topic?.name, message }), name: (topic) => topic?.name },
  decide: {
    input: (init) => ({
      ...init,
      voters: [init?.voters ?? []].flat().map(identifyVoter),
      timeoutMs: undefined,
    }),
    name: (init) => init?.question,
    summarize({ outcome, ballots, missing }) {
      const cast = Object.entries(ballots).map(
        ([name, choice]) => `${name}: ${choice.join(' ') || 'abstains'}`,
      );
      return `${outcome} (${[...cast, ...missing.map((name) => `${name}: no ballot`)].join(', ')})`;
    },
    restore: hideCertificate,
  },
  rate: {
    input: (work, verdict) => ({ receipt: receiptOf(work), verdict }),
    name: (work) => fieldsOf(receiptOf(work)).subject,
  },
  graph: {
    members: {
      claim: {},
      set: {},
      get: {
        input: (subject, predicate, options) =>
          describeArguments(subject, predicate, ...(options?.waitFor ? [options.waitFor] : [])),
        summarize: (belief) => (belief ? `${JSON.stringify(belief.value)} (${belief.status})` : 'no value'),
      },
      relate: {},
      attest: {},
      retract: {},
      erase: {},
      query: { summarize: summarizeClaims },
    },
  },
  sources: {
    members: {
      catalogue: {},
      query: { summarize: summarizeRows },
      grep: {},
      follow: {},
      open: {},
      lookup: {},
      match: {},
      changes: {},
    },
  },
  traces: { members: { deposit: {}, sense: {} } },
};

function summarizeClaims(claims: readonly GraphClaim[]): string {
  const lines = claims.map(({ text, support, dispute }) => `${text} (${support} for, ${dispute} against)`);
  return lines.join('; ') || 'no claims';
}

/** A scripted result may lack fields. */
function summarizeRows({ rows = [], coverage }: Partial<QueryResult>): string {
  const count = `${countOf(rows.length, 'row')}${coverage?.isComplete === false ? ' (incomplete)' : ''}`;
  return rows.length === 0 ? count : `${count}, starting with ${JSON.stringify(rows[0])}`;
}

/** Returns `methods`, with a wrapper around each method that has a `Recording`. */
export function recordMethods<Owner extends object>(
  methods: Owner,
  declarations: Declarations<Owner>,
  bound: Scope | undefined,
  prefix = '',
): Owner {
  const entries = Object.entries(methods).map(([name, member]) => {
    const declared = Reflect.get(declarations, name) as string | object;
    if (typeof declared === 'string') return [name, member];
    if ('members' in declared) {
      return [name, recordMethods(member, declared.members as never, bound, `${name}.`)];
    }
    return [name, recordMethod(`${prefix}${name}`, member, declared, bound)];
  });
  return Object.fromEntries(entries);
}

export function recordMethod<Given extends unknown[], Result>(
  kind: string,
  method: (...given: Given) => Promise<Result>,
  {
    input = describeArguments,
    name = (...given) => given[0],
    summarize,
    onReplay,
    restore,
  }: Recording<Given, Result>,
  bound: Scope | undefined,
): (...given: Given) => Promise<Result> {
  return async (...given) => {
    const scope = readScope(bound);
    const journal = scope?.journal;
    if (scope === undefined || journal === undefined || journal.isCleaningUp) return method(...given);

    const label = name(...given);
    const { result, fields } = await journal.run<{ result: Result; fields: object | undefined }>(
      {
        parent: scope.step,
        name: `self.${kind}`,
        input: input(...given),
        note: { kind, name: typeof label === 'string' ? label : '' },
        summarize: (made) => summarize?.(made.result),
        onReplay: async (made) => onReplay?.({ status: 'fulfilled', value: made.result }),
        onReplayError: (reason) => onReplay?.({ status: 'rejected', reason }),
      },
      async (step) => {
        // The calls that the method makes are no steps of their own.
        const inner = {
          ...scope,
          journal: undefined,
          within: { journal, step },
          deadlineAt: deadlineIn(scope),
        };
        const made = await runInScope(inner, () => method(...given));
        return { result: made, fields: readListFields(made) };
      },
    );

    for (const [key, value] of Object.entries(fields ?? {})) Object.defineProperty(result, key, { value });
    return restore?.(result) ?? result;
  };
}

function describeArguments(...given: unknown[]): unknown {
  const withoutSignal = (argument: unknown) =>
    fieldsOf(argument).signal instanceof EventTarget
      ? { ...fieldsOf(argument), signal: undefined }
      : argument;
  return { ...given.map(withoutSignal) };
}

/** A list may have fields such as `isCut`, which JSON would lose. */
function readListFields(list: unknown): object | undefined {
  if (!Array.isArray(list)) return undefined;
  const names = Object.getOwnPropertyNames(list).slice(list.length + 1);
  return Object.fromEntries(names.map((name) => [name, Reflect.get(list, name)]));
}
