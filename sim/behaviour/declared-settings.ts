/** Lets a scenario's settings reach the top level of a module, where exported agents are defined. */

/** The property of `ampmeshModule` that gets the module's `settings` object as soon as that exists. */
export const settingsHook = 'declaredSettings';

/**
 * Adds the hook to a bundle from esbuild, which lists the entry's exports first and declares each at the start of a line.
 * A bundle without a plain declaration of `settings` stays as it is.
 */
export function addSettingsHook(code: string): string {
  const holder = /^module\.exports = __toCommonJS\(([\w$]+)\);$/m.exec(code)?.[1];
  const start = code.indexOf(`\n__export(${holder}, {\n`);
  if (start < 0) return code;

  const listed = code.slice(start, code.indexOf('\n});', start));
  const name = /^ {2}settings: \(\) => ([\w$]+)/m.exec(listed)?.[1];
  const declaration = `\nvar ${name} = `;
  return name === undefined
    ? code
    : code.replace(declaration, () => `${declaration}ampmeshModule.${settingsHook} = `);
}
