/** An agent host that runs unattended, for `add`, `agent serve` and `deploy`. Each start loads the files and runs their agents. */

import { describeProof, type InstanceProof } from '../../../protocol/identity/instance-proof.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { cutLine, logLineCharsMax } from '../../host/process-channel.ts';
import { type Launch, SupervisedProcess } from '../../host/supervised-process.ts';
import { hostChannel } from './host-process.ts';
import type {
  CallCounts,
  HostCommand,
  HostEvent,
  HostLoad,
  HostStart,
  Loaded,
  LoadedSkill,
} from './host-protocol.ts';

/** Returns the proof that the agent with this DID is an instance of the identity with this name, if there is a grant. */
export type IssueProof = (name: string, did: string) => Promise<InstanceProof | undefined>;

export interface SupervisedHostInit {
  /** These three are called for each start. */
  launch(): Launch;
  load(): HostLoad;
  start(): HostStart;
  /** How long the agents may take to load and join. @default no limit */
  readonly startMs?: number;
  readonly runsOnce?: boolean;
  readonly issueProof?: IssueProof | undefined;
  /** Returns why agents that have loaded may not start. */
  findRefusal?(loaded: Loaded): string | undefined;
  log(line: string): void;
  onStarted(names: readonly string[]): void;
  onCounts?(counts: CallCounts, before: CallCounts, isActive: boolean): void;
  onCrash(reason: string): void;
}

const noWork: CallCounts = { open: 0, done: 0, failed: 0, skills: [], llm: [] };
const reasonCharsMax = 1_000;

export class SupervisedHost {
  readonly #init: SupervisedHostInit;
  readonly #notices = new Map<string, string>();
  /** The names of the agents' identities, by their own DIDs. */
  readonly #instances = new Map<string, string>();
  #startTimer: NodeJS.Timeout | undefined;
  readonly process: SupervisedProcess;
  isStarted = false;
  skills: readonly LoadedSkill[] = [];
  agentNames: readonly string[] = [];
  undecided: string | undefined;
  refusal: string | undefined;
  /** Since the latest start. */
  counts = noWork;

  constructor(init: SupervisedHostInit, after: Promise<unknown> = Promise.resolve()) {
    this.#init = init;
    this.process = new SupervisedProcess(
      {
        launch: init.launch,
        channel: hostChannel,
        runsOnce: init.runsOnce,
        readPingMs: ({ env }) => Number({ ...process.env, ...env }.AMPMESH_TEST_PING_MS) || undefined,
        // Loading a large library blocks the process too.
        isWatched: () => this.isStarted,
        onLine: (line) => this.#log(line),
        onStart: () => this.#load(),
        onMessage: (event) => this.#receive(event as HostEvent),
        onCrash: (reason) => this.#reset(reason),
      },
      after,
    );
  }

  get notice(): string | undefined {
    return [...this.#notices].map(([name, text]) => `${name}: ${text}`).join(' ') || undefined;
  }

  send(command: HostCommand): void {
    this.process.send(command);
  }

  /** Certifies every instance again. Call this when the grant has changed. */
  renewProofs(): void {
    for (const [did, name] of this.#instances) this.#certify(name, did);
  }

  /** Stops agents that will not return, once they have finished all work that they accepted. */
  retire(drainMs: number): Promise<void> {
    if (!this.isStarted) return this.process.stop();

    this.send({ retire: true });
    return this.process.stop(drainMs);
  }

  #load(): void {
    const { load, startMs } = this.#init;
    this.send(load());
    if (startMs === undefined) return;

    const reason = `The agents did not start within ${startMs / 1_000} s.`;
    this.#startTimer = setTimeout(() => this.process.kill(reason), startMs).unref();
  }

  #receive(event: HostEvent): void {
    switch (event.kind) {
      case 'loaded':
        this.agentNames = event.names;
        this.skills = event.skills ?? [];
        this.undecided = event.undecided;
        this.refusal = this.#init.findRefusal?.(event);
        if (this.refusal !== undefined) return this.#fail(this.refusal);
        if (event.problem === undefined) {
          return this.send({
            start: true,
            hasIdentities: this.#init.issueProof !== undefined,
            ...this.#init.start(),
          });
        }
        return this.#fail(event.problem);
      case 'certify':
        return this.#certify(event.name, event.did);
      case 'started':
        clearTimeout(this.#startTimer);
        this.isStarted = true;
        return this.#init.onStarted(event.names);
      case 'calls':
        return this.#count(event.counts, event.isActive === true);
      case 'notice':
        if (event.text === undefined) this.#notices.delete(event.name);
        else this.#notices.set(event.name, event.text);
        return;
      case 'error':
        return event.isFatal ? this.#fail(event.text) : this.#log(`${event.name} failed: ${event.text}`);
      case 'warning':
        return this.#log(event.text);
      case 'log':
        return this.#log(`${event.name}: ${event.text}`);
      case 'activity':
        return this.#log(`  ${event.name} ${event.text}`);
    }
  }

  #certify(name: string, did: string): void {
    this.#instances.set(did, name);
    this.#init.issueProof?.(name, did).then(
      (proof) => this.send({ certified: did, proofs: proof === undefined ? [] : [describeProof(proof)] }),
      (error: unknown) => this.#fail(String(error)),
    );
  }

  #count(counts: CallCounts, isActive: boolean): void {
    const before = this.counts;
    this.counts = counts;
    this.#init.onCounts?.(counts, before, isActive);
  }

  #fail(problem: string): void {
    if (problem.includes('\n')) this.#log(problem);
    this.process.kill(oneLine(problem, reasonCharsMax));
  }

  #reset(reason: string): void {
    clearTimeout(this.#startTimer);
    this.isStarted = false;
    this.counts = noWork;
    this.#notices.clear();
    this.#instances.clear();
    this.#init.onCrash(reason);
  }

  #log(text: string): void {
    for (const line of text.split('\n').filter(Boolean)) this.#init.log(cutLine(line, logLineCharsMax));
  }
}
