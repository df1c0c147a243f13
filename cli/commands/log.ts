/**
 * `ampmesh log verify|replay`: checks a stopped node's knowledge graph from its files. It verifies every row, hash
 * chain and signature, and that the state is the same in any replay order.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import {
  checkpointSignature,
  type Frame,
  forkProofSignatures,
  frameName,
  frameSignature,
  readStoredLog,
} from '../../crdt/index.ts';
import { createEd25519Keys } from '../../node/adapters/ed25519-keys.ts';
import { openSqliteStore, type SqliteStore } from '../../node/adapters/sqlite-store.ts';
import { readInstances } from '../../node/runtime/core/index.ts';
import { type DecisionOutcome, decisionBucket } from '../../node/runtime/decisions/index.ts';
import {
  byTime,
  listStoredSpaces,
  readCertified,
  readOwners,
  readVouchers,
  replayChanges,
  voucherBucket,
} from '../../node/runtime/graph/index.ts';
import { agentsBucket } from '../../node/runtime/presence/index.ts';
import { toHex, utf8 } from '../../protocol/bytes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import type { Keys } from '../../protocol/ports.ts';
import { type Attachment, attachmentSignature, type Members } from '../../protocol/records.ts';
import { checkSignature } from '../../protocol/signing/signing.ts';
import { membersBucket } from '../../protocol/space/space-machine.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, print } from '../terminal/screen.ts';

interface LogFlags {
  readonly data: string;
  readonly json?: boolean;
}

export function addLogCommand(program: Command): void {
  const log = program
    .command('log')
    .summary('verify or replay the knowledge graph of a stopped node')
    .addHelpText(
      'before',
      `Examples:
  ampmesh log verify --data ~/.ampmesh/n1
  ampmesh log replay --data ~/.ampmesh/n1 --json

Exit codes: 0 valid; 1 verification failed; 2 the folder holds no node.
`,
    );
  for (const [name, summary, run] of [
    ['verify', 'verify every stored row, hash chain and signature of the knowledge graph', verifyLog],
    ['replay', 'check that replaying the edits in any order gives the same graph', replayLog],
  ] as const) {
    log
      .command(name)
      .summary(summary)
      .requiredOption('--data <folder>', 'data folder of a stopped node')
      .option('--json', 'print JSON')
      .action((flags: LogFlags) => withLog(flags, run));
  }
}

interface Log {
  readonly store: SqliteStore;
  readonly keys: Keys;
  readonly mesh: string;
}

interface SpaceReport {
  readonly space: string;
  readonly frames: number;
  /** Descriptions of the problems found; empty if the log is valid. */
  readonly problems: readonly string[];
  readonly [fact: string]: unknown;
}

function withLog(flags: LogFlags, run: (log: Log, space: string) => SpaceReport): void {
  const file = join(flags.data, 'node.sqlite');
  if (!existsSync(file)) throw new AmpError('AMP-1502', `${flags.data} holds no node.`, { file });
  const store = openSqliteStore({ file });
  try {
    const spaces = listStoredSpaces(store);
    const mesh = spaces.length === 0 ? '' : findMesh(store, file);
    const log = { store, keys: createCheckingKeys(store), mesh };
    const reports = spaces.map((space) => run(log, space));
    const isGood = reports.every((report) => report.problems.length === 0);
    if (flags.json === true) print(json({ ok: isGood, spaces: reports }));
    else for (const report of reports) show(report);
    if (flags.json !== true && reports.length === 0) print('no knowledge graph is stored here');
    if (!isGood) process.exitCode = exitCodes.failure;
  } finally {
    store.close();
  }
}

/** Keys for verifying and hashing only, so they need no source of randomness. */
function createCheckingKeys(store: SqliteStore): Keys {
  return createEd25519Keys({ store, rng: { uint32: () => 0, bytes: (count) => new Uint8Array(count) } });
}

function show({ space, frames, problems, ...facts }: SpaceReport): void {
  const rest = Object.entries(facts).map(([name, value]) => `${name} ${String(value)}`);
  print(
    `${problems.length === 0 ? 'good' : 'BAD '} ${space}: ${countOf(frames, 'frame')}, ${rest.join(', ')}`,
  );
  for (const problem of problems) print(`     ${problem}`);
}

/** Finds the mesh id in the stored attachments, because the log rows do not contain it. */
function findMesh(store: SqliteStore, file: string): string {
  const [agent] = store.scan(agentsBucket, '', '', 1);
  if (agent !== undefined) {
    return (JSON.parse(agent.value as string) as { attachment: Attachment }).attachment.mesh;
  }
  const [voucher] = store.scan(voucherBucket, '', '', 1);
  if (voucher !== undefined) return (JSON.parse(voucher.value as string) as Attachment).mesh;
  throw new AmpError(
    'AMP-1303',
    `${file} contains knowledge graph data, but no record of the mesh that it belongs to.`,
    { file },
  );
}

function membersOf(store: SqliteStore, space: string): Members | undefined {
  const value = store.get(membersBucket, space);
  return value === undefined ? undefined : (JSON.parse(value as string) as { record: Members }).record;
}

function verifyLog({ store, keys, mesh }: Log, space: string): SpaceReport {
  const { frames, proofs, checkpoints, damaged } = readStoredLog(store, { mesh, space, hash: keys.hash });
  const problems = damaged.map((key) => `the row ${key} is damaged`);
  for (const proof of proofs) {
    if (!forkProofSignatures(proof).every((claim) => checkSignature(keys, claim))) {
      problems.push(`the fork proof of ${proof.left.author} ${proof.left.epoch} has a wrong signature`);
    }
  }
  for (const checkpoint of checkpoints) {
    if (!checkSignature(keys, checkpointSignature(checkpoint))) {
      problems.push(
        `the checkpoint of ${checkpoint.author} at ${checkpoint.next.epoch} has a wrong signature`,
      );
    }
  }
  const vouched = new Map<string, boolean>();
  const isVouched = (frame: Frame): boolean => {
    const id = `${frame.author}/${frame.key}`;
    const known = vouched.get(id) ?? isVoucherGood(store, keys, id);
    vouched.set(id, known);
    return known;
  };
  let before: Frame | undefined;
  let chainCount = 0;
  for (const frame of frames) {
    const place = `${frame.author} ${frame.epoch} #${frame.seq}`;
    const isSameChain = before?.author === frame.author && before.epoch === frame.epoch;
    if (!isSameChain) chainCount += 1;
    const expected = isSameChain ? before!.seq + 1 : 0;
    if (frame.seq !== expected) {
      problems.push(`${place} is out of sequence: #${expected} is missing`);
    } else if (isSameChain && frame.prev !== frameName(before!)) {
      problems.push(`${place} does not refer to the previous frame`);
    }
    if (!checkSignature(keys, frameSignature(frame))) problems.push(`${place} has a wrong signature`);
    if (frame.key !== undefined && !isVouched(frame)) {
      problems.push(`${place} is signed by a key that its author has not authorized`);
    }
    before = frame;
  }
  return { space, frames: frames.length, chains: chainCount, checkpoints: checkpoints.length, problems };
}

function isVoucherGood(store: SqliteStore, keys: Keys, id: string): boolean {
  const value = store.get(voucherBucket, id);
  return (
    value !== undefined &&
    checkSignature(keys, attachmentSignature(JSON.parse(value as string) as Attachment))
  );
}

/** Reads the outcomes of the votes that this node took part in. The node verified each before storing it. */
function readDecided(store: SqliteStore, space: string): readonly DecisionOutcome[] {
  return store
    .scan(decisionBucket, '', '', Number.MAX_SAFE_INTEGER)
    .map((row) => (JSON.parse(row.value as string) as { outcome?: DecisionOutcome }).outcome)
    .filter((outcome) => outcome !== undefined)
    .filter((outcome) => outcome.space === space);
}

function replayLog({ store, keys, mesh }: Log, space: string): SpaceReport {
  const hash = keys.hash;
  const { damaged, ...log } = readStoredLog(store, { mesh, space, hash });
  const digest = (text: string) => toHex(hash(utf8(text)));
  const vouchers = readVouchers(store);
  const owners = readOwners(vouchers, (node) => node, readInstances(store));
  const nodes = new Map(vouchers.map(({ agent, sessionKey, node }) => [`${agent} ${sessionKey}`, node]));
  const ownerOfKey = (author: string, key: string) => nodes.get(`${author} ${key}`);
  const members = membersOf(store, space);
  const certified = readDecided(store, space).flatMap(
    (outcome) => readCertified(outcome, members, hash) ?? [],
  );
  const place = { mesh, space, hash, members, owners, ownerOfKey, certified, digest };
  const stateOf = (frames: readonly Frame[]): string => {
    const { replica, graph } = replayChanges(place, { ...log, frames });
    return digest(`${replica.viewText()}\n${graph.viewText()}`);
  };
  const byChain = stateOf(log.frames);
  const inTime = stateOf(byTime(log.frames));
  const problems = damaged.map((key) => `the row ${key} is damaged`);
  if (byChain !== inTime) {
    problems.push(`the state differs by replay order: ${byChain} in chain order, ${inTime} in time order`);
  }
  const { checkpoints, frames } = log;
  return { space, frames: frames.length, checkpoints: checkpoints.length, state: byChain, problems };
}
