/** Runs the agents of a Python file in a simulation, in a process of their own. */
import { execFileSync, spawn } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { findPython } from '../../node/local/find-python.ts';
import { AmpError, isCodeNamed } from '../../protocol/errors.ts';
import { type BehaviourSettings, fitSettings } from '../../protocol/programs/behaviour.ts';
import { type BehaviourProgram, badBehaviour, type OutsideReader } from '../behaviour/index.ts';
import type { PeerWorld } from '../peers/peer-world.ts';
import type { Witness } from '../peers/sim-agent.ts';
import { DefinedAgents } from '../programs/index.ts';
import { mainReceiver, type ProgramAction } from './actions.ts';
import { LockStep } from './lock-step.ts';
import { Pipe } from './pipe.ts';

export interface PythonHostInit {
  readonly program: BehaviourProgram;
  readonly world: PeerWorld;
  readonly seed: number;
  readonly settings?: BehaviourSettings | undefined;
  readonly witness?: Witness;
  /** Records the files and environment variables that the program reads. */
  readonly outside?: OutsideReader;
}

export class PythonHost {
  /** Closes the sockets of a node that has died. */
  readonly crashed: (place: number) => void;
  /** Whether an agent has connected to another node than that of its machine. */
  readonly hasMoved: () => boolean;
  readonly defined = new DefinedAgents();
  readonly #init: PythonHostInit;
  readonly #pipe: Pipe;
  readonly #steps: LockStep<ProgramAction>;
  #defaults: BehaviourSettings = {};

  /** Loads the file. @throws AmpError AMP-1905, AMP-1907 */
  constructor(init: PythonHostInit) {
    const { program, world, seed, settings = {}, witness = {} } = init;
    this.#init = init;
    this.#pipe = startProcess(program, seed);
    this.#steps = new LockStep({
      pipe: this.#pipe,
      world,
      witness,
      act: (action, machine) => this.#act(action, machine),
      onEnd() {
        const what = `The Python process of ${program.path} ended during the run.`;
        throw new AmpError('AMP-1907', what, {}, undefined, 'See its output above.');
      },
    });
    this.crashed = this.#steps.network.crashed;
    this.hasMoved = this.#steps.network.hasMoved;

    try {
      this.#steps.send(mainReceiver, { seed, settings, nodeCount: world.places.length });
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Starts the agents of a machine, also after a crash. */
  start(index: number): void {
    this.#steps.send(mainReceiver, index);
  }

  /** Sets the wall clock of a machine's agents. Their timers are not affected. */
  setClock(node: number, aheadMs: number): void {
    this.#steps.send(mainReceiver, { node, aheadMs });
  }

  /** Merges `given` over the settings that the file declares. @throws AmpError AMP-1506 */
  fit(given: BehaviourSettings = {}): BehaviourSettings {
    const fitted = fitSettings(this.#defaults, given);
    if (!('fault' in fitted)) return fitted.settings;

    const hasSettings = Object.keys(this.#defaults).length > 0;
    const fault = hasSettings ? fitted.fault : 'declares no settings; write `study.settings(name=value)`';
    throw badBehaviour(`${this.#init.program.path} ${fault}`, 'settings');
  }

  /** Returns when the process has ended. */
  close(): void {
    this.#pipe.close();
  }

  #act(action: ProgramAction, machine: number): void {
    const { world, witness, outside } = this.#init;
    switch (action.type) {
      case 'loaded':
        this.#defaults = action.settings;
        return;
      case 'input':
        return action.kind === 'file' ? outside?.noteFile(action.name) : outside?.noteVariable(action.name);
      case 'measure':
        return world.measureFor(machine, action.name, action.value);
      case 'count':
        return world.countFor(machine, action.name, action.value);
      case 'sample':
        return world.sampleFor(machine, action.name, action.value);
      case 'agents':
        return this.defined.note(action.node, action.event);
      case 'log':
        return witness?.logged?.(machine, action.name, action.text, action.isWarning);
      case 'fail':
        // A refusal has its own advice.
        throw new AmpError(
          action.code,
          action.what,
          {},
          undefined,
          isCodeNamed(action.code, 'not-deterministic') ? '' : undefined,
        );
    }
  }
}

/** The process reads events from descriptor 3, writes actions to 4, and exits when 3 ends. */
function startProcess({ folder, path }: BehaviourProgram, seed: number): Pipe {
  const { program, PYTHONPATH } = findPython('.', process.env);
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('AMPMESH_'));
  const events = openFifo();
  const actions = openFifo();

  spawn(program, ['-m', 'ampmesh.virtual.program', join(folder, basename(path))], {
    env: { ...Object.fromEntries(inherited), PYTHONPATH, PYTHONHASHSEED: String(seed >>> 0) },
    stdio: ['ignore', 2, 2, events.read, actions.write],
    // After Ctrl-C, the command finishes the runs that have begun.
    detached: true,
  });

  closeSync(events.read);
  closeSync(actions.write);
  return new Pipe(actions.read, events.write);
}

/** The pipes of `spawn` cannot block. This one has a name only briefly, in a folder that only this user can open. */
function openFifo(): { readonly read: number; readonly write: number } {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-pipe-'));
  try {
    const path = join(folder, 'pipe');
    execFileSync('mkfifo', [path]);

    // Opening one end of a FIFO blocks until the other is open, so open both at once first.
    const both = openSync(path, 'r+');
    const ends = { read: openSync(path, 'r'), write: openSync(path, 'w') };
    closeSync(both);
    return ends;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
