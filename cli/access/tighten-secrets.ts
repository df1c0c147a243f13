/** The part of `ampmesh access tighten` that gives each part of this machine only its own secrets. */
import { readProjectVersion } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';
import {
  findNamedSecrets,
  isSecret,
  listSecrets,
  stateKeyVariable,
} from '../../server/service/part-secrets.ts';
import { askService, hasService, serviceFile } from '../../server/service/service-client.ts';
import {
  editServiceFile,
  readServiceState,
  readServiceVariables,
} from '../../server/service/service-file.ts';

export interface SecretsPlan {
  /** The variables that each part keeps. */
  readonly parts: Readonly<Record<string, readonly string[]>>;
  /** Those that no part names. */
  readonly unused: readonly string[];
}

/** Returns `undefined` if there is nothing to change. @throws AmpError AMP-1502 while an older service runs */
export async function planSecrets(): Promise<SecretsPlan | undefined> {
  const state = hasService() ? readServiceState() : undefined;
  if (state === undefined || state.hasOwnSecrets) return undefined;

  const { release = readProjectVersion() } = (await askService()) ?? {};
  if (release !== readProjectVersion())
    throw new AmpError('AMP-1502', `The service still runs release ${release}. Run "ampmesh up" first.`);

  const parts: Record<string, readonly string[]> = {};
  for (const [name, entry] of Object.entries(state.parts)) {
    // Only the key that has written a state can open it.
    const stateKey = Object(entry.run)[1] === 'dev' ? [stateKeyVariable] : [];
    parts[name] = [...new Set([...listSecrets(entry), ...(await findNamedSecrets(entry)), ...stateKey])];
  }

  const used = Object.values(parts).flat();
  const unused = Object.keys(readServiceVariables()).filter((name) => isSecret(name) && !used.includes(name));
  return { parts, unused };
}

export function describeSecrets({ parts, unused }: SecretsPlan): readonly string[] {
  return [
    'On this machine, each part gets only its own secrets, and each new project its own state key.',
    ...Object.entries(parts).map(([name, secrets]) => `  ${name} keeps ${secrets.join(', ') || 'no secret'}`),
    ...(unused.length > 0 ? [`  No part gets ${unused.join(', ')}.`] : []),
    `  To grant another, add the part again with --env NAME, or edit its "secrets" in ${serviceFile()}.`,
  ];
}

export async function applySecrets(plan: SecretsPlan): Promise<void> {
  await editServiceFile((document, { parts }) => {
    document.set('secrets', 'own');
    for (const [name, secrets] of Object.entries(plan.parts))
      if (secrets.length > 0 && Object.hasOwn(parts, name))
        document.setIn(['parts', name, 'secrets'], document.createNode(secrets, { flow: true }));
  });
  await askService('reload');
}
