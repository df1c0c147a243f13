/** What the Python process asks of the simulator. This format is private, and changes with `python/ampmesh/virtual`. */
import type { BehaviourSettings } from '../../protocol/programs/behaviour.ts';
import type { AgentEvent } from '../../protocol/programs/study.ts';

/** `id` names the receiver of the events that follow from the action. */
export type NetworkAction =
  | { type: 'timer'; id: number; delayMs: number }
  | { type: 'cancel'; id: number }
  | { type: 'open'; id: number; node: number }
  | { type: 'send'; id: number; text: string }
  | { type: 'close'; id: number }
  /** `data` is base64 for an upload, and `null` for a download. */
  | { type: 'blob'; id: number; node: number; path: string; data: string | null }
  | { type: 'llm'; id: number; model: string; prompt: string; system: string; schema?: object };

export type ProgramAction =
  | { type: 'loaded'; settings: BehaviourSettings }
  | { type: 'input'; kind: 'file' | 'variable'; name: string }
  | { type: 'measure' | 'count' | 'sample'; name: string; value: number }
  | { type: 'agents'; node: number; event: AgentEvent }
  | { type: 'log'; name: string; text: string; isWarning: boolean }
  | { type: 'fail'; code: 'AMP-1905' | 'AMP-1907'; what: string };

export type TestFault =
  | { fault: 'crash' | 'kill' | 'restart' | 'freeze' | 'thaw'; node: number }
  | { fault: 'cut'; groups: [number[], number[]]; isOneWay: boolean }
  | { fault: 'split'; groups: number[][] }
  | { fault: 'heal' }
  | { fault: 'set_clock'; node: number; aheadMs: number }
  | { fault: 'slow_disk'; node: number; commitMs: number };

export type TestAction =
  ({ type: 'fault' } & TestFault) | { type: 'approval'; id: number; verdict: 'approve' | 'deny' };

/** Gets the terms of the run first, and then the index of each machine that starts, or the setting of a clock. */
export const mainReceiver = 0;
