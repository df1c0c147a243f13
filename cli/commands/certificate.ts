/**
 * `ampmesh certificate verify <file>`: verifies a vote certificate or a team's outcome record offline, and prints what
 * it proves.
 */
import { readFileSync, statSync } from 'node:fs';
import type { Command } from 'commander';
import { createEd25519Keys } from '../../node/adapters/ed25519-keys.ts';
import { verifyBallotCertificate } from '../../protocol/decisions/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Store } from '../../protocol/ports.ts';
import { inLines, type VerifiedCertificate, verifyCertificateFile } from '../../server/verify-certificate.ts';
import { exitCodes } from '../exit.ts';
import { json, note, print } from '../screen.ts';

/** The maximum size of a certificate file. */
const fileBytesMax = 1024 * 1024;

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
  ampmesh certificate verify team-outcome.json      # a coalition's outcome, signed by its requester

Exit codes: 0 valid; 1 invalid; 2 the file cannot be read.
`,
    )
    .option('--json', 'print JSON')
    .action(verify);
}

function verify(file: string, flags: { readonly json?: boolean }): void {
  const checked = verifyCertificateFile(readCertificate(file), createCheckingKeys());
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
    note('The certificate is valid.');
  }
}

/**
 * Describes a verified certificate. A BFT agreement on a vote count is shown as that count, with its ballots verified
 * too.
 */
function describe(verified: VerifiedCertificate): {
  readonly text: string;
  readonly [fact: string]: unknown;
} {
  if (verified.type === 'result') return verified;
  if (verified.type === 'ballots') {
    const { decision, outcome } = verified.ballots;
    return { type: 'ballots', question: decision.question, outcome, text: verified.text };
  }
  if (verified.type === 'team-outcome') {
    const { record: _, sig: _sig, ...facts } = verified.team;
    return { type: 'team-outcome', ...facts, text: verified.text };
  }
  const { agreement } = verified;
  const { value, ...facts } = agreement;
  const count = value === undefined ? undefined : verifyBallotCertificate(createCheckingKeys(), value);
  if (count?.ok !== true) return { type: agreement.kind, ...facts, value, text: verified.text };
  const { decision, outcome, ballots, equivocations } = count.value;
  const lines = verified.text
    .split('\n')
    .map((line) =>
      line.startsWith('decided in round')
        ? `decided in round ${agreement.round}: ${decision.question}`
        : line,
    );
  const text = inLines([
    ...lines,
    outcome.type === 'decided' ? `outcome: ${outcome.option}` : 'outcome: undecided',
    `${ballots.length} of ${decision.voters.length} signed ballots counted, ${equivocations.length} voted twice:`,
    ...ballots.map(
      ({ voter, choice, opinion }) =>
        `${voter} ${choice.join(', ')}${opinion === undefined ? '' : ` (${opinion})`}`,
    ),
  ]);
  return {
    type: agreement.kind,
    ...facts,
    question: decision.question,
    outcome,
    ballots: ballots.length,
    text,
  };
}

/** @throws AmpError AMP-1502 for a file that is not there or far too large. */
function readCertificate(file: string): string {
  try {
    if (statSync(file).size > fileBytesMax)
      throw new AmpError(
        'AMP-1502',
        `${file} is larger than ${fileBytesMax} bytes, so it cannot be a certificate.`,
        {
          file,
        },
      );
    return readFileSync(file, 'utf8');
  } catch (error) {
    if (error instanceof AmpError) throw error;
    throw new AmpError('AMP-1502', `${file} cannot be read: ${(error as Error).message}.`, { file }, error);
  }
}

/** Keys for verification only, backed by a no-op store and generator. */
export function createCheckingKeys(): ReturnType<typeof createEd25519Keys> {
  const store: Store = {
    get: () => undefined,
    scan: () => [],
    commit: () => undefined,
    close: () => undefined,
  };
  return createEd25519Keys({ store, rng: { uint32: () => 0, bytes: (count) => new Uint8Array(count) } });
}
