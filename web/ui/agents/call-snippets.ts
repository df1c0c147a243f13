/** Writes a call from the form as a command, in TypeScript and in Python. */

export interface WrittenCall {
  readonly skill: string;
  readonly input: unknown;
  /** The skill has no input schema, so a command takes its input as it is. */
  readonly isText: boolean;
  readonly isStream: boolean;
  readonly environment: string;
  readonly to?: string | undefined;
  readonly key?: string | undefined;
  readonly user?: string | undefined;
  readonly timeoutMs?: number | undefined;
}

export const snippetWriters = { Command: writeCommand, TypeScript: writeTypeScript, Python: writePython };

/** Quotes a word for a POSIX shell. */
const quote = (word: string) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
const listGiven = (options: object) =>
  Object.entries(options).filter(([, value]) => value !== undefined && value !== '');

function writeCommand({ skill, input, isText, environment, to, key, user, timeoutMs }: WrittenCall): string {
  const text = isText ? String(input) : JSON.stringify(input);
  const options = listGiven({
    agent: to,
    key,
    user,
    environment,
    timeout: timeoutMs && `${timeoutMs / 1_000}s`,
  });
  const flags = options.map(([name, value]) => `--${name}=${quote(value)}`);
  return ['ampmesh call', skill, ...flags, ...(text.startsWith('-') ? ['--'] : []), quote(text)].join(' ');
}

function writeTypeScript({ skill, input, isStream, to, key, user, timeoutMs }: WrittenCall): string {
  const name = skill.replaceAll(/-+(.?)/g, (_, letter: string) => letter.toUpperCase());
  const options = listGiven({ to, key, user, timeoutMs }).map(
    ([option, value]) => `${option}: ${JSON.stringify(value)}`,
  );
  const all = [
    name,
    JSON.stringify(input, undefined, 2),
    ...(options.length > 0 ? [`{ ${options.join(', ')} }`] : []),
  ];
  const call = isStream
    ? `for await (const item of self.stream(${all.join(', ')})) self.log(item);`
    : `const output = await self.call(${all.join(', ')});`;
  return `// ${name} is the skill's definition, from defineSkill.\n${call}`;
}

function writePython({ skill, input, isStream, to, key, user, timeoutMs }: WrittenCall): string {
  const name = skill.replaceAll('-', '_');
  const options = listGiven({ to, key, user, timeout: timeoutMs && timeoutMs / 1_000 });
  const all = [
    name,
    toPython(input),
    ...options.map(([option, value]) => `${option}=${toPython(value)}`),
  ].join(', ');
  const call = isStream
    ? `async for item in agent.stream(${all}):\n    print(item)`
    : `output = await agent.call(${all})`;
  return `# ${name} is the skill's definition, a Skill.\n${call}`;
}

function toPython(value: unknown): string {
  if (value === null) return 'None';
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  if (Array.isArray(value)) return `[${value.map(toPython).join(', ')}]`;
  if (typeof value !== 'object') return JSON.stringify(value);

  const entries = Object.entries(value).map(([name, field]) => `${JSON.stringify(name)}: ${toPython(field)}`);
  return `{${entries.join(', ')}}`;
}
