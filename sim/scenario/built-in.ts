/** The models and scenarios that come with the simulator. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadExtra, locateExtra, missingExtrasError } from '../../node/load-extra.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { agreementModel } from '../consensus/agreement-model.ts';
import { peersModel } from '../peers/peers-model.ts';
import { resolveName } from './deprecated-names.ts';
import { gossipModel } from './gossip-model.ts';
import { kademliaModel } from './kademlia-model.ts';
import type { ScenarioModel } from './model.ts';
import { type LoadInit, loadScenario, type ScenarioFile } from './scenario-file.ts';

const extra = await loadExtra<{ mechanismModels: readonly ScenarioModel[] }>('sim/models/index');

/** Models of bare peers, of agreement alone, of full peers, and of single mechanisms. */
export const builtInModels: readonly ScenarioModel[] = [
  gossipModel,
  kademliaModel,
  agreementModel,
  peersModel,
  ...(extra?.mechanismModels ?? []),
];

const scenarioFolder = locateExtra('sim/scenarios');

const readFile = (path: string) => decodeSavedText(readFileSync(path));

/** Load a file by path, or a built-in scenario by name. @throws AmpError AMP-1902, AMP-1903 */
export function openScenario(
  pathOrName: string,
  { models = builtInModels, isOverridden = false }: Partial<Pick<LoadInit, 'models' | 'isOverridden'>> = {},
): ScenarioFile {
  const name = resolveName(pathOrName, (candidate) => existsSync(join(scenarioFolder, `${candidate}.yaml`)));
  const isBuiltIn = /^[a-z0-9-]+$/.test(name);
  if (isBuiltIn && extra === undefined) throw missingExtrasError(`The built-in scenario "${name}"`);
  const path = isBuiltIn ? join(scenarioFolder, `${name}.yaml`) : name;
  return loadScenario(path, { models, readFile, isOverridden });
}

/** All built-in scenarios, by name. */
export function listScenarios(models: readonly ScenarioModel[] = builtInModels): readonly ScenarioFile[] {
  if (extra === undefined) throw missingExtrasError('The list of built-in scenarios');
  return readdirSync(scenarioFolder)
    .filter((name) => name.endsWith('.yaml'))
    .sort()
    .map((name) => openScenario(join(scenarioFolder, name), { models }));
}
