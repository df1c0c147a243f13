/** How each real assistant is configured for a scripted model, and what its tools are called. */
import { configureAgents } from '../../../apps/board/real-agents.ts';
import type { ServiceMachine } from '../../../harness/service-machine.ts';
import type { Output } from '../../../node/model-sharing/model-apis/replies.ts';
import { projectOf } from '../two-machines.ts';

type Tool = NonNullable<Output['tool']>;

export interface Product {
  /** Opens the terminal interface. The first prompt is appended. */
  readonly command: string;
  configure(machine: ServiceMachine, origin: string): void;
  mesh(name: string, input: object): Tool;
  shell(command: string): Tool;
  write(path: string): Tool;
}

export const products: Readonly<Record<string, Product>> = {
  opencode: {
    command: 'opencode --prompt',
    configure: ({ home, env }, origin) =>
      void Object.assign(env, configureAgents(home, env.PATH!, `${origin}/v1`)),
    mesh: (name, input) => ({ name: `ampmesh_${name}`, input }),
    shell: (command) => ({ name: 'bash', input: { command, description: 'Check' } }),
    write: (filePath) => ({ name: 'write', input: { filePath, content: 'tea' } }),
  },

  codex: {
    // Nobody is there to trust the test's own hooks.
    command: 'codex --dangerously-bypass-hook-trust --sandbox danger-full-access --ask-for-approval never',
    configure(machine, origin) {
      machine.env.MOCK_KEY = 'dummy';
      machine.write(
        '.codex/config.toml',
        `model = "wren"
model_provider = "mock"
check_for_update_on_startup = false
analytics.enabled = false
features = { daemon_auto_start = false, daemon_updates = false, apps = false, plugins = false }
model_providers.mock = { name = "mock", base_url = "${origin}/v1", env_key = "MOCK_KEY" }
projects."${projectOf(machine)}".trust_level = "trusted"
`,
      );
    },
    mesh: (name, input) => ({ name, namespace: 'mcp__ampmesh', input }),
    shell: (cmd) => ({ name: 'exec_command', input: { cmd, login: false } }),
    write(path) {
      return this.shell(
        `apply_patch <<'END'\n*** Begin Patch\n*** Add File: ${path}\n+tea\n*** End Patch\nEND`,
      );
    },
  },

  claude: {
    command: 'claude --allowedTools=Bash,Write,mcp__ampmesh --permission-mode default',
    configure(machine, origin) {
      Object.assign(machine.env, {
        ANTHROPIC_AUTH_TOKEN: 'dummy',
        ANTHROPIC_BASE_URL: origin,
        CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
        CLAUDE_CODE_ENABLE_PROMPT_SUGGESTION: 'false',
      });
      const projects = { [projectOf(machine)]: { hasTrustDialogAccepted: true } };
      machine.write('.claude.json', JSON.stringify({ hasCompletedOnboarding: true, projects }));
    },
    mesh: (name, input) => ({ name: `mcp__ampmesh__${name}`, input }),
    shell: (command) => ({ name: 'Bash', input: { command } }),
    write: (path) => ({ name: 'Write', input: { file_path: path, content: 'tea' } }),
  },

  gemini: {
    command: 'gemini --yolo --model wren --prompt-interactive',
    configure(machine, origin) {
      Object.assign(machine.env, { GEMINI_API_KEY: 'dummy', GOOGLE_GEMINI_BASE_URL: origin });
      const settings = {
        general: { enableAutoUpdate: false, enableAutoUpdateNotification: false },
        privacy: { usageStatisticsEnabled: false },
        security: { auth: { selectedType: 'gemini-api-key' } },
      };
      machine.write('.gemini/settings.json', JSON.stringify(settings));
      machine.write('.gemini/trustedFolders.json', JSON.stringify({ [projectOf(machine)]: 'TRUST_FOLDER' }));
    },
    mesh: (name, input) => ({ name: `mcp_ampmesh_${name}`, input }),
    shell: (command) => ({ name: 'run_shell_command', input: { command } }),
    write: (path) => ({ name: 'write_file', input: { file_path: path, content: 'tea' } }),
  },
};
