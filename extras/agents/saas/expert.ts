/** Code shared by the six app-building experts: judging requests, finding the plan, and handing over files. */
import { type Domain, judgeDomain } from '../work/judge.ts';
import {
  finish,
  type OutputFile,
  type ReceivedContribution,
  textFile,
  type WorkedPart,
  type WorkInput,
  type WorkModule,
} from '../work/work.ts';
import { asksForApp } from './asks-for-app.ts';
import { type AppPlan, readPlan } from './plan.ts';
import { chooseReleaseDay } from './release-day.ts';

/** Example requests for building an app. Each expert adds its own. */
const appPhrases = [
  'build me a SaaS app for task management',
  'build a web application with accounts, an API and a page',
  'create a software tool to manage things',
  'make an inventory tool, a CRM or a booking system',
  'develop an online platform for a business',
  'I need an application or app for my company',
  'a help desk, ticket or customer support application',
  'a booking, appointment or reservation system with customers',
];

export interface SpecialistInit {
  readonly name: string;
  readonly kind: string;
  readonly capability: string;
  readonly tags: readonly string[];
  readonly phrases: readonly string[];
  readonly offer: string;
  /** Kinds of contribution without which it cannot begin. */
  readonly needs: readonly string[];
  /** Kinds that make its work better, and for which it would do it again. */
  readonly buildsOn?: readonly string[];
  readonly readsFiles?: boolean;
  readonly work: (input: WorkInput) => ExpertWork;
  readonly provides: string;
  readonly workMs: number;
  readonly drafts?: boolean;
  readonly wants?: readonly string[];
  readonly reviews?: readonly string[];
  readonly review?: WorkModule['review'];
}

export interface ExpertWork {
  readonly title: string;
  readonly markdown: string;
  readonly data?: Readonly<Record<string, unknown>>;
  readonly files: readonly OutputFile[];
}

/** Creates the work module of one app specialist. */
export function createExpert(told: SpecialistInit): WorkModule {
  const domain: Domain = {
    phrases: [...appPhrases, ...told.phrases],
    offer: told.offer,
    fits: null,
    finds: asksForApp,
    findingIsEnough: true,
  };
  return {
    name: told.name,
    kind: told.kind,
    capability: told.capability,
    tags: told.tags,
    needs: told.needs,
    buildsOn: told.buildsOn ?? [],
    readsFiles: told.readsFiles ?? false,
    provides: told.provides,
    workMs: told.workMs,
    drafts: told.drafts ?? false,
    wants: told.wants ?? [],
    reviews: told.reviews ?? [],
    votes: chooseReleaseDay,
    judge: (intent, attachments, similarity) => judgeDomain(domain, { intent, attachments, similarity }),
    work: (input) => {
      const made = told.work(input);
      return finish({
        kind: told.kind,
        title: made.title,
        markdown: made.markdown,
        data: { findings: [], ...made.data },
        files: made.files,
      });
    },
    ...(told.review === undefined ? {} : { review: told.review }),
  };
}

/** Returns the most recently contributed plan, or `null`. */
export function findPlan(input: Pick<WorkInput, 'contributions'>): AppPlan | null {
  return input.contributions.reduceRight<AppPlan | null>((found, each) => found ?? readPlan(each.data), null);
}

/** The reply of an expert that is called before a plan exists. */
export function withoutPlan(domain: string): ExpertWork {
  return {
    title: `${domain}: waiting`,
    markdown: `No plan is there yet; ${domain} needs one.\n`,
    data: { waitingFor: ['architecture'] },
    files: [],
  };
}

/** The newest contribution of each author and kind: a revision replaces what it revises. */
export function newestOf(contributions: readonly ReceivedContribution[]): ReceivedContribution[] {
  const newest = new Map(contributions.map((each) => [`${each.from}\u0000${each.kind}`, each] as const));
  return contributions.filter((each) => newest.get(`${each.from}\u0000${each.kind}`) === each);
}

/**
 * Collects the app's files by path. Paths outside the app's folder are dropped, and a later file replaces an earlier
 * one.
 */
export function collectFiles(contributions: readonly Pick<WorkedPart, 'files'>[]): Map<string, OutputFile> {
  const files = new Map<string, OutputFile>();
  for (const { files: given } of contributions) {
    for (const file of given) if (isAppPath(file.name)) files.set(file.name, file);
  }
  return new Map([...files].sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Whether a path is a safe app file such as `server.js` or `public/app.js`: not absolute, hidden or outside the folder.
 */
export function isAppPath(path: string): boolean {
  return (
    /^(?:[a-z0-9][a-z0-9-]*\/)?[A-Za-z0-9][A-Za-z0-9-]*(?:\.[a-z0-9]+)*$/.test(path) && path.length <= 80
  );
}

export function script(name: string, text: string): OutputFile {
  return textFile(name, 'text/javascript', text);
}

export function readText(file: OutputFile): string {
  return new TextDecoder().decode(file.bytes);
}
