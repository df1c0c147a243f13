/** `ampmesh sim examples`: copies the example studies out of the package, so that they can be run and edited. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { locateExtra, missingExtrasError } from '../../node/load-extra.ts';
import { AmpError } from '../../protocol/errors.ts';

/** Files outside the studies' folder that belong to the examples. */
const others = [
  '../../../examples/eval/simple.yaml',
  '../scenarios/team-learning.yaml',
  '../scenarios/mechanisms.yaml',
];

/** The agents of the study `healing.yaml`. They are copied to a subfolder. */
const onCall = '../../../examples/on-call';

/** Returns the paths of the copies. @throws AmpError AMP-1502 if one exists already, before anything is written */
export function copyExamples(folder: string): readonly string[] {
  const source = locateExtra('sim/studies');
  if (!existsSync(source)) throw missingExtrasError('The example studies');
  const names = [...readdirSync(source).filter((name) => /^[\w-]+\.(yaml|ts|csv)$/.test(name)), ...others];
  const targets = names.map((name) => join(folder, basename(name)));
  for (const name of readdirSync(join(source, onCall)).filter((file) => file.endsWith('.ts'))) {
    names.push(join(onCall, name));
    targets.push(join(folder, basename(onCall), name));
  }

  const taken = targets.find((path) => existsSync(path));
  if (taken !== undefined) {
    throw new AmpError('AMP-1502', `${taken} exists already. Name another folder.`, { path: taken });
  }
  for (const [at, name] of names.entries()) {
    const text = readFileSync(join(source, name), 'utf8');
    mkdirSync(dirname(targets[at]!), { recursive: true });
    writeFileSync(
      targets[at]!,
      [...others, onCall].reduce((all, path) => all.replaceAll(path, `./${basename(path)}`), text),
    );
  }
  return targets;
}
