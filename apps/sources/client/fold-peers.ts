/**
 * Folds the answers of equal sources on many machines, before anything is ranked or cut. A finding stays in the answer of
 * one machine, and says which others have it.
 */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { foldNames } from '../../../protocol/machines/index.ts';
import {
  findIdentifiers,
  lacksData,
  type SourceRecord,
  toTemplate,
} from '../../../protocol/sources/index.ts';
import type { SourceAnswer } from './ask-source.ts';
import { rateOutliers } from './rate-outliers.ts';

/** Each machine's records of one kind. */
type Finding = Map<SourceAnswer, SourceRecord[]>;

/** Lines of one template stay apart if they name only this many different things, such as an old and a new release. */
const variantsMax = 3;
/** A query shows the findings of further machines. */
const machinesShownMax = 4;
const rangesMax = 12;

/** Returns every answer, the machines with the best findings first among their peers. */
export function foldPeers(answers: readonly SourceAnswer[]): SourceAnswer[] {
  // The data of a private source must not show in the counts of a source with other readers.
  const groups = Map.groupBy(answers, (answer) => {
    const key = answer.placement?.peerKey;
    const { privateOwner, rule } = answer;
    const readers = rule ? JSON.stringify({ ...rule, owner: undefined }) : privateOwner?.agent;
    return key === undefined ? answer : `${key} ${readers}`;
  });
  return [...groups.values()].flatMap((peers) => (peers.length === 1 ? peers : foldGroup(peers)));
}

function foldGroup(peers: readonly SourceAnswer[]): SourceAnswer[] {
  const kept = new Map<SourceAnswer, Map<SourceRecord, string>>();
  const omitted: Finding[] = [];

  const kinds = listKinds(peers);

  // The hits of one identifier must not displace the hits of another identifier.
  for (const findings of Map.groupBy(
    rankFindings([...kinds.values()].flatMap(splitVariants)),
    (finding) => exampleOf(finding).identifier,
  ).values()) {
    const shown = new Set<SourceAnswer>();
    for (const finding of findings) {
      const answer = [...shown].find((sourceAnswer) => finding.has(sourceAnswer)) ?? findBest(finding);
      if (!shown.has(answer) && shown.size >= machinesShownMax) {
        omitted.push(finding);
        continue;
      }
      shown.add(answer);
      const spreads = kept.get(answer) ?? new Map<SourceRecord, string>();
      const kind = kinds.get(kindOf(finding.get(answer)![0]!, answer))!;
      const spread = describeSpread(finding, peers) + describeVariants(finding, kind);
      for (const record of finding.get(answer)!) spreads.set(record, spread);
      kept.set(answer, spreads);
    }
  }

  const seen = new Set<string>();
  function isFirstSighting(key: string): boolean {
    if (seen.has(key)) return false;
    seen.add(key);
    return true;
  }
  return [...new Set([...kept.keys(), ...peers])].map((answer, position) => {
    const spreads = kept.get(answer);
    const passages = answer.passages.filter(({ link, text }) => isFirstSighting(`${link} ${text}`));
    const isCopy = passages.length === 0 && answer.passages.length > 0;
    return {
      ...answer,
      records: answer.records.flatMap((record) =>
        spreads?.has(record) ? { ...record, spread: spreads.get(record) } : [],
      ),
      passages,
      ...(isCopy && { passageCounts: new Map() }),
      ...(position === 0 && omitted.length > 0 && { omission: describeOmission(omitted) }),
    };
  });
}

function listKinds(peers: readonly SourceAnswer[]): Map<string, Finding> {
  const kinds = new Map<string, Finding>();
  for (const answer of peers) {
    for (const [kind, records] of Map.groupBy(answer.records, (record) => kindOf(record, answer))) {
      kinds.set(kind, (kinds.get(kind) ?? new Map()).set(answer, records));
    }
  }
  return kinds;
}

/** A log's lines are equal by their template. State and rows keep their numbers and versions. */
function kindOf(record: SourceRecord, answer: SourceAnswer): string {
  const { identifier, change = '', isLog } = record;
  const text = withoutHost(record, answer);
  return JSON.stringify([identifier, change.split(':', 1)[0], isLog ? toTemplate(text) : text]);
}

/** Syslog writes the host's name into each line. */
const withoutHost = ({ text }: SourceRecord, answer: SourceAnswer) =>
  text.replace(` ${machineOf(answer)} `, ' ');

/** An identifier that only one machine has is probably a request's, and makes no variant. */
function splitVariants(finding: Finding): Finding[] {
  const all = [...finding].flatMap(([answer, records]) =>
    records.map((record) => ({ answer, record, identifiers: findIdentifiers(withoutHost(record, answer)) })),
  );
  const users = new Map<string, Set<SourceAnswer>>();
  for (const { answer, identifiers } of all) {
    for (const identifier of identifiers) {
      users.set(identifier, (users.get(identifier) ?? new Set()).add(answer));
    }
  }

  const variants = Map.groupBy(all, ({ identifiers }) =>
    identifiers.filter((identifier) => users.get(identifier)!.size > 1).join(),
  );
  if (variants.size > variantsMax) return [finding];
  return [...variants.values()].map((lines) => {
    const byAnswer = [...Map.groupBy(lines, ({ answer }) => answer)];
    return new Map(byAnswer.map(([answer, own]) => [answer, own.map(({ record }) => record)]));
  });
}

/** By the best score on any machine, then the odd values, and then what many machines have. */
function rankFindings(findings: readonly Finding[]): Finding[] {
  const oddities = rateOutliers(
    findings.map((finding) => ({ text: exampleOf(finding).text, count: finding.size })),
  );
  return findings
    .map((finding, position) => ({
      finding,
      score: scoreOf(finding.get(findBest(finding))!),
      oddity: exampleOf(finding).isLog ? 0 : oddities[position]!,
    }))
    .sort((a, b) => b.score - a.score || b.oddity - a.oddity || b.finding.size - a.finding.size)
    .map(({ finding }) => finding);
}

/** A machine that did not answer is in neither set, and nor is one that has not read everything. */
function describeSpread(finding: Finding, peers: readonly SourceAnswer[]): string {
  const having = new Set([...finding.keys()].map(machineOf));
  const others = peers.filter((answer) => !having.has(machineOf(answer)));
  const total = having.size + new Set(others.map(machineOf)).size;
  if (others.length === 0) return `all ${countOf(total, 'machine')} that answered`;

  const isUnsure = ({ coverage, notices }: SourceAnswer) =>
    coverage?.gaps.some(lacksData) ?? notices.length > 0;
  const lacking = others.filter((answer) => !isUnsure(answer)).map(machineOf);
  const unsure = others.filter(isUnsure).map(machineOf);
  let details: string[] = [];
  if (having.size <= others.length) details = [foldNames([...having], rangesMax)];
  else if (lacking.length > 0) details = [`not ${foldNames(lacking, rangesMax)}`];

  if (unsure.length > 0) details.push(`data is missing on ${foldNames(unsure, rangesMax)}`);
  return `${having.size} of ${total} machines: ${details.join('; ')}`;
}

/** Names the machines that report the same change with other identifiers, such as another thread's name. */
function describeVariants(finding: Finding, kind: Finding): string {
  const others = [...kind.keys()].filter((answer) => !finding.has(answer)).map(machineOf);
  if (others.length === 0 || exampleOf(finding).change === undefined) return '';
  return `; with other values on ${foldNames(others, rangesMax)}`;
}

function describeOmission(omitted: readonly Finding[]): string {
  const answers = omitted.flatMap((finding) => [...finding.keys()]);
  const where = `${answers[0]!.placement!.peer!.source} on ${foldNames(answers.map(machineOf), rangesMax)}`;
  return `Not shown: ${countOf(omitted.length, 'further finding')} of ${where}. Select fewer machines, or use a query.`;
}

const machineOf = ({ placement }: SourceAnswer) => placement!.machine.name;
const exampleOf = (finding: Finding) => finding.values().next().value![0]!;
const scoreOf = (records: readonly SourceRecord[]) => Math.max(...records.map(({ score = 0 }) => score));
const findBest = (finding: Finding) =>
  [...finding].reduce((best, entry) => (scoreOf(entry[1]) > scoreOf(best[1]) ? entry : best))[0];
