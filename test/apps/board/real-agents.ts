/** Real Qwen Code and opencode from npm, and a scripted OpenAI-compatible model for them. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';

const usualPackages = ['@qwen-code/qwen-code@0.24.4', 'opencode-ai@1.19.5'];

/** Installs them once (about 560 MB), outside the repository. Returns the folders for PATH. */
export function installAgents(packages = usualPackages): string {
  const folder = join(
    tmpdir(),
    `ampmesh-coding-agents-${packages.map((spec) => spec.split('@').at(-1)).join('-')}`,
  );
  if (!existsSync(join(folder, 'package-lock.json'))) {
    execFileSync('npm', ['install', '--prefix', folder, '--ignore-scripts', '--no-audit', ...packages], {
      stdio: 'ignore',
    });
  }
  const opencode = join(folder, `node_modules/opencode-${process.platform}-${process.arch}/bin`);
  return [opencode, join(folder, 'node_modules/.bin'), dirname(process.execPath), process.env.PATH].join(':');
}

/** Configures both agents in `home` for the scripted model, without updates or telemetry. Returns their environment. */
export function configureAgents(home: string, path: string, baseURL: string): Record<string, string> {
  const files = {
    '.qwen/settings.json': {
      general: { enableAutoUpdate: false },
      privacy: { usageStatisticsEnabled: false },
      telemetry: { enabled: false },
      ui: { enableFollowupSuggestions: false },
      security: { auth: { selectedType: 'openai' } },
      memory: { enableManagedAutoMemory: false, enableManagedAutoDream: false, enableAutoSkill: false },
    },
    '.config/opencode/opencode.json': {
      autoupdate: false,
      share: 'disabled',
      model: 'mock/mock',
      enabled_providers: ['mock'],
      provider: {
        mock: {
          npm: '@ai-sdk/openai-compatible',
          options: { baseURL, apiKey: 'dummy' },
          models: { mock: {} },
        },
      },
    },
  };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(home, name)), { recursive: true });
    writeFileSync(join(home, name), JSON.stringify(content));
  }
  const disabled = [
    'AUTOUPDATE',
    'MODELS_FETCH',
    'LSP_DOWNLOAD',
    'DEFAULT_PLUGINS',
    'CLAUDE_CODE',
    'SHARE',
    'EXTERNAL_SKILLS',
  ];
  return {
    ...Object.fromEntries(disabled.map((name) => [`OPENCODE_DISABLE_${name}`, '1'])),
    PATH: path,
    HOME: home,
    AMPMESH_EMBEDDER: 'builtin',
    OPENAI_API_KEY: 'dummy',
    OPENAI_BASE_URL: baseURL,
    OPENAI_MODEL: 'mock',
    QWEN_USAGE_STATISTICS_ENABLED: 'false',
    QWEN_TELEMETRY_ENABLED: 'false',
    npm_config_offline: 'true',
  };
}

export interface ModelTurn {
  /** The text of all messages. */
  readonly text: string;
  readonly toolResults: readonly string[];
  readonly agent: 'qwen' | 'opencode';
}

/** A final text, a shell command, or a call of one of ampmesh's MCP tools. */
export type ModelStep =
  string | { readonly shell: string } | { readonly tool: string; readonly input: object };

interface ChatRequest {
  readonly messages: readonly {
    readonly role: string;
    readonly content: string | { text?: string }[] | null;
  }[];
  readonly tools?: readonly { readonly function: { readonly name: string } }[];
}

/** Each call reports 1,000 tokens. */
export async function startScriptedModel(decide: (turn: ModelTurn) => ModelStep | Promise<ModelStep>) {
  const server = createServer(async (request, response) => {
    const { messages, tools = [] } = (await json(request)) as ChatRequest;
    const texts = messages.map(({ content }) =>
      Array.isArray(content) ? content.map(({ text }) => text).join('\n') : (content ?? ''),
    );
    const names = tools.map((tool) => tool.function.name);
    const agent = names.includes('bash') ? 'opencode' : 'qwen';
    const toolResults = texts.filter((_, at) => messages[at]!.role === 'tool');
    // Requests without tools ask for titles and the like.
    const step =
      names.length === 0 ? 'Untitled' : await decide({ text: texts.join('\n'), toolResults, agent });

    let call: { name: string; input: unknown } | undefined;
    if (typeof step !== 'string' && 'shell' in step) {
      const name = agent === 'qwen' ? 'run_shell_command' : 'bash';
      call = { name, input: { command: step.shell, description: 'Do the task' } };
    } else if (typeof step !== 'string') {
      const prefix = agent === 'qwen' ? 'mcp__ampmesh__' : 'ampmesh_';
      call = { name: prefix + step.tool, input: step.input };
    }

    const toolCall = call && {
      index: 0,
      id: `call_${crypto.randomUUID()}`,
      type: 'function',
      function: { name: call.name, arguments: JSON.stringify(call.input) },
    };
    const usage = { prompt_tokens: 990, completion_tokens: 10, total_tokens: 1_000 };
    const chunks = [
      {
        choices: [
          {
            index: 0,
            delta: { role: 'assistant', ...(toolCall ? { tool_calls: [toolCall] } : { content: step }) },
          },
        ],
      },
      { choices: [{ index: 0, delta: {}, finish_reason: toolCall ? 'tool_calls' : 'stop' }], usage },
    ];
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    for (const chunk of chunks) {
      response.write(
        `data: ${JSON.stringify({ id: 'chat', object: 'chat.completion.chunk', created: 1, model: 'mock', ...chunk })}\n\n`,
      );
    }
    response.end('data: [DONE]\n\n');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`,
    stop: () => server.close().closeAllConnections(),
  };
}
