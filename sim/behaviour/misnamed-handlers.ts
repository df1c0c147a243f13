/** Finds functions that were probably meant as handlers, but that the simulator never calls because of their name. */
import { distance } from 'fastest-levenshtein';
import type { BehaviourProgram } from './program.ts';

/** The optional handlers, each with its names in other frameworks, in lower case and without a leading "on". */
const otherNames = {
  start: ['setup', 'init', 'initialize', 'initialise', 'begin', 'startup', 'create', 'join', 'spawn'],
  advance: ['afterstep', 'poststep', 'endstep', 'commit'],
  on: ['message', 'receive', 'handle', 'handlemessage', 'receivemessage'],
  makeEnvironment: ['environment', 'createenvironment', 'makeenv', 'makeworld', 'setup', 'init'],
  observe: ['observer', 'collect', 'afterstep'],
} as const;

export type Handler = keyof typeof otherNames;

/**
 * A function is reported if its name resembles a handler that its object lacks, and the user's code never uses it. A
 * helper method is used somewhere, so it is not reported, whatever its name.
 */
export class MisnamedHandlers {
  readonly warnings: string[] = [];
  readonly #program: BehaviourProgram;
  readonly #handlers: readonly Handler[];
  /** The names and prototypes that have been checked. Agents mostly share them. */
  readonly #seen = new Set<unknown>();

  constructor(program: BehaviourProgram, handlers: readonly Handler[]) {
    this.#program = program;
    this.#handlers = handlers;
  }

  /** Checks an agent, or the exports of a module. */
  check(owner: object): void {
    for (const name in owner) this.#checkName(owner, name);
    let parent = Object.getPrototypeOf(owner);
    for (; parent !== null && !this.#seen.has(parent); parent = Object.getPrototypeOf(parent)) {
      this.#seen.add(parent);
      for (const name of Object.getOwnPropertyNames(parent)) this.#checkName(owner, name);
    }
  }

  #checkName(owner: object, name: string): void {
    if (this.#seen.has(name)) return;
    this.#seen.add(name);
    const meant = this.#handlers.find((handler) => !(handler in owner) && resembles(name, handler));
    if (meant === undefined || typeof Reflect.get(owner, name) !== 'function') return;
    if (isUsed(name, this.#program.code)) return;
    this.warnings.push(
      `The function \`${name}\` in ${this.#program.path} is never called. If it is meant as a handler, rename it to \`${meant}\`.`,
    );
  }
}

function resembles(name: string, handler: Handler): boolean {
  if (!/^\w+$/.test(name)) return false;
  const plain = name.toLowerCase().replaceAll('_', '');
  const known: readonly string[] = [handler.toLowerCase(), ...otherNames[handler]];
  if (known.includes(plain) || known.includes(plain.replace(/^on/, ''))) return true;
  const sort = (word: string) => [...word].sort().join('');
  return (
    handler !== 'on' && (distance(plain, known[0]!) <= handler.length / 5 || sort(plain) === sort(known[0]!))
  );
}

/** Looks for a call, a property access or a string. The bundler has removed comments and normalized the layout. */
function isUsed(name: string, code: string): boolean {
  const call = `(?<![\\w$]|function )${name}\\((?![^()]*\\) \\{)`;
  return new RegExp(`${call}|\\.${name}\\b(?! = )|["'\`]${name}["'\`]`).test(code);
}
