/** Keys that are stored in the home folder. Each key is created at first use. */
import { AmpError } from '../../protocol/errors.ts';
import { type AgentKey, createAgentKey, readAgentKey } from './agent-key.ts';
import { findHomeFolder } from './find-local-nodes.ts';

/** The key with which an agent keeps its identity and can fail over. Outside Node.js, every call returns a new key. */
export async function readStoredKey(name: string): Promise<AgentKey> {
  return (await readKeyFile(`typescript-${name}.key`)) ?? createAgentKey();
}

export const stateKeyFileOf = (environment: string) =>
  environment === '' ? 'state.key' : `state-${environment}.key`;

/** The key that owns the states of this machine's agents, in both languages. @throws AmpError AMP-1502, AMP-1103 */
export async function readStateKey(environment = ''): Promise<AgentKey> {
  const given = globalThis.process?.env?.AMPMESH_STATE_KEY;
  const key = await (given ? readAgentKey(given) : readKeyFile(stateKeyFileOf(environment))).catch(
    (cause: unknown) => {
      throw given
        ? new AmpError('AMP-1502', 'AMPMESH_STATE_KEY is not the text of a `state.key`.', {}, cause)
        : cause;
    },
  );
  if (key === undefined) {
    throw new AmpError('AMP-1502', 'Outside Node.js, a skill with state needs `stateKey`.');
  }
  return key;
}

/** The key that owns the identities of this machine's autoscaled agents. */
export async function readAutoscalerKey(): Promise<AgentKey> {
  return (await readKeyFile('autoscaler.key'))!;
}

async function readKeyFile(name: string): Promise<AgentKey | undefined> {
  const fs = globalThis.process?.getBuiltinModule?.('node:fs');
  if (fs === undefined) return undefined;
  const folder = `${findHomeFolder()}/agents`;
  const file = `${folder}/${name}`;
  const draft = `${folder}/${name}.${process.pid}`;
  if (!fs.existsSync(file)) {
    const text = await (await createAgentKey()).export();
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    // A crash must not leave half a key under the final name, and a link never replaces another process's key.
    fs.writeFileSync(draft, text, { mode: 0o600, flush: true });
    try {
      fs.linkSync(draft, file);
    } catch {
      // Some file systems have no links.
      if (!fs.existsSync(file)) fs.renameSync(draft, file);
    }
    fs.rmSync(draft, { force: true });
  }
  return readAgentKey(fs.readFileSync(file, 'utf8'));
}
