/** The agents of each design. A mechanism is switched off by replacing a method of `self`, so the example's code stays as it is. */
import { type Agent, type AgentDefinition, defineAgent, type Self } from 'ampmesh/client';
import { noRemedy, type Runbook, respond } from '../../../examples/on-call/contracts.ts';
import { remedyOf } from '../../../examples/on-call/evidence.ts';
import { defineLiar } from '../../../examples/on-call/liar.ts';
import { defineResponder } from '../../../examples/on-call/responder.ts';
import { chooseRemedy, defineSpecialist } from '../../../examples/on-call/specialist.ts';
import { defineWatcher } from '../../../examples/on-call/watcher.ts';
import { defineSupervisor } from './healing-supervisor.ts';

const designs = ['mesh', 'supervisor', 'no-traces', 'no-bids', 'no-checks', 'no-vote', 'no-recall'];

export interface Lie {
  readonly liars: readonly string[];
  readonly remedy: string;
}

/** The agents of one replica. `before` has the hosts that rank before its own. */
export function listAgents(
  design: string,
  runbook: Runbook,
  lie: Lie,
  before: readonly Agent['did'][],
): AgentDefinition[] {
  if (!designs.includes(design)) throw new Error(`The designs are ${designs.join(', ')}`);
  if (design === 'supervisor') return [defineSupervisor(runbook, before)];

  return [
    makeResponder(design, runbook),
    makeWatcher(design, runbook),
    ...runbook.voters.map((name) => makeSpecialist(design, runbook, lie, name)),
  ];
}

function makeWatcher(design: string, runbook: Runbook) {
  if (design !== 'no-traces') return defineWatcher('watcher', runbook);

  const raise = (self: Self) => self.submit(respond, { raisedAt: Date.now() }, { key: runbook.service });
  return defineAgent({
    name: 'watcher',
    onRecord: { failures: { handle: ({ records }, self) => records.length > 0 && raise(self) } },
  });
}

function makeSpecialist(design: string, runbook: Runbook, { liars, remedy }: Lie, name: string) {
  if (liars.includes(name)) return defineLiar(name, { cause: 'Trust me', remedy });

  const specialist = defineSpecialist(name, runbook);
  if (design !== 'no-checks') return specialist;
  return defineAgent({
    ...specialist,
    onClaim: (claim) => remedyOf(claim) && 'support',
    onBallot: ({ options }) => options[0],
  });
}

function makeResponder(design: string, runbook: Runbook) {
  const responder = defineResponder(design === 'no-bids' ? { ...runbook, teamSize: 0 } : runbook);
  const { handler } = responder.skills![0]!;

  const changed = respond.handle((alarm, self, work) => {
    const decideAlone: Self['decide'] = async (ballot) => {
      const outcome = (await chooseRemedy(self, runbook, ballot)) ?? noRemedy;
      return {
        outcome,
        ballots: Object.fromEntries(runbook.voters.map((name) => [name, [outcome]])),
      } as never;
    };
    // In every design, the person approves everything at once.
    const approval = async () => ({ isApproved: true, option: undefined, reason: undefined });

    if (design === 'no-recall') work.state.findings = {};
    const decide = design === 'no-vote' ? decideAlone : self.decide;
    return handler(alarm as never, { ...self, approval, decide }, work) as Promise<string>;
  });
  return defineAgent({ ...responder, skills: [changed] });
}
