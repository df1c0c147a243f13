/** Finds other agents by meaning, by skill and by name. An agent that has just started may take a moment to appear. */

import type { Did } from '../../../protocol/brand.ts';
import { callsTag, idempotentTag } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { suggest } from '../../../protocol/formatting/suggest.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import { limits } from '../../../protocol/limits.ts';
import { describeSilence } from '../../../protocol/machines/liveness.ts';
import type { Replica } from '../../calls/index.ts';
import {
  type Agent,
  type AttachedAgent,
  discoverAll,
  type FindAgentsInit,
  type FoundSkill,
  findAgents,
  identityOf,
  isAddressed,
  listNamed,
  listServing,
  onePerAgent,
  type Peer,
  type Peers,
  type Query,
  readHealth,
  sleep,
  unlessAborted,
} from '../../connection/index.ts';
import { fail } from '../agent/options.ts';
import { audienceTag, namedTag, tagOf } from '../skills/define-skill.ts';
import type { JsonSchema } from '../skills/json-schema.ts';
import { preferDefined } from '../skills/skill-contracts.ts';
import type { AgentRef, SkillInit } from '../types.ts';
import type { MailWorker } from './call-by-mail.ts';

/** An agent that has a skill, and what its capability record says about its version. */
export interface SkillReplica extends Replica, MailWorker, Pick<AttachedAgent, 'identity' | 'identityName'> {
  readonly name: string;
  readonly input?: JsonSchema | undefined;
  readonly output?: JsonSchema | undefined;
  /** The skill has an audience. It is `undefined` if no record is known. */
  readonly isRestricted?: boolean;
  /** The replica has no such skill, but fits the description of a part. */
  readonly takesOnlyTasks?: boolean;
  readonly mustBeNamed?: boolean;
  readonly reputation?: number | undefined;
  /** The search that found this replica left other replicas out. */
  readonly isAmongMore?: boolean | undefined;
}

export type Directory = ReturnType<typeof openDirectory>;

const waitMs = 5_000;
/** A worker that left within this time before a call is taken to be restarting. */
const restartMs = 120_000;
/** No event announces a new capability, so the search is repeated. */
const pollMs = 200;
/** Each hit has a whole record of up to 4 KiB. Further replicas come from a brief search, without their schemas. */
const wholeRecordsMax = 100;

export function openDirectory(agent: Agent, signal: AbortSignal) {
  const environment = environmentOf(agent.name);
  const where = environment === '' ? '' : ` in the environment ${environment}`;
  /** A record's vector includes its tags, so this text finds a skill whose description has changed. */
  const describeTags = (name: string) => `${tagOf(name, environment)} ${callsTag}`;

  /** A name means the agent of the caller's environment, unless it has its own, such as `mailer~default`. */
  function readAddress(ref: AgentRef): unknown {
    if (typeof ref !== 'string') return fieldsOf(ref).did;
    if (ref.includes('~')) return ref.replace(/~default$/, '');
    return isDid(ref) || environment === '' ? ref : `${ref}~${environment}`;
  }

  async function poll<Value>(
    read: () => Promise<Value>,
    isEnough: (value: Value) => boolean,
    endsAt = Infinity,
  ): Promise<Value> {
    for (const untilMs = Math.min(endsAt, Date.now() + waitMs); ; await sleep(pollMs, signal)) {
      const value = await unlessAborted(read(), signal);
      if (isEnough(value) || Date.now() >= untilMs) return value;
    }
  }

  async function notFound(what: string, text: string): Promise<AmpError> {
    const near = await unlessAborted(findAgents(agent, text, { similarityMin: 0, limit: 3 }), signal);
    const listed = near.map(({ name, skill, description }) => `${name} (${skill ?? description})`);
    const hint = near.length === 0 ? '' : ` The nearest: ${listed.join(', ')}.`;
    const todo = 'Start such an agent, or use words of its description. An agent never finds itself.';
    return new AmpError('AMP-1406', `${what}${hint}`, { outcome: 'not-started' }, undefined, todo);
  }

  async function skillNotFound({
    name,
    description,
  }: Pick<SkillInit, 'name' | 'description'>): Promise<AmpError> {
    const all = await unlessAborted(listAll(), signal);
    const silent = all.find(({ verdict, capabilities }) => verdict && capabilities.includes(description));
    const missed = silent === undefined ? '' : ` ${silent.name} had it, but ${describeSilence(silent)}.`;
    const isOwn = agent.capabilities.some(({ capability }) => capability === name);
    const own = isOwn
      ? ` ${agent.name} has it, but an agent neither calls itself nor bids for its own parts.`
      : '';
    return notFound(
      `No ${isOwn ? 'other ' : ''}agent has the skill ${name}${where}.${own}${missed}`,
      description,
    );
  }

  /**
   * Repeats `find` until `endsAt`, while a worker of the skill is restarting.
   * @throws AmpError AMP-1406 with the fact `isAway` if that worker is not back by then
   */
  async function awaitRestart<Found>(skill: string, endsAt: number, find: () => Promise<Found | undefined>) {
    for (const leftAtMin = Date.now() - restartMs; ;) {
      const found = await find();
      if (found !== undefined) return found;

      const worker = (await unlessAborted(listAll(), signal)).find(
        ({ name, away }) =>
          away?.skills.includes(skill) &&
          environmentOf(name) === environment &&
          Date.now() - away.forMs >= leftAtMin,
      );
      if (worker === undefined) return undefined;
      if (Date.now() < endsAt) continue;

      const what = `${worker.name} has the skill ${skill}, but has stopped and is not back yet.`;
      const todo = 'Start it again, or raise `timeoutMs`.';
      throw new AmpError('AMP-1406', what, { isAway: true, outcome: 'not-started' }, undefined, todo);
    }
  }

  /** A vote resolves all its voters' names at once. */
  const readAll = () => agent.directory.read('names', (query) => query('agents'), pollMs / 2);
  const listAll = async () => (await readAll()).items as readonly AttachedAgent[];

  /** Lists at least the agents of this name. In a large mesh the node knows only some, so it asks the other nodes. */
  async function listAllWith(name: string): Promise<readonly AttachedAgent[]> {
    const { items, explain } = await readAll();
    const known = items as readonly AttachedAgent[];
    const isKnown = known.some(
      (attachedAgent) =>
        attachedAgent.isOnline && attachedAgent.node === agent.node && isAddressed(attachedAgent, name),
    );
    if (isKnown || explain?.knowsAll !== false || name === '' || name.length > limits.nameLengthMax) {
      return known;
    }

    const found = (await agent.query('agents', undefined, { agents: [], name })).items as AttachedAgent[];
    return found.length > 0 ? found : known;
  }

  /** The agents with a skill of exactly this name come first, whatever its description. */
  async function searchText(text: string, init: FindAgentsInit): Promise<Peers> {
    const tag = tagOf(text, environment);
    const mayBeName = !/\s/.test(text) && tag.length <= limits.nameLengthMax;
    const [named, similar] = await Promise.all([
      mayBeName ? findAgents(agent, text, { ...init, tags: [tag] }) : [],
      findAgents(agent, text, init),
    ]);
    if (named.length === 0) return similar;

    // Two searches may choose different instances of one agent, which have the same skills.
    const dids = new Set(named.map(({ did }) => did));
    const others = similar.filter(({ did, skill }) => !dids.has(did) && skill !== text);
    const peers = [...named, ...others].slice(0, init.limit);
    const isCut = [named, similar].some((some: Peers) => some.isCut) && peers.length !== init.limit;
    return Object.defineProperty(peers, 'isCut', { value: isCut });
  }

  /** @param isFresh the earlier answer has led to a failure, or was empty */
  function listReplicas(
    { name, description }: SkillInit,
    isFresh: boolean,
  ): Promise<readonly SkillReplica[]> {
    const filter = {
      limit: wholeRecordsMax,
      similarityMin: 0,
      filter: { tags: [tagOf(name, environment)], without: [agent.did] },
    };
    const load = async (query: Query) => {
      let isCut = false;
      const search = async (text: string) => {
        const { items, explain } = await query('discover', text, filter);
        const { reasons } = fieldsOf(explain);
        isCut = Array.isArray(reasons) && reasons.includes('cut');
        return (items as FoundSkill[]).flatMap((item) => item.hits);
      };
      const similar = await search(description);
      const best = similar.length > 0 ? similar : await search(describeTags(name));
      const discovered =
        best.length < wholeRecordsMax
          ? []
          : await discoverAll(agent, [description], { similarityMin: 0, filter: filter.filter });
      const [all] = discovered;
      const hits = preferDefined([
        ...best,
        ...(all?.hits ?? []).filter((hit) => !best.some((foundAgent) => foundAgent.agent === hit.agent)),
      ]);
      const agents = hits.map((hit) => hit.agent);
      const known =
        hits.length === 0 ? [] : ((await query('agents', undefined, { agents })).items as AttachedAgent[]);
      const health = hits.length > 1 ? await readHealth(agent, [name]) : undefined;
      return hits.map(({ agent: did, record, ...hit }): SkillReplica => {
        const { tags = [], input, output } = record as typeof record & Pick<SkillReplica, 'input' | 'output'>;
        const readsText = tags.includes(callsTag);
        const {
          name = did,
          node,
          identity,
          identityName,
          verdict,
        } = known.find((attachedAgent) => attachedAgent.did === did) ?? {};
        return {
          did,
          name,
          identity,
          identityName,
          isHere: ('node' in hit ? hit.node : node) === agent.node,
          input,
          output,
          readsText,
          isSuspect: verdict !== undefined,
          health: health?.get(did),
          needsMail: !readsText,
          isIdempotent: tags.includes(idempotentTag),
          isRestricted: tags.includes(audienceTag),
          mustBeNamed: tags.includes(namedTag),
          guarantees: record.guarantees,
          reputation: hit.factors.because.reputationMean,
          isAmongMore: all?.isCut ?? (isCut || undefined),
        };
      });
    };
    return unlessAborted(agent.directory.read(`skill ${name}`, load, isFresh ? pollMs : undefined), signal);
  }

  const directory = {
    awaitRestart,

    /** The replicas that are known now, which may be none. */
    known: (skill: SkillInit) => listReplicas(skill, false),

    /** @throws AmpError AMP-1406 if no agent has the skill */
    async replicas(skill: SkillInit, isRetry: boolean, endsAt?: number): Promise<readonly SkillReplica[]> {
      const known = await listReplicas(skill, isRetry);
      if (known.length > 0) return known;

      const found = await awaitRestart(skill.name, endsAt ?? 0, async () => {
        const some = await poll(
          () => listReplicas(skill, true),
          ({ length }) => length > 0,
          endsAt,
        );
        return some.length > 0 ? some : undefined;
      });
      if (found !== undefined) return found;
      throw await skillNotFound(skill);
    },

    /** An agent that is offline, or lacks the skill, is not among the replicas. Its node or the agent itself then says why. */
    async namedReplica(skill: SkillInit, ref: AgentRef, isRetry: boolean): Promise<readonly SkillReplica[]> {
      const wanted = readAddress(ref);
      const all = await listReplicas(skill, isRetry);
      const named = all.filter((replica) => isAddressed(replica, wanted));
      const instances = all.filter((replica) => isAddressed(replica, fieldsOf(ref).instanceOf));
      if (instances.length > 0 && (isRetry || named.length === 0)) return instances;
      if (new Set(named.map(identityOf)).size === 1) return named;
      const { did, name, verdict } = await directory.resolve(ref);
      return [
        all.find((replica) => replica.did === did) ?? {
          did,
          name,
          readsText: false,
          isSuspect: verdict !== undefined,
        },
      ];
    },

    async byMeaning(text: string, limit?: number, probe = false): Promise<readonly [Peer, ...Peer[]]> {
      const count = limit ?? 1;
      const found = await poll(
        () => searchText(text, { probe, ...(limit !== undefined && { limit }) }),
        ({ length }) => length >= count,
      );
      if (found.length >= count) return found as [Peer];
      const few = found.length === 0 ? 'No agent matches' : `Only ${found.length} of ${count} agents match`;
      const caveat = found.isCut ? ' The search was cut, so more may exist.' : '';
      throw await notFound(`${few} "${text}".${caveat}`, text);
    },

    async resolve(ref: AgentRef): Promise<Pick<AttachedAgent, 'did' | 'name' | 'identity' | 'verdict'>> {
      const wanted = readAddress(ref);
      if (typeof wanted !== 'string') fail('Name an agent by its name, its DID or one result of `find`.');
      if (isDid(wanted)) {
        // A recorded result of `find` can outlive the instance that it names, so look up the identity
        // instead.
        const listed = await unlessAborted(
          agent.listAgents([(fieldsOf(ref).instanceOf as Did | undefined) ?? wanted]),
          signal,
        );
        const known = listServing(listed).find(({ did }) => did === wanted) ?? onePerAgent(listed)[0];
        return {
          did: known?.did ?? wanted,
          name: known?.name ?? wanted,
          identity: known?.identity,
          ...(known?.verdict && { verdict: known.verdict }),
        };
      }
      const all = await poll(
        () => listAllWith(wanted),
        (some) => some.some((attachedAgent) => isAddressed(attachedAgent, wanted)),
      );
      const named = onePerAgent(listNamed(all, wanted));
      const online = named.filter(({ isOnline }) => isOnline);
      if (online.length > 1) {
        fail(`${online.length} agents are named "${wanted}". Use a DID or a result of \`find\`.`);
      }
      const best = online[0] ?? named[0];
      if (best !== undefined) return best;
      const hint = suggest(
        wanted,
        all.map(({ name }) => name),
      );
      throw new AmpError(
        'AMP-1406',
        `No agent is named "${wanted}".${hint}`,
        {},
        undefined,
        'To search by meaning, use `find`.',
      );
    },
  };
  return directory;
}
