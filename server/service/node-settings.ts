/** Turns the `node` section of the state file into the environment of `ampmesh node`, so that no secret is an argument. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { removedSettings } from '../../migrations/server/removed-settings.ts';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { resolveSettings, type SettingName, settingNames, settings, toVariable } from '../settings.ts';
import { serviceFile } from './service-client.ts';
import { resolveStatePath, type ServiceState } from './service-file.ts';

type Variables = Readonly<Record<string, string>>;

/** @throws AmpError AMP-1501 for an unknown or invalid setting */
export function toNodeVariables(node: ServiceState['node'], file = serviceFile()): Variables {
  const variables: Record<string, string> = {};
  for (const [name, value] of Object.entries(node).filter((entry) => entry[1] !== undefined)) {
    if (removedSettings.includes(name)) continue;

    const fail = (what: string): never => {
      throw new AmpError('AMP-1501', `${file}: node: ${what}`);
    };
    if (name !== 'config' && !settingNames.includes(name as SettingName)) {
      fail(`"${name}" is not a setting.${suggest(name, settingNames)}`);
    }
    if ([value].flat().some((item) => typeof item === 'object')) fail(`${name} needs a value or a list.`);
    const text = [value].flat().join(',');
    const isPath = name === 'config' || settings[name as SettingName].isPath === true;
    variables[toVariable(name)] = isPath && text !== '' ? resolveStatePath(text) : text;
    try {
      if (name !== 'config') resolveSettings({ flags: {}, environment: variables });
    } catch (error) {
      fail((error as AmpError).what.replace(/^AMPMESH_\w+: /, ''));
    }
  }
  return variables;
}

/** @throws AmpError AMP-1501 if these settings would start a node outside the machine's mesh */
export function checkNodeMesh(environment: Readonly<Record<string, string | undefined>>): void {
  const { values, origins } = resolveSettings({ flags: {}, environment, file: environment.AMPMESH_CONFIG });
  const file = join(values.data, 'mesh.json');
  if (environment.AMPMESH_CONFIG === undefined && origins.mesh === 'default' && !existsSync(file)) {
    throw new AmpError(
      'AMP-1501',
      `${file} is missing, so the node would start a mesh of its own. Mount or restore that folder, or join again with "ampmesh up LINK".`,
    );
  }
}
