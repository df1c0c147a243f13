/**
 * `ampmesh certificate verify <file>`: verifies a vote certificate or a team's outcome record offline, and prints what
 * it proves.
 */
import { readFileSync, statSync } from 'node:fs';
import type { Command } from 'commander';
import { AmpError } from '../../protocol/errors.ts';
import { decodeDid } from '../../protocol/identity/did.ts';
import { type VerifiedCertificate, verifyCertificateFile } from '../../server/verify-certificate.ts';
import { createCheckingKeys } from '../../server/verify-vote.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';

/** The maximum size of a certificate file. */
const fileBytesMax = 1024 * 1024;
const machinesCaveat =
  'It does not record `machinesMin`. If too few machines voted, the caller got "undecided".';

export function addCertificateCommand(program: Command): void {
  program
    .command('certificate')
    .summary("verify a certificate, which is the signed result of a vote or of a team's work")
    .command('verify <file>')
    .summary('check every signature in a certificate and recount the votes. No running node is needed')
    .addHelpText(
      'before',
      `Examples:
  ampmesh certificate verify diagnosis.json
  ampmesh certificate verify diagnosis.json --json | jq .outcome
  ampmesh certificate verify diagnosis.json --voters "$ALICE_DID,$BOB_DID"
  ampmesh certificate verify team-outcome.json      # a coalition's outcome, signed by its requester

Exit codes: 0 valid; 1 invalid; 2 the file cannot be read.
`,
    )
    .option('--voters <dids>', 'fail unless exactly these agents are the voters, with proven keys', readDids)
    .option('--machines-min <count>', 'fail unless so many machines cast the ballots', readCount)
    .option('--json', 'print JSON')
    .action(verify);
}

function readDids(list: string, earlier: readonly string[] = []): readonly string[] {
  const dids = list.split(',').map((did) => did.trim());
  const wrong = dids.find((did) => decodeDid(did) === undefined);
  if (wrong === undefined) return [...earlier, ...dids];
  throw new AmpError(
    'AMP-1502',
    `--voters takes DIDs separated by commas, and "${wrong}" is none. Any agent can take any name.`,
  );
}

function readCount(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new AmpError('AMP-1502', `--machines-min takes a whole number from 1, not "${text}".`);
}

interface VerifyFlags {
  readonly json?: boolean;
  readonly voters?: readonly string[];
  readonly machinesMin?: number;
}

function verify(file: string, flags: VerifyFlags): void {
  const checked = verifyCertificateFile(
    readCertificate(file),
    createCheckingKeys(),
    flags.voters,
    flags.machinesMin,
  );
  if (!checked.ok) {
    const { code, message, path } = checked.refusal;
    if (flags.json === true) print(json({ ok: false, code, message, path }));
    note(`ampmesh: ${code} ${message}`);
    process.exitCode = exitCodes.failure;
    return;
  }
  const facts = describe(checked.value);
  if (flags.json === true) print(json({ ok: true, ...facts }));
  else {
    print(...facts.text.split('\n'));
    note(
      facts.isProven === false
        ? 'The count is right, but the certificate does not prove who voted.'
        : 'The certificate is valid.',
    );
    const { vote } = checked.value;
    if (vote !== undefined && vote.count.decision.machines === undefined) note(machinesCaveat);
  }
}

/** Describes a verified certificate. A BFT agreement on a vote count is shown as that count. */
function describe(verified: VerifiedCertificate): {
  readonly text: string;
  readonly [fact: string]: unknown;
} {
  if (verified.type === 'result') return { type: 'result', text: verified.text };
  const { vote, text } = verified;
  const counted = vote && {
    question: vote.count.decision.question,
    outcome: vote.outcome,
    machineCount: vote.machineCount,
    machinesMin: vote.machinesMin,
    toleratedFaults: vote.toleratedFaults,
    voters: vote.voters,
    isProven: vote.isProven,
  };
  if (verified.type === 'ballots') return { type: 'ballots', ...counted, text };
  if (verified.type === 'team-outcome') {
    const { record: _, sig: _sig, ...facts } = verified.team;
    return { type: 'team-outcome', ...facts, text: verified.text };
  }
  const { agreement } = verified;
  const { value, ...facts } = agreement;
  if (vote === undefined) return { type: agreement.kind, ...facts, value, text };
  return { type: agreement.kind, ...facts, ...counted, ballots: vote.count.ballots.length, text };
}

/** @throws AmpError AMP-1502 for a file that is not there or far too large. */
function readCertificate(file: string): string {
  try {
    if (statSync(file).size > fileBytesMax) {
      throw new AmpError(
        'AMP-1502',
        `${file} is larger than ${fileBytesMax} bytes, so it cannot be a certificate.`,
        {
          file,
        },
      );
    }
    return readFileSync(file, 'utf8');
  } catch (error) {
    if (error instanceof AmpError) throw error;
    throw new AmpError('AMP-1502', `${file} cannot be read: ${(error as Error).message}.`, { file }, error);
  }
}
