/** The connection to one MCP server, with the server's current tools. It opens again after the server has restarted. */
import { Client, type Tool, type Transport } from '@modelcontextprotocol/client';
import { readProjectVersion } from '../../../node/internal.ts';
import { errorTextOf } from '../../jobs/job/index.ts';

/** The startup timeout of a server. It is long because `npx` may have to download the server first. */
const startMs = 120_000;
/** A server of an earlier revision may ignore `server/discover`. */
const probeMs = 10_000;
/** The JSON-RPC error code for an unsupported protocol revision. Over HTTP it appears in the error's text. */
const unsupportedVersionCode = -32022;
const reconnectMs = { first: 250, max: 60_000 };

interface McpConnectionInit {
  createTransport(): Transport;
  readonly isHttp: boolean;
  /** Called when the tools differ from the last list. */
  onChange(tools: readonly Tool[]): void;
  onProblem(error: unknown): void;
}

export interface McpSession {
  readonly client: Client;
  /** The server's tools, after every change that it has announced. */
  listTools(): Promise<readonly Tool[]>;
  /** The same, but asks again if the server could have restarted unnoticed. */
  confirmTools(): Promise<readonly Tool[]>;
  /** Later calls get a new session. This one closes once its running calls have ended. */
  retire(): void;
}

export function openMcpConnection(init: McpConnectionInit) {
  /** The number of calls that use each open client. */
  const callCounts = new Map<Client, number>();
  const retired = new WeakSet<Client>();
  let current: Promise<McpSession> | undefined;
  let known: string | undefined;
  let reconnecting: NodeJS.Timeout | undefined;
  let reconnectWaitMs = reconnectMs.first;
  let isClosed = false;

  /** Prefers the newest revision, because some servers announce changes of their tools only there. */
  async function shakeHands(onChanged: () => void): Promise<Client> {
    async function open(mode: 'legacy' | 'auto', timeoutMs = startMs): Promise<Client> {
      const client = new Client(
        { name: 'ampmesh', version: readProjectVersion() },
        {
          versionNegotiation: { mode, probe: { timeoutMs } },
          listChanged: { tools: { autoRefresh: false, debounceMs: 0, onChanged } },
        },
      );
      await client.connect(init.createTransport(), { timeout: startMs });
      return client;
    }
    // The probe makes some old servers exit, and a new one may start too slowly for it.
    return open('auto', probeMs).catch((error: { code?: unknown }) =>
      error.code === unsupportedVersionCode || errorTextOf(error).includes(`${unsupportedVersionCode}`)
        ? open('auto')
        : open('legacy'),
    );
  }

  async function openSession(forget: () => void): Promise<McpSession> {
    let listing: Promise<readonly Tool[]> | undefined;
    let onChanged: (() => void) | undefined;
    const client = await shakeHands(() => onChanged?.());
    onChanged = () => void refresh().catch(init.onProblem);
    callCounts.set(client, 0);
    client.onclose = () => {
      callCounts.delete(client);
      forget();
    };

    function refresh(): Promise<readonly Tool[]> {
      const options = { cacheMode: 'refresh', timeout: startMs } as const;
      const mine = client.listTools(undefined, options).then(({ tools }) => {
        if (listing !== mine || retired.has(client)) return tools;
        const before = known;
        const now = JSON.stringify(tools);
        known = now;
        if (before !== undefined && before !== now) init.onChange(tools);
        return tools;
      });
      listing = mine;
      mine.catch(() => {
        if (listing === mine) listing = undefined;
      });
      return mine;
    }

    function retire(): void {
      forget();
      retired.add(client);
      countCalls(client, 0);
    }

    const openedAtMs = Date.now();
    const subscription = client.autoOpenedSubscription;
    if (init.isHttp) {
      void subscription?.closed.then(() => {
        if (retired.has(client)) return;
        retire();
        // A server that ends every subscription at once gets longer pauses.
        if (Date.now() - openedAtMs > reconnectMs.max) reconnectWaitMs = reconnectMs.first;
        reconnectLater();
      });
    }
    // A restart ends a process, a session or a subscription.
    const seesRestart = !init.isHttp || (client.transport?.sessionId ?? subscription) !== undefined;
    const listTools = () => listing ?? refresh();
    return { client, retire, listTools, confirmTools: seesRestart ? listTools : refresh };
  }

  /** Without a subscription, the tools that a restarted server has added would stay unknown. */
  function reconnectLater(): void {
    clearTimeout(reconnecting);
    if (isClosed) return;
    const relist = () => use((session) => session.listTools()).catch(() => reconnectLater());
    reconnecting = setTimeout(relist, reconnectWaitMs).unref();
    reconnectWaitMs = Math.min(reconnectMs.max, 2 * reconnectWaitMs);
  }

  function countCalls(client: Client, change: number): void {
    if (!callCounts.has(client)) return;
    callCounts.set(client, callCounts.get(client)! + change);
    if (retired.has(client) && callCounts.get(client) === 0) client.close().catch(init.onProblem);
  }

  function connect(): Promise<McpSession> {
    if (current !== undefined) return current;
    const forget = () => {
      if (current === mine) current = undefined;
    };
    const mine = openSession(forget);
    mine.catch(forget);
    current = mine;
    return mine;
  }

  /** Runs `work` on the current session, which stays open for it. */
  async function use<Result>(work: (session: McpSession) => Promise<Result>): Promise<Result> {
    const session = await connect();
    countCalls(session.client, 1);
    try {
      return await work(session);
    } finally {
      countCalls(session.client, -1);
    }
  }

  async function close(): Promise<void> {
    isClosed = true;
    clearTimeout(reconnecting);
    // A client that failed to connect has already closed itself.
    await current?.catch(() => undefined);
    await Promise.all([...callCounts.keys()].map((client) => client.close()));
  }

  return { use, close };
}
