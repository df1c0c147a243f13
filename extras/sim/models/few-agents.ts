/** Network settings and world setup shared by the small models. */
import { RandomStream } from '../../../sim/clock/random.ts';
import { LightWorld } from '../../../sim/light/index.ts';
import type { PeerPlaces } from '../../../sim/network/places.ts';
import {
  type FaultEntry,
  faultsField,
  type LinkSettings,
  networkField,
  toFaultRules,
} from '../../../sim/scenario/network-keys.ts';

export type FewAgents = {
  readonly agents: number;
  readonly network: LinkSettings;
  readonly faults?: readonly FaultEntry[];
};

export const networkKeys = { network: networkField, faults: faultsField };

/** Creates the simulated world. Pass `agentCount` if the model adds agents to those of the scenario. */
export function openWorld(
  { agents, network, faults = [] }: FewAgents,
  seed: number,
  { agentCount = agents, places }: { readonly agentCount?: number; readonly places?: PeerPlaces } = {},
): LightWorld {
  return new LightWorld({
    seed,
    agentCount,
    link: network,
    ...(places === undefined ? {} : { places }),
    faults: toFaultRules(faults, agentCount, RandomStream.fromSeed(seed).split('faults')),
  });
}
