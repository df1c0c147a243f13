/** `ampmesh agent new NAME --typescript` and `--python`: writes a project with two agents, a chat and a passing test. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import type { Language } from '../../../apps/launch/host/host-protocol.ts';
import { readPackageInfo } from '../../../node/package-info.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { command, print } from '../../terminal/screen.ts';
import { writeAssistantNotes } from './assistant-notes.ts';
import { buildWheel, listPythonPins, readClientTarball } from './client-packages.ts';

const pythonLibraries = ['pydantic', 'cryptography', 'pytest', 'time-machine'];

export function writeNewProject(names: readonly string[], language: Language): void {
  const [folder] = names;
  if (folder === undefined || names.length > 1) {
    throw new AmpError('AMP-1502', `Name one folder, as in "ampmesh agent new my-agents --${language}".`);
  }
  const { root, dependencies, devDependencies } = readPackageInfo();
  const example = (name: string) => readFileSync(join(root, 'examples/agents', name), 'utf8');
  const json = (value: object) => `${JSON.stringify(value, null, 2)}\n`;
  const clientArchive = language === 'python' ? buildWheel() : readClientTarball();
  const [clientName, client] = clientArchive;
  const vendored = `vendor/${clientName}`;
  const files =
    language === 'python'
      ? {
          // `agents.py` would hide the package of the OpenAI Agents SDK.
          'app.py': example('first.py'),
          'examples/chat.py': example('chat.py'),
          'test_app.py': example('test_first.py').replace('from first ', 'from app '),
          'requirements.txt': `${[`./${vendored}`, ...listPythonPins(pythonLibraries)].join('\n')}\n`,
          '.gitignore': '.venv\n__pycache__\nampmesh-out\n',
        }
      : {
          'agents.ts': example('first.ts'),
          'examples/chat.ts': example('chat.ts'),
          'agents.test.ts': example('first.spec.ts').replace('./first.ts', './agents.ts'),
          'package.json': json({
            name: basename(resolve(folder))
              .toLowerCase()
              .replaceAll(/[^\w.-]/g, '-'),
            private: true,
            type: 'module',
            engines: { node: '>=26' },
            // Without the pattern, an older Node.js finds no test and reports success.
            scripts: { dev: 'ampmesh agent dev', test: 'tsc && node --test "**/*.test.ts"' },
            dependencies: { ampmesh: `file:${vendored}`, zod: dependencies?.zod },
            devDependencies: {
              '@types/node': devDependencies?.['@types/node'],
              typescript: devDependencies?.typescript,
            },
          }),
          'tsconfig.json': json({ compilerOptions }),
          '.gitignore': 'node_modules\nampmesh-out\n',
        };
  // A folder's own notes for assistants stay.
  const notes = !existsSync(join(folder, 'AGENTS.md')) && { 'AGENTS.md': writeAssistantNotes(language) };
  const all = { ...files, ...notes, [vendored]: client };
  const taken = Object.keys(all).find((name) => existsSync(join(folder, name)));
  if (taken !== undefined) {
    throw new AmpError('AMP-1502', `${join(folder, taken)} already exists. Choose another folder.`);
  }
  for (const inner of ['vendor', 'examples']) mkdirSync(join(folder, inner), { recursive: true });
  for (const [name, content] of Object.entries(all)) {
    writeFileSync(join(folder, name), content, { flag: 'wx' });
  }
  print(
    `Wrote ${Object.keys(all).join(', ')}. Next:`,
    command('cd', folder),
    ...(language === 'python'
      ? listPythonSteps(process.platform)
      : [command('npm', 'install'), command('npm', 'test')]),
    command('ampmesh', 'agent', 'dev'),
    ...(language === 'python' ? [] : ['The test needs Node.js 26 or newer.']),
    `The guide is ${join(root, 'docs/write-agents.md')}`,
  );
}

/** One command on each line, because Windows PowerShell has no `&&`. */
export function listPythonSteps(platform: NodeJS.Platform): string[] {
  const isWindows = platform === 'win32';
  const python = isWindows ? 'python' : 'python3';
  const programs = isWindows ? '.venv\\Scripts\\' : '.venv/bin/';
  return [`  ${python} -m venv .venv`, `  ${programs}pip install -r requirements.txt`, `  ${programs}pytest`];
}

/** Node.js runs the files as they are, so the compiler only checks them. */
const compilerOptions = {
  strict: true,
  noEmit: true,
  target: 'esnext',
  module: 'nodenext',
  types: ['node'],
  allowImportingTsExtensions: true,
  erasableSyntaxOnly: true,
  verbatimModuleSyntax: true,
  skipLibCheck: true,
};
