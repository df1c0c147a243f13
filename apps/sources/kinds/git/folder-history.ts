/** A shared folder's git history, under the folder's own rules. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { MaskInit } from '../../../host/release/credentials.ts';
import { openExit, type SendingShare } from '../../../host/release/exit.ts';
import type { GitInput } from './index.ts';
import {
  type History,
  historyName,
  type JudgeFile,
  readHead,
  readHistory,
  selectShared,
} from './read-history.ts';

export interface FolderHistoryInit extends SendingShare, MaskInit {
  readonly folder: string;
  readonly wantsDeleted: boolean;
  readonly onProblem: (problem: string) => void;
}

export function openFolderHistory(init: FolderHistoryInit) {
  const { folder, wantsDeleted } = init;
  let known: { readonly head: string; readonly history: Promise<History> } | undefined;
  let latest: History | undefined;

  function createJudge(listed: ReadonlySet<string>): JudgeFile {
    const exit = openExit('mesh', { root: folder, share: init });
    const verdicts = new Map<string, ReturnType<JudgeFile>>();

    function judge(file: string): ReturnType<JudgeFile> {
      const rule = exit.checkRelativePath(file)?.rule;
      if (rule !== undefined) return rule === 'hidden' ? 'omitted' : 'withheld';
      // The file is there, and the share does not serve it.
      if (existsSync(join(folder, file))) return 'withheld';
      return wantsDeleted ? 'shared' : 'omitted';
    }

    return (file) => {
      if (listed.has(file)) return 'shared';
      if (!verdicts.has(file)) verdicts.set(file, judge(file));
      return verdicts.get(file)!;
    };
  }

  /** `listed` are the files that the share serves now. */
  return async (listed: ReadonlySet<string>): Promise<GitInput> => {
    const input = { kind: 'git', file: historyName } as const;
    try {
      const head = await readHead(folder);
      if (known?.head !== head) known = { head, history: readHistory(folder, head, init, latest) };
      latest = await known.history;
      const { commits, isCut } = latest;
      return {
        ...input,
        commits: selectShared(commits, createJudge(listed)),
        ...(isCut && { notice: `Only the newest ${commits.length} commits were read.` }),
      };
    } catch (error) {
      known = undefined;
      init.onProblem(`cannot read its git history: ${Object(error).stderr || Object(error).message}`);
      return { ...input, commits: [], notice: 'The git history could not be read.' };
    }
  };
}
