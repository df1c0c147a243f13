/**
 * Faults of whole machines, shared by `testMesh` and scenario files. They affect a node together with its agents.
 *
 * @example
 * world.machines.freeze(2);
 */

export { MachineClocks } from './machine-clocks.ts';
export { MachineFaults, noMachine } from './machine-faults.ts';
export {
  checkMachineFaults,
  isMachineFault,
  machineFaultCases,
  scheduleMachineFaults,
} from './scenario-faults.ts';
