/** The state key of a thin agent. Its secret stays with the agent, which signs one permit for each connection. */
import { fromBase64Url } from '../../protocol/bytes.ts';
import { encodeDid } from '../../protocol/identity/did.ts';
import { permitBytes } from '../../protocol/queue/requests.ts';
import type { Agent } from '../connection/index.ts';
import { type AgentDefinition, checkStateOwner, fail, runInScope } from '../define/index.ts';
import type { AgentCalls } from './agent-calls.ts';

/** Languages differ in the alphabet and the padding that their base64 has by default. */
const readBase64 = (text: string) =>
  fromBase64Url(text.replaceAll('+', '-').replaceAll('/', '_').replace(/=+$/, ''));

export function openStateKey(publicText: string, calls: AgentCalls) {
  const publicKey = readBase64(publicText) ?? fail('`stateKey` is no base64.');
  let permit: Promise<Uint8Array> | undefined;

  async function askForPermit(bytes: Uint8Array): Promise<Uint8Array> {
    const reply = await calls.call({ method: 'onPermit', value: new TextDecoder().decode(bytes) });
    const signature = readBase64(String(reply)) ?? new Uint8Array();
    const key = await crypto.subtle.importKey('raw', publicKey as BufferSource, 'Ed25519', false, ['verify']);

    if (await crypto.subtle.verify('Ed25519', key, signature as BufferSource, bytes as BufferSource)) {
      return signature;
    }
    return fail(
      'The reply to `onPermit` is not the Ed25519 signature of its text by `stateKey`, in base64.',
      'any-language',
    );
  }

  const stateKey = {
    did: encodeDid(publicKey),
    export: () => fail('The node does not have the state key of a thin agent.'),

    /** The library signs nothing else with a state key. */
    sign(bytes: Uint8Array): Promise<Uint8Array> {
      permit ??= runInScope(undefined, () => askForPermit(bytes));
      return permit;
    },

    /** @throws AmpError AMP-1502 for a wrong signature, and AMP-1212 if another key owns one of the states */
    async check(agent: Agent, { skills = [] }: AgentDefinition): Promise<void> {
      await stateKey.sign(permitBytes(agent.mesh, agent.did));
      await checkStateOwner(agent, skills, stateKey);
    },
  };
  return stateKey;
}
