/** The agents that `ampmesh agent dev` and `ampmesh deploy` run. */
import { defineResponder } from './responder.ts';
import { runbook } from './runbook.ts';
import { defineSpecialist } from './specialist.ts';
import { defineWatcher } from './watcher.ts';

export const watchers = Object.keys(runbook.watchers).map((name) => defineWatcher(name, runbook));
export const specialists = Object.keys(runbook.specialists).map((name) => defineSpecialist(name, runbook));
export const responder = defineResponder(runbook);
