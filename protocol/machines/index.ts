/**
 * The machines that share sources, as a node lists them, and the selector that chooses among them.
 *
 * @example
 * const chosen = machines.filter(parseSelector('web*&zone=eu,!web03').matches);
 */
export { foldNames } from './fold-names.ts';
export { foldSources, type NamedSource, withoutMachine } from './fold-sources.ts';
export {
  checkLabels,
  labelPattern,
  labelsCapability,
  labelsMax,
  type Machine,
  type MachineSource,
  type MachinesExplain,
  type MemberMachine,
  nameMachines,
  selectorMark,
} from './machine.ts';
export { parseSelector, selectMachines, selectorCharsMax } from './selector.ts';
