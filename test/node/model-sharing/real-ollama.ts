/** A store for Ollama with SmolLM2-360M, a copy of it whose template has tools, and a real embedding model. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { until } from '../../harness/nodes.ts';

const cache = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'ampmesh-test-models');
const folder = join(cache, 'sharing');
export const ollama = join(cache, 'ollama/bin/ollama');
export const ollamaEnv = { OLLAMA_MODELS: join(folder, 'ollama'), OLLAMA_NO_CLOUD: '1' };

const embedderFiles = [
  ...['config.json', 'modules.json', 'tokenizer.json', 'tokenizer_config.json', 'special_tokens_map.json'],
  'model.safetensors',
];
/** So small a model calls a tool only after an example, which the template therefore has. */
const template = `{{ if .Tools }}<|im_start|>system
Reply with a call of this tool: {{ range .Tools }}{{ .Function }}{{ end }}<|im_end|>
<|im_start|>user
What is the weather in Rome?<|im_end|>
<|im_start|>assistant
<tool_call>{"name": "get_weather", "arguments": {"city": "Rome"}}</tool_call><|im_end|>
{{ end }}{{ range .Messages }}<|im_start|>{{ .Role }}
{{ .Content }}{{ if .ToolCalls }}<tool_call>{{ range .ToolCalls }}{"name": "{{ .Function.Name }}", "arguments": {{ .Function.Arguments }}}{{ end }}</tool_call>{{ end }}<|im_end|>
{{ end }}<|im_start|>assistant
`;

/** Builds the store once, from that of `scripts/serve-test-model.sh`. */
export async function prepareOllama(): Promise<void> {
  if (existsSync(join(folder, 'ready'))) return;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  execFileSync('cp', ['-al', join(cache, '360M/ollama'), folder]);
  for (const file of embedderFiles) {
    const path = join(folder, 'weights', file);
    mkdirSync(dirname(path), { recursive: true });
    const url = `https://huggingface.co/sentence-transformers/all-MiniLM-L6-v2/resolve/main/${file}`;
    execFileSync('curl', ['-fsSL', '--retry', '3', '-o', path, url]);
  }
  // `ollama create` uploads no subfolder, so the pooling settings move into the model's own file.
  const edit = (file: string, from: string, to: string) =>
    writeFileSync(
      join(folder, 'weights', file),
      readFileSync(join(folder, 'weights', file), 'utf8').replace(from, to),
    );
  edit('modules.json', '"1_Pooling"', '"."');
  edit('config.json', '{', '{ "pooling_mode_mean_tokens": true,');
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const host = `127.0.0.1:${(probe.address() as AddressInfo).port}`;
  await once(probe.close(), 'close');
  const env = { ...process.env, ...ollamaEnv, OLLAMA_HOST: host };
  const server = spawn(ollama, ['serve'], { env, stdio: 'ignore' });
  try {
    await until(() =>
      fetch(`http://${host}`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
    // The name of the embedding model does not say what it is.
    const models = { vectors: 'FROM ./weights', 'smollm2-tools': `FROM smollm2\nTEMPLATE """${template}"""` };
    for (const [name, text] of Object.entries(models)) {
      writeFileSync(join(folder, 'Modelfile'), text);
      execFileSync(ollama, ['create', name], { env, cwd: folder, stdio: 'pipe' });
    }
  } finally {
    server.kill();
  }
  writeFileSync(join(folder, 'ready'), '');
}
