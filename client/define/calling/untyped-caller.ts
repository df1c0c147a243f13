/** Calls skills by name, for HTTP clients and workflows, which have no definitions. */

import { bidGuarantees } from '../../../protocol/auction/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import { type Agent, type AgentKey, sleep } from '../../connection/index.ts';
import { fail } from '../agent/options.ts';
import { checkKey } from '../keyed/call-by-key.ts';
import { KeyedCall } from '../keyed/keyed-call.ts';
import { deriveId, queueOfState } from '../keyed/texts.ts';
import { findContracts, type SkillContract } from '../skills/skill-contracts.ts';
import type { CallInit } from '../types.ts';
import { callSkill, type Extras } from './call-skills.ts';
import { openDirectory } from './directory.ts';

export interface UntypedCallerInit {
  readonly hint: (line: string) => void;
  readonly sharedKey?: AgentKey;
  readonly signal?: AbortSignal;
}

export type UntypedCaller = ReturnType<typeof openUntypedCaller>;

/** No event announces a new capability, so the search is repeated. */
const pollMs = 250;
const freshMs = 2_000;
const knownMax = 1_000;

export function openUntypedCaller(
  agent: Agent,
  { hint, sharedKey, signal = new AbortController().signal }: UntypedCallerInit,
) {
  const caller = { agent, signal, hint, directory: openDirectory(agent, signal), note: () => undefined };
  const known = new Map<string, { readonly contract: SkillContract; readonly atMs: number }>();

  async function lookUp(name: string): Promise<SkillContract | undefined> {
    const last = known.get(name);
    if (last !== undefined && Date.now() - last.atMs < freshMs) return last.contract;

    const { contracts } = await findContracts(agent, name);
    const contract = contracts.find(({ state, stream }) => state ?? stream) ?? contracts[0];
    // A call with a key can wait for a replica that is moving.
    if (contract === undefined) return last?.contract.state && last.contract;

    if (known.size >= knownMax) known.clear();
    known.set(name, { contract, atMs: Date.now() });
    return contract;
  }

  return {
    /** Whether an agent with this skill bids by input. */
    async hasBidsByInput(skill: Parameters<typeof caller.directory.known>[0]): Promise<boolean> {
      const workers = await caller.directory.known(skill);
      return workers.some(({ guarantees }) => guarantees?.includes(bidGuarantees.input));
    },

    agent,
    queueOf: ({ state }: SkillContract) => queueOfState(agent, state!.name),
    list: () => findContracts(agent),
    /** Whether an agent announces the skill now. */
    isServed: async ({ name }: SkillContract) => (await findContracts(agent, name)).contracts.length > 0,

    /**
     * @param timeoutMs the wait for a worker that is restarting
     * @throws AmpError AMP-1406 if no agent has announced the skill within `waitMs`
     */
    async find(name: string, waitMs = freshMs, timeoutMs = 0): Promise<SkillContract> {
      if (!/^[a-z][\w-]{0,47}$/i.test(name)) {
        fail('The name of a skill has up to 48 letters, digits, "_" and "-".');
      }

      const contract = await caller.directory.awaitRestart(name, Date.now() + timeoutMs, async () => {
        for (const untilMs = Date.now() + waitMs; Date.now() <= untilMs; await sleep(pollMs, signal)) {
          const found = await lookUp(name);
          if (found !== undefined) return found;
        }
        return undefined;
      });
      if (contract !== undefined) return contract;

      const environment = environmentOf(caller.agent.name);
      const unnumbered = name.replace(/-\d+$/, '');
      const isAgent = unnumbered !== name && (await lookUp(unnumbered)) !== undefined;
      const todo = isAgent ? `Leave out the agent's number: ${unnumbered}.` : 'Start one.';
      throw new AmpError(
        'AMP-1406',
        `No agent has the skill ${name}${environment && ` in the environment ${environment}`}.`,
        { outcome: 'not-started' },
        undefined,
        todo,
      );
    },

    call: (skill: SkillContract, input: unknown, init: CallInit, extras: Extras) =>
      callSkill(caller, skill, input, init, { ...extras, sharedKey, isUntyped: true }),

    /** The id of the stored call with this idempotency key. */
    idOf: (skill: SkillContract, key: string, idempotencyKey: string) =>
      deriveId(skill.name, key, idempotencyKey),

    /** Returns `undefined` if the keepers do not know the call, or do not answer. */
    readStatus(skill: SkillContract, id: string) {
      const call = new KeyedCall({ agent, hint, state: skill.state!.name, id, sharedKey });
      call.attach();
      return call.readStatus();
    },

    async cancel(skill: SkillContract, id: string): Promise<void> {
      checkKey(skill, { attachTo: id });
      const call = new KeyedCall({ agent, hint, state: skill.state!.name, id, sharedKey });
      call.attach();
      await call.cancel();
    },
  };
}
