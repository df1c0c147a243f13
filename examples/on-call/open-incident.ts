/** What the responder's steps share. A handler runs again after each wait or crash, so even its log lines are steps. */
import type { Self } from 'ampmesh';
import type { Incident, Runbook } from './contracts.ts';

export interface OpenIncident extends Incident {
  readonly self: Self;
  readonly runbook: Runbook;
  /** The names of the machines. */
  readonly failing: readonly string[];
  /** The remedies that are not proposed again. */
  readonly tried: string[];
  /** What a person should know, as sentences. */
  readonly problems: Set<string>;
}

export function report({ self }: OpenIncident, text: string): Promise<string> {
  return self.step('report', () => {
    self.log(text);
    return text;
  });
}

export const now = (self: Self) => self.step('now', () => Date.now());

export const describeHistory = ({ id }: Incident) => `History: ampmesh why ${id.split('/').at(-1)}`;
