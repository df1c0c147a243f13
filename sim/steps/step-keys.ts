/** The scenario keys of a stepped model, and their validation. */
import type { Fail } from '../scenario/model.ts';
import { type Field, integer, number, optional, required, share, text } from '../scenario/shape.ts';

export interface SpaceSettings {
  readonly kind: 'grid' | 'continuous';
  readonly width: number;
  readonly height: number;
  /** Whether opposite edges are joined, as on a torus. @default true */
  readonly wrap?: boolean;
  /** On a grid, whether diagonal cells are adjacent. @default 'moore' */
  readonly neighbourhood?: 'moore' | 'von-neumann';
}

export interface FieldSettings {
  /** The share of each value that is lost in a step. @default 0 */
  readonly decay?: number;
  /** The share of each value that spreads to the eight adjacent cells in a step. @default 0 */
  readonly diffusion?: number;
}

export type StepScenario = {
  /** Makes the behaviour a stepped model. */
  readonly steps?: number;
  /** @default 'random' */
  readonly activation?: 'random' | 'simultaneous' | 'sequential';
  /** The virtual time of a step in the light and the full mode. */
  readonly stepMs?: number;
  /** The number of agents of each kind at the start. */
  readonly kinds?: Readonly<Record<string, number>>;
  /** The parts of a step: each is a kind, a handler, or both as `kind.handler`. @default ['step'] */
  readonly stages?: readonly string[];
  /** Writes these properties or metrics of each agent, at the end and at this interval of steps. */
  readonly rows?: { readonly every?: number; readonly columns?: readonly string[] };
  readonly space?: SpaceSettings;
  readonly fields?: Readonly<Record<string, FieldSettings>>;
};

export const defaultStepMs = 1_000;

/** A grid takes 12 bytes for each cell, and a field 16, so these limits allow about 1 GB. */
const cellsMax = 4_000_000;
const fieldsMax = 16;

/** A frame of the viewer has one byte for an agent's kind. */
const kindsMax = 256;

const wrap = optional({ type: 'boolean' });

export const stepKeys: Readonly<Record<string, Field>> = {
  steps: {
    ...optional(integer(1, 10_000_000)),
    note: 'instead of `phases`: the length of a run of a stepped model',
  },
  activation: {
    ...optional({ type: 'text', oneOf: ['random', 'simultaneous', 'sequential'] }),
    note: 'the order of turns within a step',
  },
  kinds: {
    ...optional({ type: 'table', of: integer(0, 1_000_000) }),
    note: 'instead of `peers`: the number of agents of each kind, such as `{ sheep: 90, wolf: 10 }`',
  },
  stages: {
    ...optional({
      type: 'list',
      of: { type: 'text', pattern: /^[\w-]+(\.\w+)?$/, example: 'sheep.move' },
    }),
    note: 'the parts of a step, each with its own turns',
  },
  rows: {
    ...optional({
      type: 'map',
      keys: { every: optional(integer(1)), columns: optional({ type: 'list', of: text }) },
    }),
    note: 'writes `agents.csv`, with properties or metrics of each agent',
  },
  stepMs: {
    ...optional(integer(1, 3_600_000)),
    note: 'the virtual duration of a step in the light and the full mode; the default is 1,000',
  },
  space: {
    ...optional({
      type: 'cases',
      cases: {
        grid: {
          width: required(integer(1, cellsMax)),
          height: required(integer(1, cellsMax)),
          wrap,
          neighbourhood: optional({ type: 'text', oneOf: ['moore', 'von-neumann'] }),
        },
        continuous: { width: required(number(1, 1e9)), height: required(number(1, 1e9)), wrap },
      },
    }),
    note: 'a grid or a continuous space in which the agents have positions',
  },
  fields: {
    ...optional({
      type: 'table',
      of: { type: 'map', keys: { decay: optional(share), diffusion: optional(share) } },
    }),
    note: 'named numbers in each cell of the space, which can spread and decay',
  },
};

/** Keys of the `peers` model that have no meaning in a stepped model. */
const otherKeys = ['phases', 'program', 'agents', 'cases', 'workload'];

export function checkSteps(scenario: StepScenario & { readonly mode?: string }, fail: Fail): void {
  const { steps, mode, space, fields = {} } = scenario;
  if (steps === undefined) {
    const key = mode === 'stepped' ? 'mode' : Object.keys(stepKeys).find((key) => key in scenario);
    if (key === undefined) return;
    const name = key === 'mode' ? 'mode: stepped' : key;
    fail(key, `\`${name}\` needs \`steps\``, 'Write the length of a run, such as `steps: 500`.');
  }
  const other = otherKeys.find((key) => key in scenario);
  if (other !== undefined) fail(other, `\`${other}\` cannot be combined with \`steps\``, 'Remove it.');
  if (!('behaviour' in scenario)) fail('steps', 'a stepped model needs a behaviour', 'Add `behaviour:`.');
  checkKinds(scenario, fail);
  const fieldCount = Object.keys(fields).length;
  if (fieldCount > fieldsMax) fail('fields', `there are ${fieldCount} fields`, `Use at most ${fieldsMax}.`);
  if (fieldCount > 0 && space === undefined) {
    fail('fields', '`fields` needs a `space`', 'Add `space: { kind: grid, width: 50, height: 50 }`.');
  }
  if (space === undefined || (space.kind === 'continuous' && fieldCount === 0)) return;
  const { width, height } = space;
  if (!Number.isInteger(width) || !Number.isInteger(height)) {
    fail('space', 'the cells of a field are 1 by 1', 'Write whole numbers as `width` and `height`.');
  }
  if (width * height > cellsMax) {
    fail('space', `the space has ${width * height} cells`, `Use at most ${cellsMax}.`);
  }
}

function checkKinds({ kinds, stages, peers }: StepScenario & { readonly peers?: number }, fail: Fail): void {
  const names = Object.keys(kinds ?? {});
  if (stages?.length === 0) fail('stages', '`stages` is empty', 'Remove it.');
  const unknown = stages?.find((stage) => stage.includes('.') && !names.includes(stage.split('.')[0]!));
  if (unknown !== undefined) fail('stages', `the stage ${unknown} names no kind`, 'Add its kind to `kinds`.');
  if (kinds === undefined) return;
  const total = countFirstAgents(kinds);
  if (names.length > kindsMax) fail('kinds', `there are ${names.length} kinds`, `Use at most ${kindsMax}.`);
  if (total === 0) fail('kinds', 'the run would start without agents', 'Give one kind at least 1.');
  if ((peers ?? total) !== total) {
    fail('peers', `\`kinds\` has ${total} agents, not ${peers}`, 'Remove `peers`.');
  }
}

export function countFirstAgents(kinds: NonNullable<StepScenario['kinds']>): number {
  return Object.values(kinds).reduce((sum, count) => sum + count, 0);
}

export interface Stage {
  /** The position of its kind; `undefined` for all agents. */
  readonly kind: number | undefined;
  readonly handler: string;
}

export function listStages({ kinds = {}, stages = ['step'] }: StepScenario): readonly Stage[] {
  return stages.map((stage) => {
    const [first = '', handler = 'step'] = stage.split('.');
    const kind = Object.keys(kinds).indexOf(first);
    return kind < 0 ? { kind: undefined, handler: first } : { kind, handler };
  });
}
