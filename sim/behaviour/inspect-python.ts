/** Checks that this machine can simulate a Python file, and identifies the code that would run. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findPython } from '../../node/local/find-python.ts';
import { readPackageInfo } from '../../node/package-info.ts';

const probe = `
import importlib.util, json, sys
missing = [name for name in ("websockets", "time_machine") if not importlib.util.find_spec(name)]
print(json.dumps({"version": sys.version.split()[0], "isOld": sys.version_info < (3, 13), "missing": missing}))
`;

/** The hash covers the file, the client and Python's version. Each run reports the other files that it has read. */
export function inspectPython(file: string): { python: string; hash: string } | { problem: string } {
  if (process.platform === 'win32') {
    return { problem: 'Python agents cannot be simulated on Windows. Use WSL' };
  }

  const { program } = findPython('.', process.env);
  const { status, stdout, stderr, error } = spawnSync(program, ['-c', probe], { encoding: 'utf8' });
  if (status !== 0) {
    return {
      problem: `${program} does not run (${error?.message ?? stderr.trim()}). Activate a virtual environment`,
    };
  }

  const { version, isOld, missing } = JSON.parse(stdout);
  if (isOld) return { problem: `${program} is Python ${version}, but agents need 3.13 or newer` };
  if (missing.length > 0) {
    return { problem: `Python lacks a library. Run \`${program} -m pip install ${missing.join(' ')}\`` };
  }

  const client = join(readPackageInfo().root, 'python/ampmesh');
  const modules = globSync('**/*.py', { cwd: client }).sort();
  const hash = createHash('sha256').update(version);
  for (const path of [file, ...modules.map((name) => join(client, name))]) hash.update(readFileSync(path));
  return { python: version, hash: hash.digest('hex') };
}
