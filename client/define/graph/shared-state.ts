/** The claims and traces of the `commons`: writing and reading them, and reacting to those of others. */

import * as z from 'zod';
import { traceAmountMax } from '../../../crdt/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { AmpError } from '../../../protocol/errors.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { toCanonicalJson } from '../../../protocol/signing/canonical.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { mendTexts } from '../../../protocol/text/mend-texts.ts';
import { delayMsMax } from '../../calls/index.ts';
import { type Agent, senseTraces, sleep, unlessAborted } from '../../connection/index.ts';
import { type Known, openMemory, ownEntriesOf, setWriteWarner, toListed } from '../../graph/index.ts';
import { signalIn } from '../../scope/index.ts';
import { fitMin } from '../../work/index.ts';
import type { NoteActivity } from '../agent/activity.ts';
import { checkOptions, fail } from '../agent/options.ts';
import { whenUp } from '../agent/reconnect.ts';
import { describeNextEvent, noteClaimChain } from '../events/chains.ts';
import { readScope, type Scope } from '../handlers/handler-scope.ts';
import { waitIn } from '../handlers/wait-in.ts';
import { claimStatuses, type Graph, type GraphClaim, type Self, type Traces } from '../types.ts';
import { awaitBelief } from './await-belief.ts';
import { planReport, readBelief } from './beliefs.ts';
import type { BeliefWait } from './graph-types.ts';
import {
  isOwnClaim,
  OwnClaims,
  pageClaimsMax,
  space,
  standingStatuses,
  types,
  writeClaim,
} from './own-claims.ts';

const text = z.string().optional();
const rememberedMax = 10_000;
/** The limits of crdt/traces/trace-view.ts. */
const halfLifeMinMs = 100;
const halfLifeMaxMs = 30 * 24 * 3_600_000;
/** Time for the other agents' support to arrive. */
const supportMs = 2_000;
const sameNodeHint =
  'A claim stays a hypothesis, because its supporters share a node with each other or with its author. Spread them over more nodes, or start the nodes with `--independence model`.';
const replicasHint =
  'A claim stays a hypothesis, because its supporters are replicas of one agent, which count once. Add a checker with another name.';
const movedHint = (name: string) =>
  `A claim stays a hypothesis, because ${name} has moved, so that the claim's author and supporters use too few nodes. Restart ${name} once its own node is back.`;
const partialValueHint =
  'A claim replaces or contests another only if it has a `subject`, a `predicate` and a `value`.';
const knownFactHint = 'A repeated claim is already a fact, so `onFact` does not run for it again.';
const cutHint =
  'This node sends only the 1,000 strongest traces of a prefix. Upgrade it, or use longer prefixes.';
const overdraftHint =
  'A negative amount exceeds the trace of its kind, so it cancels later deposits. To repel agents, deposit another `kind`.';

/** A trace's location, or a prefix of it. */
export const traceLocation = z
  .string()
  .min(1)
  .max(160)
  .refine(
    (location) => !location.includes('*'),
    '"*" is not a wildcard. A prefix such as "rooms/" matches all that starts with it',
  );

const locationShape = { location: traceLocation };
const prefixShape = { prefix: traceLocation };
/** The limits of crdt/graph/graph-entry.ts. */
export const topicShape = { subject: z.string().min(1).max(256), predicate: z.string().min(1).max(128) };
export const beliefWaitShape = {
  waitFor: z.enum(['value', 'fact']).optional(),
  timeoutMs: z.int().positive().max(delayMsMax).optional(),
};
const reportTextMax = 1_000;
export const claimOptions = {
  subject: text,
  predicate: text,
  value: z.json().optional(),
  expiresInMs: z.int().positive().optional(),
};
export const queryShape = {
  text,
  status: z.enum(claimStatuses).optional(),
  subject: text,
  predicate: text,
  limit: z.int().optional(),
};
export const depositOptions = z.strictObject({
  kind: z
    .string()
    .regex(/^[a-z0-9-]{1,32}$/, 'expected up to 32 lower-case letters, digits and "-"')
    .optional(),
  amount: z.number().min(-traceAmountMax).max(traceAmountMax).optional(),
  halfLifeMs: z.int().min(halfLifeMinMs).max(halfLifeMaxMs).optional(),
});

function toClaim({
  id,
  author,
  body,
  status,
  support,
  dispute,
  lacks,
  similarity,
  score,
}: Known): GraphClaim {
  const { text, subject, predicate, value } = body;
  const head = { id, text, author: author as Did, status: status as GraphClaim['status'] };
  const claim = { ...head, subject, predicate, value, support, dispute, lacks, similarity, score };
  return noteClaimChain(claim, body.chain);
}

/** A handler may take longer than the claim that it judges. */
function noteIfExpiring(agent: Agent, { id, expiresAt }: Known): void {
  if (expiresAt !== undefined) ownEntriesOf(agent).remember(`expiring ${id}`, '');
}

/** The field by which a claim or a deposit continues the running handler's chain. */
function continueChain(agent: Agent, scope: Scope | undefined): { readonly chain?: string } {
  const chain = describeNextEvent(readScope(scope), agent.name);
  return chain === undefined ? {} : { chain };
}

/** The node at which each agent has started. */
const firstNodes = new WeakMap<Agent, string>();

export function openGraph(
  agent: Agent,
  signal: AbortSignal,
  note: NoteActivity,
  hint: (line: string) => void,
  scope?: Scope,
): Graph {
  const memory = openMemory(agent, space);
  const idOf = (id: unknown) => (typeof id === 'string' ? id : fail('Name a claim by its `id`.'));

  const ownClaims = new OwnClaims(agent, signal, note);
  if (!firstNodes.has(agent)) firstNodes.set(agent, agent.node);
  setWriteWarner(agent, hint);
  const hasMoved = () => agent.node !== firstNodes.get(agent);

  async function get(subject: string, predicate: string, options: Partial<BeliefWait> = {}) {
    const topic = { subject, predicate };
    checkOptions('graph.get', topic, topicShape);
    checkOptions('graph.get', options, beliefWaitShape);
    const { waitFor, timeoutMs } = options;
    if (waitFor === undefined && timeoutMs !== undefined) {
      fail('graph.get: `timeoutMs` needs `waitFor`.', 'memory');
    }

    const running = readScope(scope);
    const counted = await (waitFor === undefined
      ? readBelief(agent, signal, topic)
      : waitIn(running, 'work', () =>
          awaitBelief(agent, signalIn(running, signal), topic, { waitFor, timeoutMs }),
        ));
    if (counted === undefined) return undefined;

    const [first, ...rivals] = [counted, ...counted.rivals].map(
      ({ value, status, agents, against, at, claim }) => {
        noteIfExpiring(agent, claim);
        return { value, status, agents, against, at, claim: toClaim(claim) };
      },
    );
    return { ...first!, rivals };
  }

  async function explainDiscount(id: string): Promise<void> {
    await sleep(supportMs, signal);
    const [known] = await unlessAborted(memory.query({ ids: [id] }), signal);
    if (!known?.lacks?.includes('another node')) return;

    const counted = Math.max(1, known.support);
    const authors = known.attestations
      .filter(({ stance }) => stance === 'support')
      .map(({ author }) => author);
    if (authors.length <= counted) return;

    const listed = await unlessAborted(agent.listAgents(authors.slice(0, 1_000) as Did[]), signal);
    const identities = new Map<string, string | undefined>(
      listed.map(({ did, identity }) => [did, identity]),
    );
    const agentCount = new Set(authors.map((author) => identities.get(author) ?? author)).size;
    if (agentCount <= counted) hint(replicasHint);
    else hint(hasMoved() ? movedHint(agent.name) : sameNodeHint);
  }

  function warnIfDiscounted(id: string): void {
    explainDiscount(id).catch((error: AmpError) => signal.aborted || agent.report(error));
  }

  /** Supporters look for the cause themselves, but cannot know that the author has moved. */
  function checkAfterMove(id: string): string {
    if (hasMoved()) warnIfDiscounted(id);
    return id;
  }

  return {
    async claim(said, details = {}) {
      if (typeof said !== 'string') fail('`graph.claim` takes a text, and then its details.');
      checkOptions('graph.claim', details, claimOptions);
      const { expiresInMs, ...about } = details;
      const { subject, predicate, value } = about;
      const cause = continueChain(agent, scope);

      if (subject === undefined || predicate === undefined || value === undefined) {
        if (predicate !== undefined || value !== undefined) hint(partialValueHint);
        const expiry = expiresInMs !== undefined && { expiresAt: Date.now() + expiresInMs };
        const id = await writeClaim(memory, { type: 'fact', text: said, ...about, ...expiry, ...cause });
        note(`claims …${id.slice(-6)}`, { isDetail: true });
        return checkAfterMove(id);
      }

      const statement = { text: said, subject, predicate, value: mendTexts(value), expiresInMs, ...cause };
      const id = await ownClaims.replace(statement, async (own, repeatable) => {
        const same = repeatable.find(({ body }) => body.text === said);
        if (same?.status === 'fact') hint(knownFactHint);
        // The claims that this agent has ended with `set` must not return.
        return { same, endsClaims: own.find(({ body }) => body.endsClaims)?.body.endsClaims };
      });
      return checkAfterMove(id);
    },
    async set(subject, predicate, given, details = {}) {
      checkOptions('graph.set', { subject, predicate, value: given }, { ...topicShape, value: z.json() });
      const value = mendTexts(given);
      const about = { subject, predicate, value };
      checkOptions('graph.set', details, { text, expiresInMs: claimOptions.expiresInMs });

      const described = cutText(`${subject} ${predicate}: ${toCanonicalJson(value)}`, reportTextMax);
      const statement = {
        ...about,
        text: details.text ?? described,
        expiresInMs: details.expiresInMs,
        ...continueChain(agent, scope),
      };
      const id = await ownClaims.replace(statement, async (_own, repeatable) =>
        planReport(value, await readBelief(agent, signal, about), repeatable),
      );
      return checkAfterMove(id);
    },
    get: get as Graph['get'],
    async relate(kind, from, to) {
      checkOptions('graph.relate', { kind }, { kind: z.string() });
      return memory.relate(kind, idOf(from), idOf(to));
    },
    async attest(id, stance) {
      checkOptions('graph.attest', { stance }, { stance: z.enum(['support', 'dispute']) });
      const ids = [idOf(id)];
      const [known] = await unlessAborted(memory.query({ ids }), signal);
      if (known?.author === agent.did) {
        fail('An agent cannot attest its own claim. To withdraw the claim, use `graph.retract`.');
      }

      try {
        await memory.attest(id, stance);
      } catch (error) {
        const hasExpired = isErrorNamed(error, 'unknown-entity') && ownEntriesOf(agent).has(`expiring ${id}`);
        if (!hasExpired) throw error;
        return note(`does not ${stance} the claim …${id.slice(-6)}, which has expired`);
      }

      note(`${stance}s the claim …${id.slice(-6)}`, { isDetail: true });
      if (stance === 'support' && known?.lacks?.includes('another node')) warnIfDiscounted(id);
    },
    async retract(id) {
      await memory.retract(idOf(id));
      ownClaims.noteEnded(id);
    },
    async erase(id) {
      const erased = await memory.erase(idOf(id));
      ownClaims.noteEnded(id);
      return erased;
    },
    async query(init = {}) {
      checkOptions('graph.query', init, queryShape);
      const { subject, predicate, limit } = init;
      const filter = {
        space,
        types,
        subject,
        predicate,
        statuses: init.status ? [init.status] : standingStatuses,
      };
      const asked = { type: 'query', what: 'graph', text: init.text, filter, limit };
      const { items, explain } = await unlessAborted(agent.askNode(asked), signal);
      const found = items as Known[];
      // The node's own filter `min` would turn off its embedding model.
      const matching = found.filter(({ similarity = 1, score = 0 }) => Math.max(similarity, score) >= fitMin);
      return toListed(
        matching.map(toClaim),
        fieldsOf(explain).isCut === true && matching.length === found.length,
      );
    },
  };
}

export function openTraces(
  agent: Agent,
  signal: AbortSignal,
  note: NoteActivity,
  hint: (line: string) => void,
  scope?: Scope,
): Traces {
  const memory = openMemory(agent, space);
  return {
    async deposit(location, init = {}) {
      if (typeof location !== 'string') fail('`traces.deposit` takes a location, and then its options.');
      checkOptions('traces.deposit', { location }, locationShape);
      checkOptions('traces.deposit', init, depositOptions.shape);
      const { kind = 'attention', amount = 1, halfLifeMs = 3_600_000 } = init;
      const cause = continueChain(agent, scope);
      await whenUp(agent, signal);
      // Taking back a deposit that has faded a little is no mistake.
      const covers = (trace: { kind: string; amount: number }) =>
        trace.kind === kind && trace.amount > -amount / 2;
      if (amount < 0 && !(await unlessAborted(memory.sense(location), signal)).some(covers)) {
        hint(overdraftHint);
      }
      await memory.deposit({
        location,
        kind,
        amount,
        halfLifeMs,
        ...cause,
      });
      note(`leaves a trace at ${location}: ${kind} ${amount}`);
    },
    async sense(prefix) {
      if (prefix !== '') checkOptions('traces.sense', { prefix }, prefixShape);
      const traces = await unlessAborted(senseTraces(agent, space, prefix, true), signal);
      if (traces.isCut) hint(cutHint);
      return traces.filter(({ amount }) => amount > 0).sort((a, b) => b.amount - a.amount);
    },
  };
}

/** Reports each new claim and each new fact once, also those that arrive while the agent is disconnected. */
export function watchClaims(
  { agent, signal }: Self,
  listener: (kind: 'claim' | 'fact', claim: GraphClaim) => void,
): () => void {
  /** The creation time of each reported claim. */
  const seen = new Map<string, number>();
  /** Earlier claims are from before the start, or may have been reported and forgotten. */
  let fromMs = Date.now();
  function report(kind: 'claim' | 'fact', known: Known): void {
    if (seen.has(`${kind} ${known.id}`)) return;
    seen.set(`${kind} ${known.id}`, known.at);

    if (seen.size > rememberedMax) {
      const [oldest, atMs] = seen.entries().next().value!;
      seen.delete(oldest);
      fromMs = Math.max(fromMs, atMs + 1);
    }
    noteIfExpiring(agent, known);
    listener(kind, toClaim(known));
  }
  function see(known: Known, isNew: boolean, wasFact: boolean): void {
    const isNews = isNew && known.author !== agent.did && known.status !== 'retracted';
    if (isNews && known.identity === undefined) {
      report('claim', known);
    } else if (isNews) {
      isOwnClaim(agent, signal, known).then(
        (isOwn) => isOwn || report('claim', known),
        (error: AmpError) => signal.aborted || agent.report(error),
      );
    }
    if (!wasFact && known.status === 'fact') report('fact', known);
  }
  async function catchUp(): Promise<void> {
    // Reporting the missed claims makes the agent forget others, which later pages may hold.
    const reported = new Set(seen.keys());
    const query = { types, statuses: standingStatuses, fromMs, limit: pageClaimsMax };
    const memory = openMemory(agent, space);

    for (let cursor = {}; ;) {
      const page = await unlessAborted(memory.query({ ...query, ...cursor }), signal);
      for (const known of page) {
        see(known, !reported.has(`claim ${known.id}`), reported.has(`fact ${known.id}`));
      }
      if (!page.isCut || page.length === 0) return;
      cursor = { after: page.at(-1)!.id };
    }
  }
  const endings = [
    openMemory(agent, space).subscribe(
      { types },
      ({ entity, before }) => entity && see(entity, before === undefined, before === 'fact'),
    ),
    agent.on('up', () => void catchUp().catch(agent.report)),
  ];
  return () => {
    for (const end of endings) end();
  };
}
