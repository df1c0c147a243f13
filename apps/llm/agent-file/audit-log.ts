/** The audit log: one line per LLM or tool call, signed with the agent's key and hash-chained to the previous line. */
import { hash } from 'node:crypto';
import {
  appendFileSync,
  closeSync,
  createReadStream,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readFileSync,
  readSync,
} from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Agent } from '../../../client/connection/index.ts';
import { writePrivateFile } from '../../../node/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { toBase64Url } from '../../../protocol/bytes.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { Keys } from '../../../protocol/ports.ts';
import { signingBytes } from '../../../protocol/signing/canonical.ts';
import { checkSignature } from '../../../protocol/signing/signing.ts';
import { errorTextOf } from '../../jobs/job/index.ts';
import type { Audit, AuditedCall } from '../agent/index.ts';

export interface AuditLine extends AuditedCall {
  readonly agent: Did;
  /** Integer Unix ms. */
  readonly at: number;
  readonly work: string;
  /** The first words of a task, or who called a tool. For a job it is empty, because its question can be deleted and this line cannot. */
  readonly about: string;
  readonly asker: string;
  readonly trace?: string | undefined;
  /** The SHA-256 of the previous line, or of the empty string for the first line. */
  readonly before: string;
  readonly sig: string;
}

const domain = 'amp/1/agent-audit';
/** The bytes read from the end of the log, enough for two lines. */
const tailBytes = 8_192;

export const auditFileOf = (folder: string) => join(folder, 'audit.jsonl');

export function openAuditLog(
  folder: string,
  agent: Pick<Agent, 'did' | 'sign'>,
  onProblem: (problem: string) => void,
) {
  const file = auditFileOf(folder);
  let last = readLastLine(file);
  let written = Promise.resolve();
  const record: Audit = (call, { id, asker, trace, request, caller, isBilledAtEnd }) => {
    const isTask = caller !== undefined || isBilledAtEnd !== undefined;
    const callRecord = {
      at: Date.now(),
      ...call,
      name: oneLine(call.name.toWellFormed(), 200),
      work: id,
      about: isTask ? oneLine(request.slice(0, 1_000), 60).toWellFormed() : '',
      asker,
      trace,
      agent: agent.did,
    };
    written = written
      .then(async () => {
        const body = { ...callRecord, before: hash('sha256', last) };
        const line = JSON.stringify({
          ...body,
          sig: toBase64Url((await agent.sign(signingBytes(domain, body)))!),
        });
        appendFileSync(file, `${line}\n`, { mode: 0o600 });
        last = line;
      })
      .catch((error: unknown) =>
        onProblem(
          `a call to ${callRecord.name} could not be written to the audit log: ${errorTextOf(error)}`,
        ),
      );
    return written;
  };
  /** Replaces the older lines with a signed one that holds the hash of the last of them, so that the chain still verifies. */
  function dropBefore(beforeMs: number): Promise<void> {
    const dropped = written.then(async () => {
      const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
      const isCut = (line: string) => line.startsWith('{"cut"');
      const keptAt = lines.findIndex((line) => !isCut(line) && JSON.parse(line).at >= beforeMs);
      const lastGone = lines[(keptAt < 0 ? lines.length : keptAt) - 1];
      if (lastGone === undefined || isCut(lastGone)) return;
      // With no line left, the next one follows the new first line instead.
      const body = { cut: beforeMs, next: keptAt < 0 ? null : hash('sha256', lastGone) };
      const first = JSON.stringify({
        ...body,
        sig: toBase64Url((await agent.sign(signingBytes(domain, body)))!),
      });
      writePrivateFile(file, [first, ...(keptAt < 0 ? [] : lines.slice(keptAt)), ''].join('\n'));
      if (keptAt < 0) last = first;
    });
    written = dropped.catch(() => undefined);
    return dropped;
  }
  return { record, dropBefore, flush: () => written };
}

/** Half a line, which a power cut may leave, is removed. */
function readLastLine(file: string): string {
  const handle = openSync(file, 'a+', 0o600);
  try {
    const { size } = fstatSync(handle);
    const tail = Buffer.alloc(Math.min(size, tailBytes));
    readSync(handle, tail, 0, tail.length, size - tail.length);
    const halfBytes = tail.length - tail.lastIndexOf('\n') - 1;
    if (halfBytes > 0) ftruncateSync(handle, size - halfBytes);
    return tail.toString().split('\n').at(-2) ?? '';
  } finally {
    closeSync(handle);
  }
}

/** @throws AmpError AMP-2105 at the first line that `signer` did not sign in its place */
export async function* readAuditLog(
  folder: string,
  signer: Did,
  keys: Pick<Keys, 'verify'>,
): AsyncGenerator<AuditLine> {
  const file = auditFileOf(folder);
  if (!existsSync(file)) return;
  let before = hash('sha256', '');
  let number = 0;
  for await (const text of createInterface({ input: createReadStream(file), crlfDelay: Infinity })) {
    number += 1;
    let line: AuditLine & { readonly cut?: number; readonly next?: string | null };
    try {
      line = JSON.parse(text);
      const { sig, ...body } = line;
      if (!checkSignature(keys, { signer, sig, bytes: signingBytes(domain, body) })) {
        throw new Error('the agent did not sign this');
      }
      const isChainBroken = line.cut === undefined ? line.before !== before : number > 1;
      if (isChainBroken) throw new Error('a line before this one is missing or was changed');
    } catch (error) {
      throw new AmpError('AMP-2105', `${file}:${number}: ${errorTextOf(error)}.`, { file, line: number });
    }
    before = line.next ?? hash('sha256', text);
    if (line.cut === undefined) yield line;
  }
}
