/** What each person may do, for `ampmesh access show` and the web UI. Every row comes from the decision that enforces it. */
import type { AccessFacts, RunningPart, Subject } from '../../node/access/index.ts';
import {
  type AccessAction,
  type Decision,
  decide,
  type Identity,
  type Resource,
} from '../../protocol/privacy/index.ts';
import { isStateQueue } from '../../protocol/queue/requests.ts';
import type { AccessRow, ShownAccess } from '../web-api/browser/access-rows.ts';

const sharedWork: Resource = { kind: 'work', name: 'everybody’s jobs, workflows, state and deployments' };

export function showAccess(
  subject: Subject,
  resources: readonly RunningPart[],
  { reserved }: AccessFacts,
): ShownAccess {
  const queues = resources.filter(({ kind }) => kind === 'queue');
  const questions: readonly (readonly [AccessAction, readonly RunningPart[]])[] = [
    ['use', resources.filter(({ kind, name }) => kind !== 'queue' || !isStateQueue(name))],
    // The workers of a state need its key.
    ['serve', [...reserved, ...queues.filter(({ name }) => !isStateQueue(name))]],
    ['store', [sharedWork]],
    ['administer', [sharedWork, ...queues.filter(({ name }) => !isStateQueue(name))]],
  ];
  const rows = questions.flatMap(([action, some]) => some.map((part) => decideFor(subject, action, part)));

  const { name, kind, isOperator, identities } = subject;
  // Replicas have the same row.
  const distinct = new Map(rows.map((row) => [JSON.stringify(row), row]));
  return { name, kind, isOperator, groups: identities[0]?.groups ?? [], rows: [...distinct.values()] };
}

/** A person may do what any of their machines or tokens may. */
export function decideFor({ identities }: Subject, action: AccessAction, resource: RunningPart): AccessRow {
  const { kind, name, parent, daily = parent?.daily, isRuleUnknown } = resource;
  const head = { action, kind, name, ...(resource.machine !== undefined && { machine: resource.machine }) };
  const decisions = identities.map((who) => decideWithParent(who, action, resource));
  const decision = decisions.find(({ isAllowed }) => isAllowed) ?? decisions[0];

  if (decision === undefined) {
    return {
      ...head,
      isAllowed: false,
      rule: 'no-key',
      reason: 'this person has no machine and no valid token',
    };
  }
  if (decision.isAllowed && isRuleUnknown) {
    return {
      ...head,
      isAllowed: null,
      rule: 'unknown',
      reason: 'its code has an audience that it does not announce',
    };
  }
  return { ...head, ...decision, ...(action === 'use' && decision.isAllowed && { daily }) };
}

function decideWithParent(who: Identity, action: AccessAction, resource: RunningPart): Decision {
  const outer = resource.parent?.audience && decide(who, action, resource.parent);
  if (outer?.isAllowed === false) return outer;

  // Callers judge a provider by its machine, and a token that is no guest's can run an agent on a trusted one.
  const isTokenServing = action === 'serve' && resource.kind !== 'queue' && who.node === undefined;
  return decide(isTokenServing ? { ...who, node: who.signer } : who, action, resource);
}
