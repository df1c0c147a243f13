/**
 * The tools of one MCP server, run as a subprocess or reached over HTTP. A server that has exited is restarted at the
 * next call.
 */

import {
  type CallToolResult,
  type Client,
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
import { proxyFetch } from '../../../node/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { splitCommand } from '../../../protocol/text/split-command.ts';
import { errorTextOf } from '../../jobs/job/index.ts';
import type { AgentTool, ToolResult } from '../agent/index.ts';
import type { ToolEntry } from '../agent-file/agent-fields.ts';
import type { Secrets } from '../agent-file/read-agent-file.ts';
import { restoreIntegers } from './exact-integers.ts';
import { type McpSession, openMcpConnection } from './mcp-connection.ts';

/**
 * The SDK probes the protocol revision in a second process if the transport is of its own class, and in the same
 * process if it is a subclass.
 */
class SingleProcessTransport extends StdioClientTransport {}

const linkedMax = { count: 16, bytes: 2 ** 20 };
const tooMuch = 'a result includes at most 16 resources and 1 MiB';
const resourcesMs = 30_000;

interface ToolListener {
  /** The server has announced a change or has restarted, and these are its tools now. */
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
  const commandWords = typeof mcp === 'string' ? splitCommand(mcp) : mcp;
  const [command = '', ...args] = commandWords;
  const key = secrets.read(entry.key);
  // Beside these it gets PATH, HOME and the like, and so no key of a model.
  const [env, ownHeaders] = [entry.env, entry.headers].map((all = {}) =>
    Object.fromEntries(Object.entries(all).map(([name, value]) => [name, secrets.read(value) ?? value])),
  ) as [Record<string, string>, Record<string, string>];
  const isHttp = /^https?:\/\//.test(command);
  let lastWords = '';
  const { use: useSession, close } = openMcpConnection({
    createTransport,
    isHttp,
    onChange: (tools) => listener?.onChange(tools.map(toAgentTool)),
    onProblem: (error) =>
      listener?.onProblem(
        secrets.hide(`could not read the changed tools of ${command}: ${errorTextOf(error)}`),
      ),
  });

  function createTransport() {
    if (isHttp) {
      const headers = { ...(key === undefined ? {} : { authorization: `Bearer ${key}` }), ...ownHeaders };
      return new StreamableHTTPClientTransport(new URL(command), {
        requestInit: { headers },
        fetch: proxyFetch,
      });
    }
    const transport = new SingleProcessTransport({ command, args, env, cwd: folder, stderr: 'pipe' });
    transport.stderr?.on('data', (piece) => {
      lastWords = secrets.hide(`${lastWords}${piece}`).slice(-600);
    });
    return transport;
  }

  function toAgentTool(tool: Tool): AgentTool {
    const { name, description = '', inputSchema, outputSchema } = tool;
    const { $schema: _, ...input } = inputSchema;
    return {
      name,
      description,
      input,
      output: outputSchema,
      isWrite: !isReadOnly(tool),
      async run(given, use) {
        const { data, content, ...result } = await call(tool, given, use);
        if (listener?.isRelayed) return { ...result, data, content };
        return outputSchema === undefined ? result : { ...result, data };
      },
    };
  }

  /** `permitted` is the tool as it was when the call passed its approval rules. */
  async function call(
    permitted: Tool,
    input: Record<string, unknown>,
    use: Parameters<AgentTool['run']>[1],
    isRepeat = false,
  ): Promise<ToolResult> {
    const {
      callContext: { signal },
      onProgress,
    } = use;
    const { name } = permitted;
    let session: McpSession | undefined;
    let isSent = false;
    const onprogress = ({ progress, total, message }: Progress) =>
      onProgress?.({
        progress,
        ...(total !== undefined && { total }),
        ...(message && { message: secrets.hide(oneLine(message, 1_000)) }),
      });

    async function send(opened: McpSession): Promise<ToolResult> {
      session = opened;
      const { client } = opened;
      const tools = await (isReadOnly(permitted) ? opened.confirmTools() : opened.listTools());
      const tool = tools.find((tool) => tool.name === name);
      if (isReadOnly(permitted) && !isReadOnly(tool)) {
        return {
          text: `The call was not sent, because the server no longer lists ${name} as read-only.`,
          isError: true,
        };
      }
      // The tool has done its work when a result arrives, so a mismatch with its schema must not fail the call.
      const { outputSchema: _, ...toolDefinition } = tool ?? permitted;
      isSent = true;
      // The SDK requests progress only if there is a listener. Each notification restarts the timeout.
      const result = restoreIntegers(
        await client.callTool(
          { name, arguments: input },
          {
            signal,
            timeout: entry.timeout * 1_000,
            onprogress,
            resetTimeoutOnProgress: true,
            toolDefinition,
          },
        ),
      );
      // A link reaches beyond the tools that `only` names.
      const whole = entry.only === undefined ? await addResources(client, result, signal) : result;
      return JSON.parse(
        JSON.stringify(readResult(whole), (_, field) =>
          typeof field === 'string' ? secrets.hide(field) : field,
        ),
      );
    }

    try {
      return await useSession(send);
    } catch (error) {
      const isLate = error instanceof SdkError && error.code === SdkErrorCode.RequestTimeout;
      const status = error instanceof SdkHttpError ? error.status : undefined;
      const isRefused = error instanceof ProtocolError || (status !== undefined && status < 500);
      // Only the session is replaced: the other running calls go on.
      const isSessionLost = status !== 429 && !(error instanceof ProtocolError) && !isLate && !signal.aborted;
      if (isSessionLost) session?.retire();
      // A restarted server answers an unknown session with 404, and has not run the call (MCP, "Session Management").
      if (status === 404 && !isRepeat) return call(permitted, input, use, true);
      const reason = secrets.hide(
        isLate ? `It reported no progress for ${entry.timeout} s` : errorTextOf(error),
      );
      // Only an error response proves that the server did not complete the call.
      if (isSent && !isRefused) return { text: reason, isError: true, isUnknown: true };
      throw new Error(reason);
    }
  }

  try {
    return { tools: (await useSession((session) => session.listTools())).map(toAgentTool), close };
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

const isReadOnly = (tool: Tool | undefined) => tool?.annotations?.readOnlyHint === true;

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
