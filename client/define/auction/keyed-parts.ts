import { lostAfterMs } from '../../../protocol/machines/liveness.ts';
import { makeId, sleep, unlessAborted } from '../../connection/index.ts';
import type { Caller } from '../calling/call-skills.ts';
import type { SkillReplica } from '../calling/directory.ts';
import type { RunningStep } from '../handlers/handler-scope.ts';
import { callByKey, isCallOpen } from '../keyed/call-by-key.ts';
import { deriveId } from '../keyed/texts.ts';
import type { OpenAccount } from '../llm/open-account.ts';
import { authorOf } from '../ratings/receipts.ts';
import type { AuctionTerms } from './auction.ts';
import type { OpenPart } from './open-part.ts';
import type { KeyedAward, KeyedOutput, PartRecords } from './part-records.ts';
import { runAuction } from './run-auction.ts';

interface KeyedPartsInit {
  readonly within: RunningStep | undefined;
  readonly held: readonly string[] | undefined;
  readonly records: PartRecords;
  readonly account: OpenAccount;
}

interface OpenCall {
  readonly award: KeyedAward;
  readonly replaced: AbortController;
  readonly result: PromiseWithResolvers<KeyedOutput>;
}

/** No event tells that an identity has lost its last instance. */
const checkMs = 2_000;

export class KeyedParts {
  /** By part: why it may have run twice. */
  readonly repeats = new Map<string, string>();
  readonly #caller: Caller;
  readonly #init: KeyedPartsInit;
  /** By part. */
  readonly #calls = new Map<string, OpenCall>();
  readonly #over = new AbortController();

  constructor(caller: Caller, init: KeyedPartsInit) {
    this.#caller = caller;
    this.#init = init;
  }

  /** Gives the part to a winner. Resolves when it has ended, there or at an agent that has replaced this one. */
  async award(part: OpenPart, worker: SkillReplica, terms: AuctionTerms): Promise<KeyedOutput> {
    const earlier = this.#calls.get(part.key);
    const { agent: winner, version } = authorOf(worker);
    const mayReplace = earlier?.award.winner !== winner;
    if (earlier !== undefined && !(mayReplace && (await this.#isOpen(part, earlier.award)))) {
      return earlier.result.promise;
    }

    const award = { number: (earlier?.award.number ?? 0) + 1, winner, version, name: worker.name };
    await this.#init.records.award(part, award);
    if (earlier !== undefined) this.repeats.set(part.key, `${earlier.award.name} had no replica left`);
    earlier?.replaced.abort();
    return this.#follow(part, award, terms);
  }

  /** Follows the call that an earlier attempt has made, until the coalition's deadline. */
  resume(part: OpenPart, terms: AuctionTerms): Promise<KeyedOutput> {
    return this.#follow(part, this.#init.records.awards.get(part.key)!, terms);
  }

  /** Cancels the open calls, unless another attempt will follow them. */
  close(): void {
    if (this.#calls.size > 0) this.#over.abort();
  }

  #follow(part: OpenPart, award: KeyedAward, terms: AuctionTerms): Promise<KeyedOutput> {
    const result = this.#calls.get(part.key)?.result ?? Promise.withResolvers<KeyedOutput>();
    const replaced = new AbortController();
    const ended = new AbortController();
    const signal = AbortSignal.any([this.#caller.signal, this.#over.signal, replaced.signal]);
    this.#calls.set(part.key, { award, replaced, result });

    const author = { agent: award.winner, ...(award.version && { version: award.version }) };
    const fail = (error: unknown) => replaced.signal.aborted || result.reject(error);
    void this.#call(part, award, terms, signal)
      .then((output) => result.resolve({ ...output, author, award }), fail)
      .finally(() => ended.abort());
    // The search for a replacement rejects only when the call has ended.
    void Promise.allSettled([
      this.#replaceIfLost(part, award, terms, AbortSignal.any([signal, ended.signal])),
    ]);
    return result.promise;
  }

  async #call(
    part: OpenPart,
    award: KeyedAward,
    { head, origin, limitAt }: AuctionTerms,
    signal: AbortSignal,
  ) {
    const { within, held, account } = this.#init;
    const { skill, input: value } = part;
    const request = {
      ...head,
      terms: { ...head.terms, origin, account: await account.findLastingAddress() },
      skill: skill.name,
      value,
      checked: true,
      signal,
      timeoutMs: Math.max(1, limitAt - Date.now()),
    };

    signal.throwIfAborted();
    return callByKey(this.#caller, skill, request, {
      ...this.#identify(part, award),
      held,
      journal: within?.journal,
      winner: award.winner,
      keepsAccount: true,
    });
  }

  #identify({ stateKey, task }: OpenPart, { number }: KeyedAward) {
    const { within, records } = this.#init;
    const idempotencyKey = deriveId(task, records.retry, number);
    return { key: stateKey!, idempotencyKey, sharedKey: within?.journal.init.stateKey };
  }

  /** A call whose result is on its way must not be replaced. */
  #isOpen(part: OpenPart, award: KeyedAward): Promise<boolean> {
    return isCallOpen(this.#caller, part.skill, this.#identify(part, award));
  }

  async #replaceIfLost(part: OpenPart, award: KeyedAward, terms: AuctionTerms, signal: AbortSignal) {
    const { agent, directory } = this.#caller;

    for (let seenAt = Date.now(); ;) {
      await sleep(checkMs, signal);
      const replicas = await unlessAborted(agent.listAgents([award.winner]), signal);
      if (replicas.some(({ isOnline, verdict }) => isOnline && verdict === undefined)) seenAt = Date.now();
      if (Date.now() - seenAt < lostAfterMs) continue;

      const workers = (await directory.known(part.skill)).filter((replica) => !replica.isSuspect);
      if (workers.length > 0) {
        await runAuction(this.#caller, { ...terms, id: makeId(), markets: [{ parts: [part], workers }] });
      }
      seenAt = Date.now();
    }
  }
}
