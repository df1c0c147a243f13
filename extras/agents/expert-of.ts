/**
 * Adapts a pure `WorkModule` to the client's `Expert` interface.
 *
 * On every change of the job, the expert decides for itself whether to start, wait for inputs, raise a concern about
 * another's work, or revise its own part.
 */
import { sleep } from '../../client/connection/index.ts';
import type { Action, Expert, Intent, Offer, Situation, Verdict } from '../../client.ts';
import type { OpenWork } from '../../protocol/attention/index.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import { listGivenUp } from '../../protocol/job/coordination.ts';
import type { Contribution as JobContribution } from '../../protocol/job/job-view.ts';
import { listOutdated } from '../../protocol/job/outdated.ts';
import { runningIntentions } from '../../protocol/job/roles.ts';
import { createKeeper, type FileKeeper, readAttachments } from './file-replicator.ts';
import { bringTogether } from './merge-parts.ts';
import type { Look } from './peek-file.ts';
import { concernOf, fitnessOf, takeOpenWork } from './volunteer.ts';
import { decodeContribution, encodeContribution, kindOf } from './wire.ts';
import { formByName } from './work/file-form.ts';
import type { Concern, Similarity, WorkedPart, WorkInput, WorkModule } from './work/work.ts';

export interface ModuleExpertInit {
  readonly similarity: Similarity;
  /** Inspects the contents of files whose names do not reveal their type. @default judges by name alone */
  readonly look?: Look;
  /** A multiplier for the module's simulated work time; 0 means no delay. @default 1 */
  readonly pace?: number;
  /** Overrides the module's simulated work time, in ms. */
  readonly workMs?: number;
  /** How long to wait for optional inputs while the job is idle, ms. @default 2,000 */
  readonly inputTimeoutMs?: number;
}

/** Bytes of a file that a module may inspect before offering. This covers most tables and takes about 0.1 s to read. */
const insideBytes = 1024 * 1024;

/** One agent's state for one job. */
interface JobMemory {
  /** The fingerprint of the last contribution submitted, and the contribution that it replaced. */
  said: { readonly fingerprint: string; readonly instead: string | undefined };
  /** This agent's review of each contribution, by id; `null` means no concern. */
  readonly doubts: Map<string, Promise<Concern | null>>;
  readonly raised: Set<string>;
  readonly concerns: Concern[];
  /** The gaps that this module filled, by id. */
  readonly gaps: Map<string, OpenWork>;
  /** True after waiting for inputs has timed out, so that work proceeds without them. */
  isImpatient: boolean;
}

/** A revision takes this share of the simulated time of the first draft. */
export const revisionShare = 0.04;

/** The job is re-evaluated at least this often, ms. */
const lookAgainMs = 700;

/** Most inputs of one contribution, equal to the reference limit of a message. */
const groundMax = 64;

/** Jobs remembered at once; the oldest is forgotten first. */
const jobsMax = 32;

/** Wraps a work module as an expert for `runExpert`. */
export function expertOf(module: WorkModule, init: ModuleExpertInit): Expert {
  const jobs = new BoundedMap<string, JobMemory>(jobsMax);
  let keeper: FileKeeper | undefined;
  const timeoutMs = init.inputTimeoutMs ?? 2_000;
  const workMs = init.workMs ?? (module.workMs ?? 0) * (init.pace ?? 1);

  function memoryOf(situation: Situation): JobMemory {
    const id = situation.view.goalId ?? '';
    const known = jobs.get(id) ?? {
      said: { fingerprint: '', instead: undefined },
      doubts: new Map(),
      raised: new Set(),
      concerns: [],
      gaps: new Map(),
      isImpatient: false,
    };
    jobs.set(id, known);
    return known;
  }

  async function contribute(situation: Situation): Promise<readonly Action[]> {
    const memory = memoryOf(situation);
    keeper ??= createKeeper(situation.agent);
    // Fetch the files first, so that they are replicated beyond the requester's node.
    await readAttachments(situation);
    const doubts = await reviewOthers(situation, memory);
    // Raise concerns immediately. The agent's own part waits for the next evaluation.
    if (doubts.length > 0) return doubts;
    const revisions = await reviseGaps(situation, memory);
    return revisions.length > 0 ? revisions : ownPart(situation, memory);
  }

  async function take(open: OpenWork, situation: Situation): Promise<readonly Action[]> {
    const memory = memoryOf(situation);
    if (open.kind === 'gap') memory.gaps.set(open.id, open);
    await sleep(workMs * revisionShare, situation.signal);
    const input = await inputOf(situation, memory, groundOf(situation));
    return takeOpenWork(module, { open, situation, input, keep: keeper ?? situation });
  }

  /** Fills a gap again when the inputs of the earlier answer have been revised. Otherwise the job stays incomplete. */
  async function reviseGaps(situation: Situation, { gaps }: JobMemory): Promise<readonly Action[]> {
    if (gaps.size === 0) return [];
    const outdated = new Set(listOutdated(situation.view).map(({ contribution }) => contribution));
    const stale = situation.mine.find(
      (contribution) => outdated.has(contribution.id) && gaps.has(kindOf(contribution)),
    );
    if (stale === undefined) return [];
    const made = await take(gaps.get(kindOf(stale))!, situation);
    return made.flatMap((action) =>
      action.type === 'proposal' ? [{ ...action, type: 'revise', supersedes: stale.id } as const] : [],
    );
  }

  /** Produces this agent's part once its inputs suffice, and again when they change. */
  async function ownPart(situation: Situation, memory: JobMemory): Promise<readonly Action[]> {
    const mine = mineOf(situation);
    // Another agent of the same domain was first, so this one stays in reserve.
    if (mine === undefined && isDoneByAnother(situation)) return [];
    const missing = missingOf(situation, module.needs ?? []);
    await situation.sayBlocked([module.kind], missing);
    if (missing.length > 0) return [];
    const used = groundOf(situation);
    if (mine?.meets.includes(module.kind) === true && knowsAll(situation, mine, used)) return [];
    const isDraft = module.drafts === true && mine === undefined;
    const awaited = isDraft ? [] : awaitedOf(situation);
    if (awaited.length > 0 && !memory.isImpatient) {
      memory.isImpatient = await isInVain(situation, awaited);
      // Re-evaluate, because the view is stale after waiting.
      if (!memory.isImpatient) return lookAgain(situation);
    }
    memory.isImpatient = false;
    if (mine === undefined && !(await situation.announce([module.kind]))) {
      await awaitNews(situation, timeoutMs);
      return lookAgain(situation);
    }
    await sleep(mine === undefined ? workMs : workMs * revisionShare, situation.signal);
    return say(situation, memory, { used, isDraft });
  }

  /** Schedules another evaluation and returns no action. */
  function lookAgain(situation: Situation): readonly Action[] {
    situation.lookAgainIn(lookAgainMs);
    return [];
  }

  /** Waits for activity. Returns true if there is none and no member has announced work on the awaited parts. */
  async function isInVain(situation: Situation, awaited: readonly string[]): Promise<boolean> {
    for (;;) {
      if (await awaitNews(situation, timeoutMs)) return false;
      const running = runningIntentions(situation.view, Date.now());
      if (
        !running.some(
          (intention) =>
            intention.agent !== situation.self && intention.about.some((kind) => awaited.includes(kind)),
        )
      ) {
        return true;
      }
    }
  }

  async function say(
    situation: Situation,
    memory: JobMemory,
    ground: { used: readonly JobContribution[]; isDraft?: boolean; concern?: string },
  ): Promise<readonly Action[]> {
    const made = module.work(await inputOf(situation, memory, ground.used));
    const refusals = (Array.isArray(made.data.tables) ? made.data.tables : []).map((table) => table?.refused);
    // A part that only says why no file could be read must not complete the job.
    if (refusals.length > 0 && refusals.every(Boolean)) throw new Error(refusals.join('; '));
    const fingerprint = fingerprintOf(made);
    const mine = mineOf(situation);
    // Publish the contribution again if the earlier attempt did not reach the space.
    const wasSaid = fingerprint === memory.said.fingerprint && mine?.id !== memory.said.instead;
    if (wasSaid && mine?.meets.includes(module.kind) === true) {
      if (!knowsAll(situation, mine, ground.used)) {
        await situation.confirm(
          mine.id,
          ground.used.map((contribution) => contribution.id),
        );
      }
      return [];
    }
    memory.said = { fingerprint, instead: mine?.id };
    const body = {
      ...(await encodeContribution(made, keeper ?? situation)),
      meets: ground.isDraft === true ? [] : [module.kind],
      references: ground.used.map((contribution) => contribution.id),
    };
    if (mine !== undefined) {
      return [
        {
          ...body,
          type: 'revise',
          supersedes: mine.id,
          ...(ground.concern === undefined ? {} : { concern: ground.concern }),
        },
      ];
    }
    const parent = ground.used[0]?.id;
    return [parent === undefined ? { ...body, type: 'proposal' } : { ...body, type: 'build_on', parent }];
  }

  /** This agent's latest contribution of this module's kind. The agent may run other modules too. */
  function mineOf(situation: Situation): JobContribution | undefined {
    return situation.mine.findLast((contribution) => kindOf(contribution) === module.kind);
  }

  function isDoneByAnother(situation: Situation): boolean {
    return situation.standing.some(
      (contribution) =>
        contribution.author !== situation.self &&
        kindOf(contribution) === module.kind &&
        contribution.meets.includes(module.kind),
    );
  }

  /** The current contributions that this module uses as input. */
  function groundOf(situation: Situation): JobContribution[] {
    const kinds = [...(module.needs ?? []), ...module.buildsOn, ...(module.heeds ?? [])];
    return situation.standing
      .filter((contribution) => kindOf(contribution) !== module.kind && kinds.includes(kindOf(contribution)))
      .slice(-groundMax);
  }

  /** Whether a contribution was built from all these inputs, or has been confirmed since. */
  function knowsAll(situation: Situation, mine: JobContribution, used: readonly JobContribution[]): boolean {
    const confirmed = situation.view.confirmations
      .filter(
        (confirmation) => confirmation.author === situation.self && confirmation.contribution === mine.id,
      )
      .flatMap((confirmation) => confirmation.on);
    const known = new Set([...mine.references, ...confirmed]);
    return used.every((contribution) => known.has(contribution.id));
  }

  /** Optional inputs that the team has promised and not yet delivered or abandoned. */
  function awaitedOf(situation: Situation): string[] {
    const givenUp = listGivenUp(situation.view);
    const promised = situation.view.requirements
      .filter((requirement) => requirement.state === 'open' && !givenUp.has(requirement.id))
      .map((requirement) => requirement.id);
    return missingOf(situation, module.buildsOn).filter((kind) => promised.includes(kind));
  }

  function missingOf(situation: Situation, kinds: readonly string[]): string[] {
    const there = new Set(situation.standing.map(kindOf));
    return kinds.filter((kind) => !there.has(kind));
  }

  async function inputOf(
    situation: Situation,
    memory: JobMemory,
    used: readonly JobContribution[],
  ): Promise<WorkInput> {
    return {
      intent: situation.view.goal,
      attachments: await readAttachments(situation),
      contributions: await Promise.all(
        used.map((contribution) => decodeContribution(contribution, situation, module.readsFiles ?? false)),
      ),
      concerns: memory.concerns,
    };
  }

  /** Reviews other agents' contributions, and raises each concern once. */
  async function reviewOthers(situation: Situation, memory: JobMemory): Promise<readonly Action[]> {
    if (module.review === undefined) return [];
    const doubts: Action[] = [];
    for (const contribution of situation.standing) {
      if (contribution.author === situation.self || memory.raised.has(contribution.id)) continue;
      const concern = await doubt(contribution, situation, memory);
      memory.raised.add(contribution.id);
      if (concern === null || wasRaised(concern, situation)) continue;
      doubts.push({
        type: 'concern',
        parent: contribution.id,
        references: [contribution.id],
        severity: 'must',
        content: { text: concern.text, ...concern.data },
      });
    }
    return doubts;
  }

  /** Reviews a contribution once and caches the result. */
  function doubt(
    contribution: JobContribution,
    situation: Situation,
    memory: JobMemory,
  ): Promise<Concern | null> {
    const known = memory.doubts.get(contribution.id) ?? reviewOnce(contribution, situation);
    memory.doubts.set(contribution.id, known);
    known.catch(() => memory.doubts.delete(contribution.id));
    return known;
  }

  async function reviewOnce(contribution: JobContribution, situation: Situation): Promise<Concern | null> {
    if (!(module.reviews ?? []).includes(kindOf(contribution))) return null;
    const heard = await decodeContribution(contribution, situation, true);
    const attachments = await readAttachments(situation);
    return module.review!(heard, {
      intent: situation.view.goal,
      attachments,
      contributions: [],
      concerns: [],
    });
  }

  return {
    judge: (intent) => judge(module, intent, init),
    contribute,
    async resolve(concern, situation) {
      const memory = memoryOf(situation);
      const isOfThisDomain = situation.view.contributions.some(
        (contribution) => concern.about.includes(contribution.id) && kindOf(contribution) === module.kind,
      );
      if (!isOfThisDomain || mineOf(situation) === undefined) return [];
      const heard = concernOf(concern);
      const isNew = memory.concerns.every(
        (concern) => concern.about !== heard.about || concern.text !== heard.text,
      );
      if (isNew) memory.concerns.push(heard);
      await sleep(workMs * revisionShare, situation.signal);
      const revised = await say(situation, memory, { used: groundOf(situation), concern: concern.id });
      if (revised.length > 0) return revised;
      return [
        { type: 'answer', parent: concern.id, content: 'I looked at it again and my result is the same.' },
      ];
    },
    volunteers: (open, situation) => fitnessOf(module, open, situation, init.similarity),
    take,
    integrate: (parts, situation) => [bringTogether(parts, situation.view)],
    ...(module.review === undefined
      ? {}
      : {
          async review(contribution: JobContribution, situation: Situation): Promise<Verdict | undefined> {
            // Review only the kinds that this module understands.
            if (!(module.reviews ?? []).includes(kindOf(contribution))) return undefined;
            return (await doubt(contribution, situation, memoryOf(situation))) === null
              ? { verdict: 'accept' }
              : undefined;
          },
        }),
  };
}

async function judge(module: WorkModule, intent: Intent, init: ModuleExpertInit): Promise<Offer | undefined> {
  const facts = await Promise.all(
    intent.files.map(async (file) => {
      const named = formByName(file);
      const isLooked = named === undefined || module.looksInside === true;
      const bytesMax = module.looksInside === true ? insideBytes : undefined;
      const glance = isLooked ? await init.look?.(file, intent.asker, bytesMax) : undefined;
      const form = named ?? glance?.form;
      const fact = { name: file.name, mediaType: file.mediaType, size: file.bytes };
      return {
        ...fact,
        ...(form === undefined ? {} : { form }),
        ...(glance === undefined ? {} : { head: glance.head }),
      };
    }),
  );
  const judged = module.judge(intent.query, facts, init.similarity);
  if (judged === null) return undefined;
  const { reads, ...offer } = judged;
  return {
    ...offer,
    ...(reads === undefined ? {} : { reads: intent.files.filter((file) => reads.includes(file.name)) }),
    provides: [{ id: module.kind, text: module.provides ?? module.capability.slice(0, 200) }],
    requires: (module.needs ?? []).concat(module.wants ?? []).map((kind) => ({ id: kind, text: kind })),
  };
}

/** Whether an open concern with the same text already exists about the same contribution. */
function wasRaised(concern: Concern, { view }: Situation): boolean {
  return view.concerns.some(
    (jobConcern) =>
      jobConcern.isOpen &&
      jobConcern.about.includes(concern.about) &&
      typeof jobConcern.content === 'object' &&
      jobConcern.content.text === concern.text,
  );
}

function fingerprintOf(made: WorkedPart): string {
  const files = made.files.map((file) => [file.name, file.bytes.length, checksum(file.bytes)]);
  return JSON.stringify([made.title, made.markdown, made.data, files]);
}

/** FNV-1a, for noticing change only. */
function checksum(bytes: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash >>> 0;
}

/** Resolves with whether a message arrived in a space within `ms`. */
async function awaitNews({ agent, signal }: Situation, ms: number): Promise<boolean> {
  let hasNews = false;
  await sleep(ms, signal, (wake) =>
    agent.on('message', ({ space }) => {
      hasNews ||= space !== undefined;
      if (hasNews) wake();
    }),
  );
  return hasNews;
}
