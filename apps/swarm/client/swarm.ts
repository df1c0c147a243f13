/** One agent's connection to a search: it follows the search's claims and traces in the commons, and adds its own. */

import type { Agent, AttachedAgent } from '../../../client/connection/index.ts';
import { type Claim, type Known, openMemory, type SensedMark } from '../../../client/graph/index.ts';
import { sleep, untilAnswered } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { utf8Length } from '../../../protocol/bytes.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import {
  type Entry,
  entryBytesMax,
  entrySchema,
  hashOf,
  type Origin,
  parseValue,
  type SwarmTerms,
  termsSchema,
} from './entries.ts';
import { SwarmView } from './swarm-view.ts';

export type ListedSwarm = Origin & { readonly terms: SwarmTerms };

export const swarmSubject = 'amp:swarm';
/** A page of the largest entries still fits a socket's buffer. */
const pageSize = 100;
/** Nodes send no events when an agent goes offline. */
export const pollMs = 1_000;

export class Swarm {
  readonly agent: Agent;
  readonly id: string;
  readonly view: SwarmView;
  readonly #listeners = new Set<() => void>();
  readonly #endings: (() => void)[] = [];
  #online = { atMs: 0, count: 0, agents: [] as readonly AttachedAgent[] };
  #sensing: Promise<readonly SensedMark[]> | undefined;
  /** The ids of the searches that it continues, the oldest first, and its own. */
  readonly #threads: string[];
  #catchUpCount = 0;

  private constructor(agent: Agent, { terms, ...origin }: ListedSwarm) {
    this.agent = agent;
    this.id = origin.id;
    this.#threads = [origin.id];
    this.view = new SwarmView(terms, origin);
  }

  /** Follows a search until `close` is called. @throws AmpError AMP-2002 if the agent's node does not know it */
  static async open(agent: Agent, id: string): Promise<Swarm> {
    const all = new Map((await listSwarms(agent)).map((listedSwarm) => [listedSwarm.id, listedSwarm]));
    const listed = all.get(id);
    if (listed === undefined) {
      throw new AmpError(
        'AMP-2002',
        `This node knows no search ${id}.`,
        { id },
        undefined,
        'Use a node of the mesh in which it was started.',
      );
    }
    const swarm = new Swarm(agent, listed);
    // An id is a hash of the terms, so the chain has no cycle.
    for (let earlier = listed.terms.continues; earlier; earlier = all.get(earlier)?.terms.continues) {
      swarm.#threads.unshift(earlier);
    }
    swarm.#endings.push(
      ...swarm.#threads.map((thread) =>
        openMemory(agent, 'commons').subscribe({ thread }, ({ entity }) => entity && swarm.#receive(entity)),
      ),
      agent.on('up', () => void swarm.#catchUp().catch(agent.report)),
    );
    await swarm.#catchUp().catch((error: unknown) => {
      swarm.close();
      throw error;
    });
    return swarm;
  }

  /** False while the view may lack entries that the node has. */
  get isCurrent(): boolean {
    return this.agent.isUp && this.#catchUpCount === 0;
  }

  /** Whether the node still lacks entries of other nodes, as it does for a moment after it was away. */
  async isBehind(): Promise<boolean> {
    const { agent, view } = this;
    const asked = { type: 'query', what: 'graph', filter: { space: 'commons', ids: [] } };
    const { complete, explain } = await untilAnswered(agent, () => agent.askNode(asked));
    if (complete === false || 'missingFrames' in fieldsOf(explain)) return true;
    return view.members.values().some(({ node, phase }) => node !== agent.node && phase === 'working');
  }

  close(): void {
    for (const end of this.#endings.splice(0)) end();
  }

  /** Calls `listener` after each new entry. Returns a function that stops it. */
  onChange = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Resolves at the next entry, or after a second. */
  changed(signal: AbortSignal): Promise<void> {
    return sleep(pollMs, signal, this.onChange);
  }

  /** Ends the search for all members. Its result stays. */
  async cancel(): Promise<void> {
    await this.write({ kind: 'end', reason: 'cancelled' });
  }

  /** Resolves with the entry's id once the view has it. Several agents of one node may share a view. */
  async write(entry: Entry, agent = this.agent): Promise<string> {
    const text = entry.kind === 'attempt' ? entry.idea : entry.kind;
    const id = await writeClaim(agent, { type: 'message', thread: this.id, text }, entrySchema.parse(entry));
    if (!this.view.has(id)) await sleep(0);
    if (!this.view.has(id)) {
      const [known] = await Array.fromAsync(readClaims(agent, { ids: [`${agent.did}/${id}`] }));
      // The node died before it stored the claim, so write the entry again.
      if (known === undefined) return this.write(entry, agent);
      if (!this.#receive(known)) {
        throw new AmpError('AMP-1007', "This agent's node is too old for swarm searches.");
      }
    }
    return id;
  }

  /** Traces are hints, so a lost one is only reported. */
  async deposit(place: string, kind: string, halfLifeMs: number, agent = this.agent): Promise<void> {
    if (agent.isUp) {
      await openMemory(agent, 'commons')
        .deposit({ location: this.#prefix + place, kind, amount: 1, halfLifeMs })
        .catch(agent.report);
    }
  }

  sense(): Promise<readonly SensedMark[]> {
    this.#sensing ??= untilAnswered(this.agent, () =>
      openMemory(this.agent, 'commons').sense(this.#prefix, true),
    )
      .then((all) => all.map((mark) => ({ ...mark, location: mark.location.slice(this.#prefix.length) })))
      .finally(() => {
        this.#sensing = undefined;
      });
    return this.#sensing;
  }

  /** The members that have not left and are online, each with its current node. */
  async listMembers() {
    const members = [...this.view.members.values()].filter(({ phase }) => phase !== 'left');
    const count = this.view.members.size;
    if (Date.now() - this.#online.atMs >= pollMs || count !== this.#online.count) {
      const agents: AttachedAgent[] = [];
      for (let at = 0; at < members.length; at += 64) {
        const named = members.slice(at, at + 64).map(({ author }) => author);
        agents.push(...(await untilAnswered(this.agent, () => this.agent.listAgents(named))));
      }
      this.#online = { atMs: Date.now(), count, agents };
    }
    return members.flatMap(({ author, phase }) =>
      this.#online.agents
        .filter(({ did, isOnline }) => did === author && isOnline)
        .map(({ node }) => ({ author, phase, node: node as string })),
    );
  }

  get #prefix(): string {
    return `swarm/${this.id.slice(0, 12)}/`;
  }

  async #catchUp(): Promise<void> {
    this.#catchUpCount += 1;
    for (const thread of this.#threads) {
      for await (const known of readClaims(this.agent, { thread })) this.#receive(known);
    }
    this.#catchUpCount -= 1;
  }

  #receive(known: Known): boolean {
    const origin = originOf(known);
    if (origin === undefined || this.view.has(origin.id)) return origin !== undefined;
    const entry = parseValue(entrySchema, known.body.value);
    if (entry === undefined) return false;
    this.view.add(entry, origin, known.body.thread !== this.id);
    for (const listener of [...this.#listeners]) listener();
    return true;
  }
}

/** All searches that the agent's node knows, the newest first. */
export async function listSwarms(agent: Agent): Promise<ListedSwarm[]> {
  return (await Array.fromAsync(readClaims(agent, { types: ['thread'], subject: swarmSubject })))
    .flatMap((known) => {
      const origin = originOf(known);
      const terms = parseValue(termsSchema, known.body.value);
      return origin && terms ? [{ ...origin, terms }] : [];
    })
    .sort((a, b) => b.at - a.at);
}

/** @throws AmpError AMP-1502 for a value that is too large */
export async function writeClaim(agent: Agent, head: Claim, content: object): Promise<string> {
  const value = JSON.stringify(content);
  if (utf8Length(value) > entryBytesMax) {
    throw new AmpError(
      'AMP-1502',
      `A search's start with its data, and each attempt, may have ${entryBytesMax} bytes of JSON, not ${utf8Length(value)}.`,
    );
  }
  const id = hashOf(agent.did, head.thread ?? '', value);
  await openMemory(agent, 'commons').claim({ ...head, id, value, viaNode: true });
  return id;
}

function originOf({ author, at, body: { value, viaNode: node, thread = '' } }: Known): Origin | undefined {
  if (typeof value !== 'string' || typeof node !== 'string') return undefined;
  return { id: hashOf(author, thread, value), author: author as Did, node, at };
}

async function* readClaims(agent: Agent, filter: object): AsyncGenerator<Known> {
  for (let after: string | undefined; ;) {
    const asked = {
      type: 'query',
      what: 'graph',
      filter: { space: 'commons', ...filter, after },
      limit: pageSize,
    };
    const page = (await untilAnswered(agent, () => agent.askNode(asked))).items as Known[];
    yield* page;
    if (page.length < pageSize) return;
    after = page.at(-1)!.id;
  }
}
