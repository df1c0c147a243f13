/** Has a coalition run several skills as its parts. */

import type { Origin } from '../../../protocol/calls/index.ts';
import { causeOf, originOf } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { Usage } from '../../../protocol/models/thinking.ts';
import { encodeValue, startSpan } from '../../calls/index.ts';
import { describeMissing, findTravel, Replies, readCallerIdentity, waitFor } from '../../connection/index.ts';
import { askingTimeoutMs, findUsersFrom, keyOfUser } from '../../request/index.ts';
import type { Account } from '../../thinking/index.ts';
import { fail } from '../agent/options.ts';
import { type Caller, timeoutMsDefault } from '../calling/call-skills.ts';
import { familyOf, readScope, type Scope } from '../handlers/handler-scope.ts';
import { checkKey } from '../keyed/call-by-key.ts';
import { openAccount } from '../llm/open-account.ts';
import { openReceipt, type WorkReceipt } from '../ratings/receipts.ts';
import { addUser, openListener, takesQuestions } from '../request/open-listener.ts';
import { isIdempotent, tagOf } from '../skills/define-skill.ts';
import { parse } from '../skills/schema.ts';
import { findParent, readConsent } from '../tracing/index.ts';
import type { CoalitionInit, DescribedPart, Part, Self } from '../types.ts';
import { type AuctionTerms, describeCause } from './auction.ts';
import { parseWithDatesAsText } from './dates-as-text.ts';
import { type DescribedSkill, findDescribedSkill } from './described-parts.ts';
import { KeyedParts } from './keyed-parts.ts';
import type { OpenPart } from './open-part.ts';
import { PartRecords } from './part-records.ts';
import { openPassRates } from './requester-pass-rates.ts';
import { ResultChecks, type Verdict } from './result-checks.ts';
import { type AuctionResult, runAuction, type SkillMarket } from './run-auction.ts';

/** The parts or reasons that a message lists. */
const listedMax = 16;

/** In a larger coalition, parts with equal inputs share a bid. In a smaller one, a bidder may count its stock. */
const ownBidsMax = 32;

const usedUp = 'the budget is used up';
const adviceOnRefusals =
  "`facts.refused` has the results and the check's errors. A part of an idempotent or read-only skill gets three attempts, or `attempts`. Any other part gets one. No attempt starts after a handler's error has ended the coalition.";
const adviceOnUnchecked = '`facts.unchecked` has the results that were delivered and not judged.';

/** Nested coalitions may waste this many runs, and so many more for each part, before their retries are limited. */
const wastedRuns = { base: 10, perPart: 2 };

export interface PartsInit extends CoalitionInit {
  /** Gets each result before it is parsed. */
  readonly onFinished?: (key: string, worker: string, value: unknown) => void;
}

export interface DoneParts {
  readonly results: Record<string, unknown>;
  readonly workers: Record<string, string>;
  readonly usage?: Usage;
  readonly price?: number;
  /** Absent in a result that a durable run of 0.10.0 has recorded. */
  readonly receipt?: WorkReceipt;
}

export const isTyped = (part: Part | DescribedPart): part is Part => 'skill' in fieldsOf(part);
export const expand = (part: DescribedPart) =>
  typeof part === 'string' ? { description: part, input: part } : part;

/** @param inherited the user and the listener of the calling handler */
export async function runParts(
  caller: Caller,
  init: PartsInit,
  selfIn: (scope: Scope) => Self,
  inherited?: Origin,
): Promise<DoneParts> {
  const origin = await addUser(caller.agent, inherited, init.user);
  if (!takesQuestions(init, origin) && init.onEvent === undefined) {
    return runForOrigin(caller, init, selfIn, origin);
  }

  const scope = readScope(caller.scope);
  let account: Account | undefined;
  const onAsking = () => account?.noteQuestion();
  const own = await openListener(init, {
    ...caller,
    scope,
    origin,
    lastingId: scope?.within?.step.id,
    onAsking,
  });
  const onAccount = (opened: Account) => {
    account = opened;
  };
  return runForOrigin(caller, init, selfIn, own.origin, onAccount).finally(own.close);
}

async function runForOrigin(
  caller: Caller,
  init: PartsInit,
  selfIn: (scope: Scope) => Self,
  origin: Origin | undefined,
  onAccount?: (account: Account) => void,
): Promise<DoneParts> {
  const { agent, signal } = caller;
  const { goal, budget, check, timeoutMs = timeoutMsDefault } = init;
  const scope = readScope(caller.scope);
  const { terms: inherited, within, held, from, approvers } = scope ?? {};
  const traceparent = findParent(scope?.traceparent);
  const consent = readConsent(scope);
  const endsAt = Date.now() + timeoutMs;

  const described = await findDescribed(caller, Object.values(init.parts), check !== undefined);
  const records = new PartRecords(within, init.onFinished);
  const inputKeys = new Map<string, string>();
  const sharesBids = Object.keys(init.parts).length > ownBidsMax;
  const opened = await Promise.all(
    Object.entries(init.parts).map(([key, part]) =>
      openPart(key, part, described, records, inputKeys, sharesBids),
    ),
  );
  const parts = origin?.pass ? await separateUser(caller, opened, origin.pass.user) : opened;
  for (const { skill, stateKey: key } of parts) if (key !== undefined) checkKey(skill, { key, held });

  await records.load(parts, check !== undefined);
  // Stored results and events do not say whether they are private.
  if (parts.some(({ stateKey }) => stateKey !== undefined) || (init.onEvent ?? init.onQuestion)) {
    consent?.withdraw();
  }
  const unfinished = parts.filter(({ key }) => !records.done.has(key) && !records.givenUp.has(key));
  const isAwarded = ({ key }: OpenPart) => records.awards.has(key) || records.unchecked.has(key);
  const awarded = unfinished.filter(isAwarded);
  const open = unfinished.filter((part) => !isAwarded(part));
  const skills = unfinished.map(({ skill }) => skill.name);
  const rates = check && (await openPassRates(caller, skills));
  const markets = await findMarkets(caller, open, described);

  const workers = markets.flatMap((market) => market.workers);
  const called = [...new Set(workers.map(({ did }) => did))];
  const travelMs = (await findTravel(agent, called))(called);
  const needsCredential = awarded.length > 0 || workers.some(({ isRestricted }) => isRestricted);
  const identity = needsCredential ? await readCallerIdentity(agent) : undefined;
  if (records.isResumed) warnOfRepeats(caller, goal, open);

  signal.throwIfAborted();
  caller.note(`→ call for bids: ${goal}`, { isDetail: true });
  const limitMs = origin?.listener?.takesQuestions ? askingTimeoutMs : undefined;
  const openedAccount = await openAccount(agent, {
    outer: inherited?.account,
    budget,
    signal,
    within,
    limitMs,
  });
  const { account } = openedAccount;
  onAccount?.(account);
  records.follow(openedAccount.account);

  const keyed = new KeyedParts(caller, { within, held, records, account: openedAccount });
  const limitAt = init.timeoutMs === undefined ? account.limitAt : endsAt;
  const attempts = account.address.isLastTry ? 1 : init.attempts;
  const trace = {
    traceparent: traceparent ?? startSpan(undefined).trace,
    terms: { ...inherited, account: account.address },
    consent,
  };
  const checks =
    check &&
    new ResultChecks({
      agent,
      check,
      prefersPrice: init.prefer === 'price',
      attempts,
      endsAt,
      rates: rates!,
      records,
      account,
      selfIn,
      terms: {
        ...trace,
        from,
        held,
        approvers,
        deadlineAt: limitAt,
        family: scope && familyOf(scope),
        request: origin && { origin, asker: { id: account.id, counts: new Map() } },
      },
    });
  const terms = {
    goal,
    endsAt,
    limitAt,
    account,
    travelMs,
    records,
    keyed,
    checks,
    head: { ...trace, credential: identity?.credential },
    origin,
    attempts: attempts ?? Infinity,
    wastedMax: wastedRuns.base + wastedRuns.perPart * parts.length,
  };
  const [end, ...resumed] = await Promise.allSettled([
    runAuction(caller, { ...terms, id: account.id, markets }),
    ...awarded.map((part) => resumePart(caller, part, terms)),
  ]);
  keyed.close();
  checks?.close();
  const usage = await openedAccount.close();
  init.signal?.throwIfAborted();
  if (end.status === 'rejected') throw end.reason;

  const result = end.value;
  for (const outcome of resumed) {
    if (outcome.status === 'rejected') result.failures.set(describeCause(outcome.reason), outcome.reason);
  }
  const absent = (await new Replies(agent, result.missing).listMissing()).map(describeMissing);
  if (workers.some(({ isAmongMore }) => isAmongMore)) {
    absent.push('the search returned only some of the agents with these skills');
  }

  for (const [key, why] of [...result.repeats, ...keyed.repeats]) {
    caller.hint(`The part "${key}" of "${goal}" may have run twice, because ${why}.`);
  }
  const failure = explainFailure(result, checks, absent, account);
  const done = collectResults(parts, records, failure, usage, writeReceipt(caller, goal, parts, records));

  if (account.hasRefused) absent.unshift(usedUp);
  for (const reason of result.failures.keys()) {
    caller.hint(`A part of "${goal}" failed, and another bidder did it (${reason}).`);
  }
  if (absent.length > 0) caller.hint(`Not all agents bid for "${goal}": ${listSome(absent, '; ')}.`);
  return done;
}

/** Gives the parts of skills with `usersFrom` the user's own keys. */
function separateUser({ directory }: Caller, parts: readonly OpenPart[], user: string): Promise<OpenPart[]> {
  async function separate(part: OpenPart): Promise<OpenPart> {
    if (part.stateKey === undefined) return part;

    const usersFrom = findUsersFrom(part.skill, await directory.known(part.skill));
    return usersFrom ? { ...part, stateKey: keyOfUser(user, part.stateKey) } : part;
  }
  return Promise.all(parts.map(separate));
}

/** Continues a part that an earlier attempt has awarded, and that must not run again. */
async function resumePart({ signal }: Caller, part: OpenPart, terms: AuctionTerms): Promise<void> {
  const { records, keyed, checks, limitAt } = terms;
  const output = records.unchecked.get(part.key) ?? (await keyed!.resume(part, terms));
  if (checks === undefined) return records.finish(part, output);

  const wait = { signal: AbortSignal.any([signal]), timeoutMs: limitAt - Date.now() };
  const verdict = await waitFor<Verdict | undefined>(wait, (resolve, reject) => {
    checks.judge({ part, output, mayRepeat: false, thrownCount: 0 }).then(resolve, reject);
    return [];
  });
  if (verdict === 'passed') await records.finish(part, output);
}

function warnOfRepeats({ hint }: Caller, goal: string, open: readonly OpenPart[]): void {
  const risky = open.filter(({ skill, stateKey }) => !isIdempotent(skill) && stateKey === undefined);
  if (risky.length === 0) return;

  const keys = listSome(
    risky.map(({ key }) => `"${key}"`),
    ', ',
  );
  hint(
    `"${goal}" has resumed. These parts had not finished, and may run twice under the same \`work.id\`: ${keys}.`,
  );
}

/** Searches once for each description. Parts of one skill share its definition, because they share its bids. */
async function findDescribed(caller: Caller, parts: readonly (Part | DescribedPart)[], isChecked: boolean) {
  const defined = new Map(parts.filter(isTyped).map(({ skill }) => [skill.name, skill]));
  const found = new Map<string, DescribedSkill>();

  for (const text of new Set(parts.flatMap((part) => (isTyped(part) ? [] : expand(part).description)))) {
    const described = await findDescribedSkill(caller, text, isChecked, parts.includes(text));
    found.set(text, { ...described, skill: defined.get(described.skill.name) ?? described.skill });
  }
  return found;
}

/**
 * An input that cannot travel fails here, before any part has started.
 * @param inputKeys by encoded input: the first part that has it
 */
async function openPart(
  key: string,
  part: Part | DescribedPart,
  described: ReadonlyMap<string, DescribedSkill>,
  records: PartRecords,
  inputKeys: Map<string, string>,
  sharesBids: boolean,
): Promise<OpenPart> {
  const isDescribed = !isTyped(part);
  const { skill } = isDescribed ? described.get(expand(part).description)! : part;
  const { input: given } = isDescribed ? expand(part) : part;

  const what = `The input of ${skill.name}`;
  const encoded = await encodeValue(what, given);
  const input = isDescribed
    ? given
    : await parseWithDatesAsText(given, (value) => parse(what, skill.input, value).then(() => value));

  const shown = skill.bidsSeeInput && JSON.stringify(encoded);
  if (shown && !inputKeys.has(shown)) inputKeys.set(shown, key);
  const inputKey = shown ? inputKeys.get(shown) : undefined;

  const label = `${skill.description} (${key}) [${tagOf(skill.name)}]`;
  return {
    key,
    skill,
    input,
    label,
    isDescribed,
    stateKey: isDescribed ? undefined : part.stateKey,
    task: records.idOf(key),
    lot: skill.bidsSeeInput ? label : skill.name,
    inputKey,
    bidKey: sharesBids ? inputKey : undefined,
  };
}

function findMarkets(
  caller: Caller,
  parts: readonly OpenPart[],
  described: ReadonlyMap<string, DescribedSkill>,
): Promise<SkillMarket[]> {
  const found = new Map(described.values().map(({ skill, workers }) => [skill.name, workers]));
  const bySkill = Map.groupBy(parts, ({ skill }) => skill.name);
  return Promise.all(bySkill.entries().map(([skill, own]) => findMarket(caller, own, found.get(skill))));
}

async function findMarket(
  { directory }: Caller,
  parts: readonly OpenPart[],
  found: DescribedSkill['workers'],
): Promise<SkillMarket> {
  const workers = found ?? (await directory.replicas(parts[0]!.skill, false));
  const names = new Set(workers.map(({ name }) => name));
  const named = names.size > 1 && parts.find(({ key }) => names.has(key));
  if (named) {
    fail(
      `The part "${named.key}" has an agent's name, but any bidder may get it. Rename it, or use \`call\` with \`to\`.`,
    );
  }
  return { parts, workers };
}

function explainFailure(
  { failures, refusals, withoutBids }: AuctionResult,
  checks: ResultChecks | undefined,
  absent: readonly string[],
  { hasRefused, isUsedUp }: Account,
) {
  const refused = [...refusals].map(([name, reason]) => `${name}: ${reason}`);
  const checked = checks?.explain() ?? [];
  const unwanted = withoutBids.length > 0 ? [`nobody bid for ${listSome(withoutBids, ', ')}`] : [];
  const unchecked = checks?.unchecked.size ? { unchecked: Object.fromEntries(checks.unchecked) } : undefined;
  if (!hasRefused) {
    const origin = originOf(checks?.outage);
    const cause = [...failures.values(), checks?.outage].map(causeOf).findLast(Boolean);
    const facts = { ...unchecked, ...(origin && { origin }), ...(cause && { cause }) };
    return {
      reasons: [...unwanted, ...failures.keys(), ...checked, ...refused, ...absent],
      todo: unchecked && adviceOnUnchecked,
      facts,
    };
  }

  // Every bidder and worker reports the spent budget. Drop those errors, so that the reason appears once.
  const others = [...failures].flatMap(([reason, error]) => (originOf(error) === 'budget' ? [] : reason));
  return {
    reasons: [usedUp, ...others, ...checked, ...absent],
    todo: "Raise the coalition's `budget`. It also pays for the bids.",
    facts: {
      ...unchecked,
      origin: 'budget',
      cause: { fault: 'account' },
      ...(isUsedUp && { isOwnBudget: true }),
    },
  };
}

function writeReceipt(
  { agent }: Caller,
  goal: string,
  parts: readonly OpenPart[],
  { done }: PartRecords,
): WorkReceipt {
  const finished = parts
    .filter(({ key }) => done.has(key))
    .map(({ key, task, skill }) => [key, { task, skill: skill.name, ...done.get(key)!.author }]);
  return { ...openReceipt(agent, goal), parts: Object.fromEntries(finished) };
}

/** @throws AmpError AMP-1407 with the finished parts, unless all are done */
function collectResults(
  parts: readonly OpenPart[],
  { done, refused, price }: PartRecords,
  { reasons, todo, facts }: ReturnType<typeof explainFailure>,
  usage: Usage | undefined,
  receipt: WorkReceipt,
): DoneParts {
  const keys = parts.map(({ key }) => key);
  const finished = keys.filter((key) => done.has(key));
  const results = Object.fromEntries(finished.map((key) => [key, done.get(key)!.value]));
  const workers = Object.fromEntries(finished.map((key) => [key, done.get(key)!.name]));

  const missing = keys.filter((key) => !done.has(key));
  const sums = { ...(usage && { usage }), ...(price !== undefined && { price }) };
  if (missing.length === 0) return { results, workers, ...sums, receipt };

  const refusals = [...refused].filter(([key]) => !done.has(key));

  const why = listSome(reasons, '; ') || 'no bidder was available in time, or the winner was still working';
  const lacksKey = parts.some(({ skill, stateKey }) => skill.state !== undefined && stateKey === undefined);
  const what = `The coalition did not finish ${listSome(missing, ', ')} (${why}).`;
  const advice = todo ?? (refusals.length > 0 ? adviceOnRefusals : undefined);
  throw new AmpError(
    'AMP-1407',
    what,
    {
      missing,
      results,
      workers,
      ...sums,
      receipt,
      ...facts,
      ...(refusals.length > 0 && { refused: Object.fromEntries(refusals) }),
    },
    undefined,
    lacksKey ? 'Give each part with state a key: `skill.with(input, { key })`.' : advice,
  );
}

function listSome(items: readonly string[], separator: string): string {
  const more = items.length > listedMax ? [`and ${items.length - listedMax} more`] : [];
  return [...items.slice(0, listedMax), ...more].join(separator);
}
