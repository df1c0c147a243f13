/** Chooses the Python that runs a project's agents, live and in the simulator. */
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { readPackageInfo } from '../package-info.ts';

/**
 * Takes the active virtual environment, then the project's `.venv`, then the Python into which pip has installed this
 * command. `PYTHONPATH` leads to the client of this release, as for TypeScript.
 */
export function findPython(cwd: string, env: NodeJS.ProcessEnv): { program: string; PYTHONPATH: string } {
  const { VIRTUAL_ENV: environment = '.venv', PYTHONPATH: path, AMPMESH_PYTHON: installer } = env;
  const own = ['bin/python', 'Scripts/python.exe']
    .map((file) => resolve(cwd, environment, file))
    .find(existsSync);

  return {
    program: own ?? installer ?? 'python3',
    PYTHONPATH: [join(readPackageInfo().root, 'python'), path ?? []].flat().join(delimiter),
  };
}
