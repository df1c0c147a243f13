/** The wait for a skill's place, during which the work may move to an idle replica. */
import type { Did } from '../../../protocol/brand.ts';
import { digestTerms, type MoveScope, vacancyGuarantee } from '../../../protocol/calls/index.ts';
import {
  type CallRefusal,
  type IncomingCall,
  type Limiter,
  listBorrowers,
  type MovableWork,
  type OtherReplica,
  Overflow,
  type Place,
  refuseAsMoved,
} from '../../calls/index.ts';
import { listOtherInstances } from '../../work/index.ts';
import { openDirectory } from '../calling/directory.ts';
import { llmRuleOf } from '../skills/define-skill.ts';
import { findMismatch, toJsonSchema } from '../skills/schema.ts';
import type { Self, SkillInit } from '../types.ts';

export interface WaitingRequest
  extends Pick<IncomingCall, 'deadlineAt' | 'signal' | 'setQueued' | 'trace' | 'terms'> {
  readonly from: Did;
  /** Set for a call with a key, which moves through its queue and not through its sender. */
  readonly keyed?: unknown;
  readonly messageTrace?: string | undefined;
}

/** A stopping worker starts work only if it has this many times the usual duration left. */
const stopMargin = 2;

export function openSkillOverflow(self: Self, skill: SkillInit, limiter: Limiter, queueMax: number) {
  const { agent } = self;
  const { name } = skill;
  const overflow = new Overflow(agent.calls, {
    name,
    terms: digestTerms({ audience: skill.audience, llm: llmRuleOf(skill), input: toJsonSchema(skill.input) }),
    describe: () => limiter.describeFor(name),
    listReplicas: () => listReplicas(self, skill),
    isFailing: () => agent.work.isFailing(name),
    isRetiring: () => !agent.capabilities.some(({ capability }) => capability === name),
  });
  limiter.watch(overflow.vacancies);
  let stopsAt = Infinity;

  /** Work that the stop might cut off does not begin, if another replica stays. */
  function findSuccessorIfAtRisk(work: MovableWork): Did | undefined {
    const isAtRisk = Date.now() + stopMargin * limiter.usualMsOf(name) > stopsAt;
    return isAtRisk ? overflow.findSuccessor(work) : undefined;
  }

  return {
    /** @throws CallRefusal if the work has moved or would end too late, and the reason of the request's signal */
    async awaitPlace(request: WaitingRequest, scope: MoveScope | undefined): Promise<Place> {
      const { deadlineAt, signal, setQueued } = request;
      const work = scope && { from: request.keyed ? undefined : request.from, scope };
      const onQueued =
        work &&
        ((refuse: (refusal: CallRefusal) => void) => overflow.add(work, (to) => refuse(refuseAsMoved(to))));

      setQueued?.(true);
      const place = await limiter.reserve(
        { deadlineAt, signal, queueMax },
        {
          share: 1,
          skill: name,
          onQueued,
          borrowers: listBorrowers(request.from, request.trace ?? request.messageTrace, request.terms),
        },
      );
      const successor = work && findSuccessorIfAtRisk(work);
      if (successor !== undefined) {
        place.drop();
        throw refuseAsMoved(successor);
      }

      setQueued?.(false);
      return place.use(signal);
    },

    /** The agent stops in `drainMs`, so it takes no work of other replicas. */
    drain(drainMs: number): void {
      stopsAt = Date.now() + drainMs;
      overflow.vacancies.drain();
    },

    stop: () => overflow.stop(),
  };
}

async function listReplicas({ agent, signal }: Self, skill: SkillInit): Promise<readonly OtherReplica[]> {
  const known = await openDirectory(agent, signal).known(skill);
  const instances = known.some(({ identity }) => identity !== undefined)
    ? await listOtherInstances(agent)
    : [];

  return known
    .filter(({ guarantees, isSuspect }) => !isSuspect && guarantees?.includes(vacancyGuarantee))
    .filter(({ output }) => findMismatch(toJsonSchema(skill.output), output) === undefined)
    .map(({ did }) => ({ did, isInstance: instances.includes(did) }));
}
