/**
 * The tools of one MCP server, run as a subprocess or reached over HTTP. A server that has exited is restarted at the
 * next call.
 */

import {
  type CallToolResult,
  Client,
  type Progress,
  ProtocolError,
  SdkError,
  SdkErrorCode,
  SdkHttpError,
  StreamableHTTPClientTransport,
  type Tool,
} from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { toText } from '../../../client/internal.ts';
import { proxyFetch, readProjectVersion } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/fence.ts';
import { errorTextOf } from '../../jobs/job/index.ts';
import type { AgentTool, ToolResult } from '../agent/index.ts';
import type { ToolEntry } from '../agent-file/agent-fields.ts';
import type { Secrets } from '../agent-file/read-agent-file.ts';

/** The startup timeout of a server. It is long because `npx` may have to download the server first. */
const startMs = 120_000;
/** The JSON-RPC error code for an unsupported protocol revision. Over HTTP it appears in the error's text. */
const unsupportedVersionCode = '-32022';

const linkedMax = { count: 16, bytes: 2 ** 20 };
const tooMuch = 'a result includes at most 16 resources and 1 MiB';
const resourcesMs = 30_000;

interface ToolListener {
  /** The server sent `notifications/tools/list_changed`, and these are its tools now. */
  onChange(tools: readonly AgentTool[]): void;
  onProblem(problem: string): void;
  /** Results keep the server's own content. */
  readonly isRelayed?: boolean;
}

/** @throws AmpError AMP-2103 with the server's last output */
export async function openMcpTools(
  entry: ToolEntry,
  folder: string,
  secrets: Secrets,
  listener?: ToolListener,
) {
  const { mcp = '' } = entry;
  const [command = '', ...args] = typeof mcp === 'string' ? splitWords(mcp) : mcp;
  const key = secrets.read(entry.key);
  // Beside these it gets PATH, HOME and the like, and so no key of a model.
  const [env, ownHeaders] = [entry.env, entry.headers].map((all = {}) =>
    Object.fromEntries(Object.entries(all).map(([name, value]) => [name, secrets.read(value) ?? value])),
  ) as [Record<string, string>, Record<string, string>];
  let connected: Promise<Client> | undefined;
  let lastWords = '';

  function createTransport() {
    if (/^https?:\/\//.test(command)) {
      const headers = { ...(key === undefined ? {} : { authorization: `Bearer ${key}` }), ...ownHeaders };
      return new StreamableHTTPClientTransport(new URL(command), {
        requestInit: { headers },
        fetch: proxyFetch,
      });
    }
    const transport = new StdioClientTransport({ command, args, env, cwd: folder, stderr: 'pipe' });
    transport.stderr?.on('data', (piece) => {
      lastWords = secrets.hide(`${lastWords}${piece}`).slice(-600);
    });
    return transport;
  }

  function onChanged(error: Error | null, tools: readonly Tool[] | null): void {
    if (tools !== null) listener?.onChange(tools.map(toAgentTool));
    else
      listener?.onProblem(
        secrets.hide(`could not read the changed tools of ${command}: ${errorTextOf(error)}`),
      );
  }

  function toAgentTool({ name, description = '', inputSchema, outputSchema, annotations }: Tool): AgentTool {
    const { $schema: _, ...input } = inputSchema;
    return {
      name,
      description,
      input,
      output: outputSchema,
      isWrite: annotations?.readOnlyHint !== true,
      async run(given, use) {
        const { data, content, ...result } = await call(name, given, use);
        if (listener?.isRelayed) return { ...result, data, content };
        return outputSchema === undefined ? result : { ...result, data };
      },
    };
  }

  function connect(): Promise<Client> {
    if (connected !== undefined) return connected;
    async function open(mode: 'legacy' | 'auto'): Promise<Client> {
      const client = new Client(
        { name: 'ampmesh', version: readProjectVersion() },
        { versionNegotiation: { mode }, listChanged: { tools: { debounceMs: 0, onChanged } } },
      );
      await client.connect(createTransport(), { timeout: startMs });
      client.onclose = () => {
        if (connected === mine) connected = undefined;
      };
      return client;
    }
    // Negotiation starts a stdio server twice, so it is used only for servers that refuse the older handshake.
    const mine: Promise<Client> = open('legacy').catch((error: unknown) => {
      if (error instanceof ProtocolError || errorTextOf(error).includes(unsupportedVersionCode))
        return open('auto');
      throw error;
    });
    connected = mine;
    return mine;
  }

  async function close(): Promise<void> {
    const closing = connected;
    connected = undefined;
    // A client that failed to connect has already closed itself.
    await (await closing?.catch(() => undefined))?.close();
  }

  async function call(
    name: string,
    input: Record<string, unknown>,
    use: Parameters<AgentTool['run']>[1],
    isRepeat = false,
  ): Promise<ToolResult> {
    const {
      callContext: { signal },
      onProgress,
    } = use;
    const connection = connect();
    let isSent = false;
    const onprogress = ({ progress, total, message }: Progress) =>
      onProgress?.({
        progress,
        ...(total !== undefined && { total }),
        ...(message && { message: secrets.hide(oneLine(message, 1_000)) }),
      });
    try {
      const client = await connection;
      isSent = true;
      // The SDK requests progress only if there is a listener. Each notification restarts the timeout.
      const result = await client.callTool(
        { name, arguments: input },
        { signal, timeout: entry.timeout * 1_000, onprogress, resetTimeoutOnProgress: true },
      );
      // A link reaches beyond the tools that `only` names.
      const whole = entry.only === undefined ? await addResources(client, result, signal) : result;
      return JSON.parse(
        JSON.stringify(readResult(whole), (_, one) => (typeof one === 'string' ? secrets.hide(one) : one)),
      );
    } catch (error) {
      const isLate = error instanceof SdkError && error.code === SdkErrorCode.RequestTimeout;
      // A restarted server answers an unknown session with 404, and has not run the call (MCP, "Session Management").
      if (error instanceof SdkHttpError && error.status === 404) {
        // Other calls may still wait for their own 404, so the old client stays open for them.
        if (connected === connection) connected = undefined;
        const stale = connection.catch(() => undefined);
        setTimeout(async () => (await stale)?.close(), entry.timeout * 1_000).unref();
        if (!isRepeat) return call(name, input, use, true);
        throw new Error(secrets.hide(errorTextOf(error)));
      }
      if (!isSent || (!isLate && !signal.aborted && !(error instanceof ProtocolError))) await close();
      const reason = secrets.hide(
        isLate ? `It reported no progress for ${entry.timeout} s` : errorTextOf(error),
      );
      // Only an error response proves that the server did not complete the call.
      if (isSent && !(error instanceof ProtocolError))
        return { text: reason, isError: true, isUnknown: true };
      throw new Error(reason);
    }
  }

  try {
    return { tools: (await (await connect()).listTools()).tools.map(toAgentTool), close };
  } catch (error) {
    await close();
    const said = lastWords === '' ? '' : ` It said: ${oneLine(lastWords, 600)}`;
    throw new AmpError(
      'AMP-2103',
      secrets.hide(
        `The MCP server "${[command, ...args].join(' ')}" does not answer: ${oneLine(errorTextOf(error), 300)}.${said}`,
      ),
    );
  }
}

/** Splits a command line at spaces outside quotes. No shell is involved, so `$`, `*` and `\` are literal. */
function splitWords(line: string): readonly string[] {
  return (line.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? []).map((word) =>
    word.replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2'),
  );
}

/** Only this client can read the server's resources. So their content follows each link, or the reason why it does not. */
async function addResources(
  client: Client,
  result: CallToolResult,
  signal: AbortSignal,
): Promise<CallToolResult> {
  if (client.getServerCapabilities()?.resources === undefined) return result;
  const content: CallToolResult['content'] = [];
  const left = { ...linkedMax };
  const limited = AbortSignal.any([signal, AbortSignal.timeout(resourcesMs)]);
  for (const part of result.content) {
    content.push(part);
    if (part.type !== 'resource_link' || /^https?:/.test(part.uri)) continue;
    try {
      if (--left.count < 0 || (part.size ?? 0) > left.bytes) throw new Error(tooMuch);
      const { contents } = await client.readResource({ uri: part.uri }, { signal: limited });
      const bytes = Buffer.byteLength(JSON.stringify(contents));
      if (bytes > left.bytes) throw new Error(tooMuch);
      left.bytes -= bytes;
      content.push(...contents.map((resource) => ({ type: 'resource' as const, resource })));
    } catch (error) {
      content.push({
        type: 'text',
        text: `(Its content is not included: ${oneLine(errorTextOf(error), 200)})`,
      });
    }
  }
  return { ...result, content };
}

function readResult(result: CallToolResult): ToolResult {
  const { content, structuredContent: data, isError } = result;
  return { text: toText(result), data, isError, content };
}
