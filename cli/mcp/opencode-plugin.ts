/** opencode has plugins in place of hooks. This one runs the same hook as other assistants. @see https://opencode.ai/docs/plugins */
import { editTools } from '../../server/assistants/adapters/adapter.ts';

export function writeOpencodePlugin(command: readonly string[]): string {
  return `// Written by "ampmesh mcp install", and removed by "ampmesh mcp install --undo".
import { execFile } from 'node:child_process';

const [program, ...args] = ${JSON.stringify([...command, '--format', 'text'])};
// The hook of an earlier installation knows only the start of a session and the end of a turn.
const hasAllEvents = args.includes('--assistant');

export const AmpmeshPlugin = async ({ client, directory }) => {
  const greeted = new Set();
  const prompts = new Map();
  const contexts = new Map();
  const interrupted = new Set();
  const readSession = async (id) => (await client.session.get({ path: { id } })).data;

  async function runHook(event, id, fields = {}) {
    const isSubagent = (await readSession(id))?.parentID !== undefined;
    const isTurnEvent = ['start', 'end'].includes(event);
    if (isTurnEvent ? isSubagent : !hasAllEvents) return '';

    const input = { session_id: id, cwd: directory, keeps_mode: true, agent_id: isSubagent ? id : undefined, ...fields };
    return new Promise((resolve) => {
      const child = execFile(program, [...args, event], (error, stdout) => resolve(error ? '' : stdout.trim()));
      child.stdin.on('error', () => resolve('')).end(JSON.stringify(input));
    });
  }

  async function readLastPrompt(id) {
    const { data: messages } = await client.session.messages({ path: { id } });
    const last = messages?.findLast(({ info }) => info.role === 'user')?.info;
    return last?.agent === undefined || last.model === undefined ? undefined : last;
  }

  // The last matching rule decides.
  async function readMode(id, agent) {
    const ofAgent = (await client.app?.agents())?.data?.find(({ name }) => name === agent)?.permission;
    const rules = [ofAgent, (await readSession(id))?.permission].filter(Array.isArray).flat();
    const actionOf = (tool) => rules.findLast((rule) => [tool, '*'].includes(rule.permission) && rule.pattern === '*')?.action;
    return ['bash', 'edit'].every((tool) => ['ask', 'deny'].includes(actionOf(tool))) ? 'default' : 'auto';
  }

  async function endTurn(id) {
    const ended = await readLastPrompt(id);
    const status = interrupted.delete(id) || ended === undefined ? 'aborted' : 'completed';
    const fields = { status, permission_mode: await readMode(id, ended?.agent) };
    const text = (await runHook('end', id, fields)) || (status === 'completed' && (await runHook('wait', id)));
    const last = text && (await readLastPrompt(id));
    if (!last) return;

    // Without these, opencode continues with its default agent, which may edit files.
    // "tools" is left out, because it would replace the session's permissions.
    const { variant = last.variant, ...model } = last.model;
    const body = { agent: last.agent, model, variant, system: last.system, parts: [{ type: 'text', text }] };
    await client.session.promptAsync({ path: { id }, body });
  }

  return {
    'chat.message': async ({ sessionID: id }, { parts }) => {
      prompts.set(id, parts.flatMap((part) => (part.type === 'text' && !part.synthetic ? [part.text] : [])).join('\\n'));
    },
    'experimental.chat.system.transform': async ({ sessionID: id }, { system }) => {
      if (id === undefined) return;
      const add = (running) => contexts.set(id, [...(contexts.get(id) ?? []), running]);
      if (!greeted.has(id)) add(runHook('start', id));
      if (prompts.has(id)) add(runHook('prompt', id, { prompt: prompts.get(id) }));
      greeted.add(id);
      prompts.delete(id);
      system.push(...(await Promise.all(contexts.get(id) ?? [])).filter(Boolean));
    },
    'tool.execute.before': async ({ tool, sessionID: id }, { args: given }) => {
      if (!/^(${editTools})$/.test(tool)) return;
      const warning = await runHook('before', id, { tool_name: tool, tool_input: given });
      if (warning !== '') throw new Error(warning);
    },
    'tool.execute.after': async ({ tool, sessionID: id, args: given }, result) => {
      // The result of an MCP tool has another form. Mail is mentioned at the next call of another tool.
      if (typeof result?.output !== 'string') return;
      const error = tool === 'bash' && result.metadata?.exit !== 0 ? result.output : undefined;
      const response = tool === 'bash' && error === undefined ? { stdout: result.output } : undefined;
      const text = await runHook(error === undefined ? 'after' : 'failed', id, { tool_name: tool, tool_input: given, tool_response: response, error });
      if (text !== '') result.output += '\\n\\n' + text;
    },
    event: async ({ event }) => {
      const id = event.properties?.sessionID;
      if (event.type === 'session.error') interrupted.add(id);
      if (event.type !== 'session.idle') return;
      contexts.delete(id);
      await endTurn(id);
    },
  };
};
`;
}
