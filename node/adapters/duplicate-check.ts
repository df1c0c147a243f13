/**
 * Finds two running nodes with one key: the protocol `/amp/<mesh>/run/1`. A node that gets a second connection from a peer
 * asks on each which process it leads to. If they differ, it passes the earlier one's signed statement to the later one,
 * which then stops. That statement names the later run, so a third node can neither forge nor replay it.
 * If only one of the two data folders was moved to another machine, that node stops, whenever it started.
 */
import { randomUUID, verify } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, Stream } from '@libp2p/interface';
import * as z from 'zod';
import { compareText, toBase64Url, utf8 } from '../../protocol/bytes.ts';
import type { MeshLibp2p } from './libp2p-node.ts';
import { readJson, writeJson } from './peers/index.ts';
import { whileOpen } from './record-protocol.ts';
import { createSigner, readPrivateKey } from './signing/private-key.ts';

const statementSchema = z.object({
  run: z.string().max(64),
  startedAtMs: z.number(),
  /** The other run of which the signer was told. */
  seen: z.string().max(64).optional(),
  sig: z.string().max(128),
});
type Statement = z.infer<typeof statementSchema>;
const questionSchema = z.object({ other: statementSchema.optional() });

/** How long a new connection waits for an older one, which is dead if the peer has restarted or moved. */
const holdMs = 2_000;
const answerMs = 15_000;
const connectionsMax = 8;
/** Later than any real start: the year 2286. */
const movedEpochMs = 1e13;

interface DuplicateCheckInit {
  readonly meshId: string;
  readonly seed: Uint8Array;
  readonly startedAtMs: number;
  readonly movedAtMs?: number | undefined;
  readonly onDuplicate?: (() => void) | undefined;
}

type Run = Pick<Statement, 'run' | 'startedAtMs'>;
const byStart = (a: Run, b: Run) => a.startedAtMs - b.startedAtMs || compareText(a.run, b.run);

/**
 * Orders runs by their last move, and then by their start. Both go into the fields that release 0.13.0 compares, because
 * a neighbour of that release would drop a new field from the signed statement.
 */
function describeRun({ startedAtMs, movedAtMs }: DuplicateCheckInit): Run {
  if (movedAtMs === undefined) return { run: randomUUID(), startedAtMs };

  const start = String(Math.round(startedAtMs)).padStart(15, '0');
  return { run: `${start}-${randomUUID()}`, startedAtMs: movedEpochMs + movedAtMs };
}

export function createDuplicateCheck(libp2p: MeshLibp2p, init: DuplicateCheckInit) {
  const { meshId, seed, onDuplicate } = init;
  const protocol = `/amp/${meshId}/run/1`;
  const own = describeRun(init);
  const holds = new WeakMap<Connection, Promise<unknown>>();
  const bytesOf = (entry: Omit<Statement, 'sig'>) =>
    utf8(JSON.stringify([protocol, entry.run, entry.startedAtMs, entry.seen]));

  function provesDuplicate(other: Statement): boolean {
    if (other.seen !== own.run || byStart(other, own) >= 0) return false;
    return verify(null, bytesOf(other), readPrivateKey(seed), Buffer.from(other.sig, 'base64url'));
  }

  function answer(stream: Stream): Promise<void> {
    const signal = AbortSignal.timeout(answerMs);
    return whileOpen(stream, signal, async () => {
      const { other } = questionSchema.parse(await readJson(stream));
      if (other !== undefined && provesDuplicate(other)) onDuplicate?.();
      const statement = { ...own, seen: other?.run };
      await writeJson(
        stream,
        { ...statement, sig: toBase64Url(createSigner(seed)(bytesOf(statement))) },
        signal,
      );
    });
  }

  async function ask(connection: Connection, other?: Statement): Promise<Statement | undefined> {
    const signal = AbortSignal.timeout(answerMs);
    try {
      const stream = await connection.newStream(protocol, { signal, runOnLimitedConnection: true });
      const [reply] = await whileOpen(stream, signal, () =>
        Promise.all([readJson(stream), writeJson(stream, { other }, signal)]),
      );
      return statementSchema.parse(reply);
    } catch {
      // A dead connection proves nothing.
      return undefined;
    }
  }

  async function compare(pair: readonly Connection[], onDifferent: () => void): Promise<void> {
    const statements = await Promise.all(pair.map((connection) => ask(connection)));
    const [earlier, later] = statements
      .flatMap((statement, at) => (statement === undefined ? [] : { statement, connection: pair[at]! }))
      .sort((a, b) => byStart(a.statement, b.statement));
    if (earlier === undefined || later === undefined || earlier.statement.run === later.statement.run) return;

    onDifferent();
    const proof = await ask(earlier.connection, later.statement);
    if (proof === undefined) return;
    await ask(later.connection, proof);
    // Gossipsub keeps one stream for each peer, which the later node may have taken. The earlier one connects again.
    for (const connection of pair) connection.abort(new Error('two nodes have this key'));
  }

  function check(connection: Connection): void {
    const others = libp2p.getConnections(connection.remotePeer).filter((other) => other !== connection);
    if (others.length === 0) return;

    let isDifferent = false;
    const compared = Promise.all(
      others.slice(0, connectionsMax).map((other) =>
        compare([other, connection], () => {
          isDifferent = true;
        }),
      ),
    );
    const waited = sleep(holdMs, undefined, { ref: false }).then(() => (isDifferent ? compared : undefined));
    holds.set(
      connection,
      Promise.race([compared, waited]).then(() => holds.delete(connection)),
    );
  }

  return {
    async serve(): Promise<void> {
      await libp2p.handle(protocol, answer, { runOnLimitedConnection: true });
      libp2p.addEventListener('connection:open', ({ detail }) => check(detail));
    },
    /** Set while a connection is being checked. Its packets, which may be votes, must wait. */
    findHold: (connection: Connection) => holds.get(connection),
  };
}
