/** Opens a folder's rule. Release 0.3.0 wrote no audience file, so its audience is recovered from the node's record. */

import { hasAnnounced } from '../../apps/documents/host/announce-summary.ts';
import { hasAudienceFile, openAudienceFile } from '../../apps/documents/host/audience-file.ts';
import type { AgentSeat } from '../../apps/host/agent-kind.ts';
import { reasonOf } from '../../client/internal.ts';
import { documentsCapability } from '../../protocol/own-marks.ts';
import type { AudienceRule } from '../../protocol/privacy/index.ts';

/** As many owners as a search lists. */
const recordsMax = 1_000;

/** If there is a `recovery`, nobody may read until it resolves to true. */
export function openRule(
  { agent, store, folder, warn }: Pick<AgentSeat, 'agent' | 'store' | 'folder' | 'warn'>,
  given: AudienceRule,
  enclosing: AudienceRule | undefined,
): { readonly rule: () => AudienceRule; readonly recovery?: Promise<boolean> } {
  const isLimited = (given.audience ?? given.readers) !== undefined || given.allowsHosted === false;
  if (isLimited || hasAudienceFile(folder) || !hasAnnounced(store)) {
    return { rule: openAudienceFile(folder, given, warn, enclosing) };
  }

  let read = (): AudienceRule => ({ audience: [] });
  async function recover(): Promise<boolean> {
    try {
      const { text, tags } = documentsCapability;
      const [found] = await agent.discover(text, {
        limit: recordsMax,
        similarityMin: 0,
        needs: { tags },
        via: 'gossip',
      });
      const audience = found?.hits.find((hit) => hit.agent === agent.did)?.record.audience;
      read = openAudienceFile(
        folder,
        given,
        warn,
        typeof audience === 'object' ? { ...enclosing, audience } : enclosing,
      );
      if (audience === undefined && read().audience === undefined) {
        warn(
          'is open to the whole mesh, because its node no longer knows its earlier audience. If it was private, run `ampmesh access set` with --with.',
        );
      }
      return true;
    } catch (error) {
      warn(
        `refuses everybody until it is restarted, because it cannot look up its earlier audience: ${reasonOf(error)}`,
      );
      return false;
    }
  }
  return { rule: () => read(), recovery: recover() };
}
