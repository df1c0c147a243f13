/**
 * Holds the timers and sockets of a Python process. For each event it writes one line, and waits for one line with the
 * actions that the process took until it was idle. Virtual time stands still meanwhile.
 */
import { refuseCall } from '../check/tripwire.ts';
import { noMachine } from '../machines/index.ts';
import type { PeerWorld } from '../peers/peer-world.ts';
import type { Witness } from '../peers/sim-agent.ts';
import type { Loop } from '../programs/event-loop.ts';
import { addressOfPlace, createVirtualNetwork, transferMs } from '../programs/virtual-network.ts';
import type { NetworkAction } from './actions.ts';
import type { Pipe } from './pipe.ts';

export interface LockStepInit<Other> {
  readonly pipe: Pipe;
  readonly world: PeerWorld;
  readonly witness: Witness;
  /** Gets the actions that only a program or only a test takes. */
  act(action: Other, machine: number): void;
  /** The process has closed the pipe. */
  onEnd(): void;
}

/** RFC 6455 §7.4.1 */
const normalClosure = 1000;

export class LockStep<Other> {
  readonly network: ReturnType<typeof createVirtualNetwork>;
  readonly #init: LockStepInit<Other>;
  readonly #loop: Loop;
  readonly #sockets = new Map<number, WebSocket>();
  /** The function that cancels each timer. */
  readonly #timers = new Map<number, () => void>();

  constructor(init: LockStepInit<Other>) {
    const { world, witness } = init;
    const loop: Loop = {
      current: noMachine,
      Promise,
      adopt: (call) => call,
      settle: async (compute) => compute(),
      after: (delayMs, callback, machine = loop.current) =>
        world.machines?.setAgentTimer(machine, delayMs, callback) ??
        world.kernel.schedule(world.nowMs + delayMs, callback),
    };

    this.#init = init;
    this.#loop = loop;
    this.network = createVirtualNetwork({ world, witness, loop, module: { refuse: refuseCall } });
  }

  /** Sends one event, and performs the actions that it causes. */
  send(receiver: number, value: unknown = null): void {
    const { pipe, world, onEnd } = this.#init;
    const reply = pipe.exchange(JSON.stringify([world.nowMs, receiver, value]));
    if (reply === undefined) return onEnd();

    for (const action of JSON.parse(reply)) {
      this.#loop.current = action.machine;
      this.#act(action);
    }
  }

  #act(action: NetworkAction): void {
    const { id } = action;
    switch (action.type) {
      case 'timer':
        return this.#reply(id, action.delayMs, () => null);
      case 'cancel':
        this.#timers.get(id)?.();
        return void this.#timers.delete(id);
      case 'open':
        return this.#open(id, action.node);
      case 'send':
        return this.#sockets.get(id)?.send(action.text);
      case 'close':
        return this.#sockets.get(id)?.close(normalClosure);
      case 'blob':
        return this.#reply(id, transferMs, () => this.#transfer(action));
      case 'llm': {
        const thought = this.#init.world.thinker.askInForm(this.#loop.current, action.model, action);
        return this.#reply(id, thought.answerMs, thought.finishWithCost);
      }
      default:
        return this.#init.act(action, this.#loop.current);
    }
  }

  #reply(id: number, delayMs: number, read: () => unknown): void {
    const cancel = this.#loop.after(delayMs, () => {
      this.#timers.delete(id);
      this.send(id, read());
    });
    this.#timers.set(id, cancel);
  }

  #open(id: number, node: number): void {
    const Socket = this.network.globals.WebSocket as typeof WebSocket;
    const socket = new Socket(addressOfPlace(node).url);
    this.#sockets.set(id, socket);

    socket.addEventListener('open', () => this.send(id, ''));
    socket.addEventListener('message', ({ data }) => this.send(id, data));
    socket.addEventListener('close', () => {
      this.#sockets.delete(id);
      this.send(id);
    });
  }

  #transfer({ node, path, data }: Extract<NetworkAction, { type: 'blob' }>) {
    const upload = data === null ? undefined : Buffer.from(data, 'base64');
    const { status, bytes } = this.network.transfer(node, path, upload);
    return { status, data: upload || !bytes ? '' : Buffer.from(bytes).toString('base64') };
  }
}
