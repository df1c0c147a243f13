/** Finds LLM servers that share a model name. A recording omits the `url`, so one server would answer for the others. */
import { AmpError } from '../../protocol/errors.ts';
import { answersOf, type PeersScenario } from '../peers/peers-scenario.ts';

type Tasks = readonly { readonly settings: Readonly<Record<string, unknown>> }[];

const advice =
  'Give each server its own model name and its own entry under `languageModels`, or run each server separately with its own `answers` file.';

/** @throws AmpError AMP-1903 if the `url` of a model name differs between runs that share a recording */
export function refuseSweptServers(tasks: Tasks): void {
  const first = new Map<string, string>();
  for (const { path, name, urls } of listServers(tasks)) {
    const key = JSON.stringify([path, name]);
    const own = urls.join(' and ');
    const other = first.get(key) ?? own;
    first.set(key, other);
    if (other === own) continue;
    const what = `The model ${name} is at ${other} in some runs and at ${own} in others. Replies are recorded by model name, so one server would answer for both.`;
    throw new AmpError('AMP-1903', what, { name }, undefined, advice);
  }
}

/** Warns of a shared name within one run. That is no error, because the servers may run the same model. */
export function describeSharedNames(tasks: Tasks): readonly string[] {
  const warnings = listServers(tasks)
    .filter(({ urls }) => urls.length > 1)
    .map(
      ({ name, urls }) =>
        `The servers ${urls.join(' and ')} share the model name ${name}, so the recorded replies of one also answer calls to another. ${advice}`,
    );
  return [...new Set(warnings)];
}

function listServers(tasks: Tasks) {
  return [...new Set(tasks.map(({ settings }) => settings as PeersScenario))].flatMap((scenario) =>
    [...Map.groupBy(Object.values(scenario.languageModels ?? {}), ({ name }) => name)].map(([name, own]) => ({
      path: answersOf(scenario),
      name,
      urls: [...new Set(own.map(({ url }) => url ?? 'the mesh'))].sort(),
    })),
  );
}
