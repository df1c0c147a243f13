/** Records what the tested agent sends, waits for expected messages, and checks the rules that hold at all times. */

import { type Delivered, waitFor } from '../../client/connection/index.ts';
import { type ErrorName, isCodeNamed } from '../../protocol/errors.ts';
import { findJobMessageFault } from '../../protocol/job/messages.ts';
import type { Frame } from './agent-proxy.ts';
import { BrokenRule, type RuleId } from './rules.ts';

/** Not the agent's fault: a request to slow down, a reference that is unknown yet, and a post that raced the job's end. */
const harmless: readonly ErrorName[] = ['slow-down', 'unknown-reference', 'space-closed'];
/** A test run has a few hundred frames. */
const framesMax = 20_000;

export class Observer {
  /** The frames on the agent's socket. */
  readonly frames = { agent: [] as Frame[], node: [] as Frame[] };
  /** The agent's messages that reached the requester or the lead, each once. */
  readonly received: Delivered[] = [];
  /** The rule that the run is testing now. If the agent's process ends, it has broken this rule. */
  current: RuleId = 'C1';
  readonly timeoutMs: number;
  readonly #failed = new AbortController();
  readonly #listeners = new Set<() => void>();
  #offersAllowed = 0;

  constructor(timeoutMs: number) {
    this.timeoutMs = timeoutMs;
  }

  /** Aborts with the first failure. */
  get signal(): AbortSignal {
    return this.#failed.signal;
  }

  fail(rule: RuleId, detail: string): void {
    this.abort(new BrokenRule(rule, detail));
  }

  abort(reason: unknown): void {
    this.#failed.abort(reason);
  }

  /** Call it before each request. */
  allowOffer(): void {
    this.#offersAllowed += 1;
  }

  addFrame(from: 'agent' | 'node', frame: Frame): void {
    if (this.signal.aborted) return;
    if (this.frames[from].push(frame) > framesMax) {
      this.fail(this.current, `It caused more than ${framesMax} frames.`);
    }
    if (from === 'agent') this.#checkSent(frame);
    else if (frame.type === 'error' && !isCodeNamed(frame.code, ...harmless)) {
      const isJoining = this.current === 'C1' || this.current === 'C4';
      const path = frame.path === undefined ? '' : ` (field "${frame.path}")`;
      this.fail(isJoining ? this.current : 'C2', `The node answered ${frame.code}${path}: ${frame.message}`);
    }
    this.changed();
  }

  addMessage(message: Delivered): void {
    if (!this.received.some(({ id }) => id === message.id)) this.received.push(message);
    this.changed();
  }

  changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /**
   * Resolves with the first truthy value of `find`, which runs after every frame and message.
   * @throws BrokenRule `rule` with the text `missing` after the timeout, or any failure that comes first
   */
  expect<T>(
    rule: RuleId,
    missing: string,
    find: () => T | undefined | false,
    timeoutMs = this.timeoutMs,
  ): Promise<T> {
    this.current = rule;
    const onTimeout = (): never => {
      throw new BrokenRule(rule, `${missing} within ${Math.round(timeoutMs / 1_000)} s.`);
    };
    return waitFor<T>({ signal: this.signal, timeoutMs, onTimeout }, (resolve) => {
      const look = (): void => {
        const found = find();
        if (found) resolve(found);
      };
      this.#listeners.add(look);
      look();
      return [() => void this.#listeners.delete(look)];
    });
  }

  #checkSent({ type, id, fencing, content }: Frame): void {
    // After a lost connection, an agent may send a message again.
    if (id !== undefined && this.frames.agent.slice(0, -1).some((earlier) => earlier.id === id)) return;
    if (type === 'capability_match' && --this.#offersAllowed < 0) {
      this.fail('J2', 'It sent a `capability_match` although no request was open.');
    }
    const fault = type === 'progress' && fencing === 0 ? findJobMessageFault(content) : undefined;
    if (fault !== undefined) this.fail('C2', `A job message is invalid: ${fault}`);
  }
}
