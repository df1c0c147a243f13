/**
 * The latest calls, parts, tasks and ballots of this node's agents, for the web UI. The texts may quote a request, so
 * they stay in memory. The disk has only the counts, the times and the classes of errors.
 */
import type { Did, SpaceId } from '../../protocol/brand.ts';
import { oldestKey } from '../../protocol/collections/bounded.ts';
import type { Envelope } from '../../protocol/messages.ts';
import type { Store } from '../../protocol/ports.ts';
import { restrictedTag } from '../../protocol/privacy/index.ts';
import type { EndedKeyedCall } from '../../protocol/queue/index.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import {
  findFailingOutcomes,
  isFailed,
  type SkillHistory,
  type WorkEntry,
  workTextMax,
} from '../../protocol/work/work-history.ts';
import type { MeshEvent } from '../runtime/core/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { ServedCall } from '../runtime/messaging/index.ts';

const bucket = 'work-history-1';
const keptMax = { skills: 500, entries: 20, olderFailures: 5, questions: 100 } as const;
/** With these, a report to another machine stays below its limit of 1 MiB. */
const reportedMax = { failing: 100, entries: 300 } as const;
const keptMs = 7 * 86_400_000;
const flushMs = 5_000;
/** Other ends say nothing about the worker: it was busy, or the caller has left or was refused. */
const countedEnds = new Set(['ok', 'failed', 'deadline', 'unknown']);
/** A person's denial and a wait for a person are no faults of the agent. */
const harmlessErrors = new Set(['Denied', 'amp/needs-approval']);

const cut = (text: string | undefined, max = workTextMax) => text && cutText(text, max);
/** A label reads `Description (name) [skill:probe]`. */
const namePart = (label: string) => /\(([^(]*)\) \[skill:[\w-]+\]$/.exec(label)?.[1] ?? label;
const dropTexts = ({ text: _text, error: _error, ...rest }: WorkEntry): WorkEntry => rest;

export function openWorkHistory(peer: MeshPeer, store: Store) {
  const rows = store.scan(bucket, '', '\u{10ffff}', keptMax.skills);
  /** By agent and skill. The least recently used comes first. */
  const skills = new Map(
    rows
      .map(({ key, value }) => [key, JSON.parse(String(value)) as SkillHistory] as const)
      .sort(([, a], [, b]) => a.entries.at(-1)!.atMs - b.entries.at(-1)!.atMs),
  );
  const changed = new Set<string>();
  /** By the id of a vote. */
  const questions = new Map<unknown, MeshEvent>();
  let flushedAtMs = 0;

  function add(worker: string, skill: string, entry: WorkEntry): void {
    const agent = peer.nameOfAgent(worker as Did);
    if (agent === undefined || skill.startsWith('amp:')) return;

    const key = `${agent}\n${skill}`;
    const history = skills.get(key) ?? { agent, skill, done: 0, failed: 0, entries: [] };
    const { entries } = history;
    history[isFailed(entry) ? 'failed' : 'done'] += 1;
    entries.push({ ...entry, callerName: entry.caller && peer.nameOfAgent(entry.caller as Did) });

    const leaving = entries.length - keptMax.entries - 1;
    if (leaving >= 0 && !isFailed(entries[leaving]!)) entries.splice(leaving, 1);
    else if (leaving >= keptMax.olderFailures) entries.shift();

    skills.delete(key);
    skills.set(key, history);
    changed.add(key);
    if (skills.size > keptMax.skills) remove(oldestKey(skills));
  }

  function remove(key: string): void {
    skills.delete(key);
    changed.add(key);
  }

  function addCall(call: ServedCall | EndedKeyedCall, facts: Pick<WorkEntry, 'kind'> & Partial<WorkEntry>) {
    const { worker, skill, caller, atMs, end, error } = call;
    const isCallersBudget =
      error?.origin === 'budget' || (error?.cause?.fault === 'account' && error.cause.isCommon === false);
    if (!countedEnds.has(end) || isCallersBudget || harmlessErrors.has(error?.name ?? '')) return;

    const nowMs = peer.nowMs();
    const failure = end !== 'ok' && { errorName: cut(error?.name ?? end, 200), error: cut(error?.message) };
    add(worker, skill, { ...facts, atMs: nowMs, tookMs: nowMs - atMs, caller, ...failure });
  }

  /** A personal machine, and an agent with an audience, may have data that other machines must not get. */
  function listSecretive(): (agent: string) => boolean {
    if (peer.tokens.people.ownerOfPersonal(peer.self) !== undefined) return () => true;
    const restricted = [...peer.capabilities.index.records()]
      .filter(({ body }) => body.tags?.includes(restrictedTag))
      .map(({ body }) => peer.nameOfAgent(body.agent as Did));
    return (agent) => restricted.includes(agent);
  }

  const isHidden = ({ space }: WorkEntry) =>
    space !== undefined &&
    (peer.isPrivate(space as SpaceId) || peer.spaces.machine.isErased(space as SpaceId));

  return {
    seeServed(call: ServedCall): void {
      const { part } = call;
      if (part === undefined) addCall(call, { kind: 'call' });
      else if (part.award !== undefined) {
        const facts = { topic: part.coalition, space: part.coalition, text: cut(namePart(part.award.label)) };
        addCall({ ...call, skill: part.skill }, { kind: 'part', ...facts });
      }
    },

    seeKeyed: (call: EndedKeyedCall) => addCall(call, { kind: 'durable call', topic: call.id }),

    seeSent(message: Envelope): void {
      if (message.type !== 'result' && message.type !== 'failure') return;
      const { from, to, space } = message;
      const failure = message.type === 'failure' && { errorName: 'failed', error: cut(message.reason) };
      const caller = typeof to === 'string' ? to : undefined;
      add(from, 'tasks', { kind: 'task', atMs: peer.nowMs(), caller, space, ...failure });
    },

    seeEvent(event: MeshEvent): void {
      if (event.kind === 'decision-opened' && questions.set(event.decision, event).size > keptMax.questions) {
        questions.delete(oldestKey(questions));
      }
      if (event.kind !== 'ballot-cast') return;

      const { question, asker } = questions.get(event.decision) ?? ({} as MeshEvent);
      const choice = [event.choice].flat().join(', ') || 'abstains';
      add(String(event.agent), 'ballots', {
        kind: 'ballot',
        atMs: event.atMs,
        caller: asker as string | undefined,
        topic: String(event.decision),
        space: event.space as string | undefined,
        text: cut(question === undefined ? choice : `${question} → ${choice}`),
      });
    },

    /**
     * The histories of the agents with these names. Without names, those of the failing skills.
     * @param isForOthers the report leaves this machine
     */
    report(names: readonly string[] | undefined, isForOthers: boolean): SkillHistory[] {
      const latestFirst = [...skills.values()].reverse();
      const isSecretive = isForOthers ? listSecretive() : () => false;
      const failing = () =>
        latestFirst
          .flatMap((history) => {
            const entries = findFailingOutcomes(history.entries, peer.nowMs());
            const last = entries?.findLast(isFailed);
            return entries
              ? { ...history, entries: entries.map((it) => (it === last ? it : dropTexts(it))) }
              : [];
          })
          .slice(0, reportedMax.failing);

      const chosen =
        names === undefined ? failing() : latestFirst.filter(({ agent }) => names.includes(agent));
      const entriesMax = names === undefined ? Infinity : Math.ceil(reportedMax.entries / chosen.length);
      return chosen.map((history) => ({
        ...history,
        entries: history.entries
          .slice(-entriesMax)
          .map((entry) => (isSecretive(history.agent) || isHidden(entry) ? dropTexts(entry) : entry)),
      }));
    },

    /** Writes at most every few seconds, unless `isFinal`. */
    flush(isFinal = false): void {
      const nowMs = peer.nowMs();
      if (!isFinal && nowMs - flushedAtMs < flushMs) return;
      flushedAtMs = nowMs;

      for (const [key, { entries }] of skills) if (nowMs - entries.at(-1)!.atMs > keptMs) remove(key);
      const writes = [...changed].map((key) => {
        const history = skills.get(key);
        const value = history
          ? JSON.stringify({ ...history, entries: history.entries.map(dropTexts) })
          : null;
        return { bucket, key, value };
      });
      changed.clear();
      if (writes.length > 0) store.commit(writes);
    },
  };
}
