/** The files behind `--attach`. */
import { type AttachedFile, releaseAttachments } from '../../apps/documents/files/attachments.ts';
import { noteOnce } from '../terminal/screen.ts';

const namedMax = 20;

/** Expands folders, and names the files that stay on this machine. @throws AmpError AMP-1502 */
export function readAttachFlag(
  paths: readonly string[],
  filesMax?: number,
): Promise<readonly AttachedFile[]> {
  return releaseAttachments(paths, {
    filesMax,
    onWithheld(withheld) {
      for (const { path, reason } of withheld.slice(0, namedMax)) {
        noteOnce(`Not attached: ${path} ${reason}.`);
      }
      if (withheld.length > namedMax) noteOnce(`Not attached: ${withheld.length - namedMax} more.`);
      noteOnce('To send such a file, attach it by its own name.');
    },
  });
}
