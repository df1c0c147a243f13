/** Five real decision services with one agent each, a manual clock, scripted liveness and no consensus. */
import { vi } from 'vitest';
import type { PeerCore } from '../../../node/runtime/core/index.ts';
import type { Agreement } from '../../../node/runtime/decisions/consensus-service.ts';
import {
  createDecisionService,
  type DecisionService,
} from '../../../node/runtime/decisions/decision-service.ts';
import type { LocalAgent } from '../../../node/runtime/presence/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import {
  type Ballot,
  type DecisionRecord,
  decisionDomains,
  hashDecision,
} from '../../../protocol/decisions/index.ts';
import type { Checked } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { Keys } from '../../../protocol/ports.ts';
import { signObject } from '../../../protocol/signing/signing.ts';
import { didOf, fakeSign, hash, MemoryRows } from '../../crdt/harness.ts';
import { partial } from '../../harness/partial.ts';

/** Each names an agent, its key and its node. Agent 0 owns the space. */
export const dids = [0, 1, 2, 3, 4].map((at) => didOf(`agent${at}`));
export const decision = '0190a8f0-0000-7000-8000-000000000001';
export const space = '0190a8f0-0000-7000-8000-000000000002';
export const otherId = '0190a8f0-0000-7000-8000-000000000003';
export const keys = partial<Keys>({
  hash,
  has: () => true,
  sign: fakeSign,
  verify: (did: Did, bytes: Uint8Array, sig: Uint8Array) => Buffer.from(sig).equals(fakeSign(did, bytes)),
});

export const codeOf = (checked: Checked<unknown>) => (checked.ok ? 'ok' : checked.refusal.code);
const locate = (did: Did) => ({ agent: did, node: did, sessionKey: did });
type OnTimer = (timer: string, atMs: number) => void;

export class VoteNodes {
  nowMs = 0;
  members = dids.slice(0, 3);
  /** These nodes get no packets and entries. */
  readonly cut = new Set<number>();
  readonly verdicts = new Map<number, 'suspect' | 'lost'>();
  readonly identities = new Map<unknown, string>();
  readonly liveness = {
    expect: vi.fn(),
    silentMsOf: vi.fn(() => this.nowMs),
    verdictOf: (node: Did) => this.verdicts.get(dids.indexOf(node)) ?? 'alive',
  };
  readonly consensus = { hasLog: vi.fn(), isDecidedElsewhere: vi.fn() };
  readonly queueDecision = vi.fn();
  readonly agreements = new Map<number, Agreement>();
  readonly posted: JsonObject[] = [];
  readonly events: JsonObject[][] = dids.map(() => []);
  readonly rows = dids.map(() => new MemoryRows());
  readonly #timers = new Map<string, { dueAtMs: number; fire: () => void }>();
  readonly services: DecisionService[] = dids.map((_, at) => this.#createService(at));

  ask(more: object = {}, at = 0) {
    const asked = {
      decision,
      space,
      question: 'Which?',
      options: ['a', 'b', 'c'],
      rule: 'majority',
      deadlineAt: 10_000,
      tieBreak: true,
    };
    return codeOf(this.services[at]!.decide(this.agent(at), partial({ ...asked, ...more })));
  }

  /** Each ballot nominates agent 1 as the leader. */
  vote(at: number, letters: string) {
    return codeOf(
      this.services[at]!.vote(this.agent(at), partial({ decision, choice: [...letters], leader: dids[1] })),
    );
  }

  signBallot(at: number, letters: string): Ballot {
    return partial(this.sign(at, 'ballot', { voter: dids[at], choice: [...letters] }));
  }

  sign(at: number, record: 'ballot' | 'tie-break', fields: object): object {
    const head = { record, mesh: 'm', space, decision: hashDecision(keys, this.record) };
    return signObject(keys, dids[at]!, decisionDomains[record], { ...head, ...fields });
  }

  send(from: number, to: number, body: object): void {
    this.services[to]!.onPacket(dids[from]!, partial({ decision, ...body }));
  }

  get record(): DecisionRecord {
    return fieldsOf(fieldsOf(this.posted[0]).record).decision as DecisionRecord;
  }

  /** The reason or the winner, or `open`. */
  result(at = 0): string {
    const found = this.services[at]!.find(decision);
    return found?.reason ?? found?.outcome ?? 'open';
  }

  runUntil(endMs: number): this {
    for (;;) {
      const [next] = [...this.#timers.values()].sort((a, b) => a.dueAtMs - b.dueAtMs);
      if (next === undefined || next.dueAtMs > endMs) break;
      this.nowMs = next.dueAtMs;
      next.fire();
    }
    this.nowMs = endMs;
    return this;
  }

  /** The results just before and at this time. */
  resultsAround(atMs: number): string[] {
    return [atMs - 1, atMs].map((ms) => this.runUntil(ms).result());
  }

  restart(at: number): void {
    for (const name of this.#timers.keys()) if (name.startsWith(`${at}`)) this.#timers.delete(name);
    this.services[at] = this.#createService(at);
    this.services[at]!.start();
  }

  agent(at: number): LocalAgent {
    const link = { send: (text: string) => this.events[at]!.push(JSON.parse(text).event) };
    return partial({ did: dids[at], isHosted: true, attachment: locate(dids[at]!), link });
  }

  core(at: number): PeerCore {
    const rows = this.rows[at]!;
    const apply = (
      owner: string,
      { timer, dueAtMs }: { timer: string; dueAtMs?: number },
      target: OnTimer | { onTimer: OnTimer },
    ) => {
      const name = `${at} ${owner} ${timer}`;
      const fire = () => {
        this.#timers.delete(name);
        if (typeof target === 'function') target(timer, this.nowMs);
        else target.onTimer(timer, this.nowMs);
      };
      if (dueAtMs === undefined) this.#timers.delete(name);
      else this.#timers.set(name, { dueAtMs, fire });
    };

    return partial({
      keys,
      mesh: 'm',
      self: dids[at],
      timers: { apply },
      clocks: { aheadMsOf: () => 0 },
      clock: { nowMs: () => this.nowMs },
      store: {
        get: (bucket: string, key: string) => rows.buckets.get(bucket)?.get(key),
        scan: (bucket: string, from: string, to: string, limit: number) =>
          rows.scan(bucket, from, to || '~', limit),
      },
      turn: { persist: rows.write.bind(rows), afterCommit: (work: () => void) => work() },
      instances: { identityOf: (did: Did) => this.identities.get(did) ?? did },
      servers: { separates: () => false },
      transport: {
        peers: () => dids.filter((_, node) => !this.cut.has(node)),
        send: (node: Did, bytes: Uint8Array) => {
          const to = dids.indexOf(node);
          if (!this.cut.has(to)) this.send(at, to, JSON.parse(Buffer.from(bytes).toString()).body);
        },
      },
      nameOfNode: (node: Did) => `n${dids.indexOf(node)}`,
      travelMs: () => 0,
      note: () => undefined,
      countIgnored: () => undefined,
    });
  }

  #post({ did }: LocalAgent, draft: JsonObject): void {
    const envelope = { ...draft, from: did };
    this.posted.push(envelope);
    for (const at of this.members.map((member) => dids.indexOf(member))) {
      if (!this.cut.has(at)) this.services[at]!.onEntry(partial(envelope));
    }
  }

  #createService(at: number): DecisionService {
    const machine = {
      members: () => ({
        space,
        version: 1,
        owners: [dids[0]],
        members: this.members.map((agent) => ({ agent })),
      }),
      isMember: (_space: string, did: Did) => this.members.includes(did),
    };
    return createDecisionService(
      partial({
        locate,
        core: this.core(at),
        liveness: this.liveness,
        local: { get: (did: Did) => (did === dids[at] ? this.agent(at) : undefined) },
        spaces: { machine, holders: () => this.members },
        consensus: { ...this.consensus, open: (agreement: Agreement) => this.agreements.set(at, agreement) },
        approvals: { queueDecision: this.queueDecision },
        speaker: { post: this.#post.bind(this) },
        attached: () => dids.map(locate),
        openEnvelope: (envelope: JsonObject) => envelope,
      }),
    );
  }
}

/** Opens a vote of 10 s, in which the first agents cast one letter each. */
export function openVote(letters: string, asked: object = {}, memberCount = 3): VoteNodes {
  const nodes = new VoteNodes();
  nodes.members = dids.slice(0, memberCount);
  nodes.ask(asked);
  for (const [at, letter] of [...letters].entries()) nodes.vote(at, letter);
  return nodes;
}
