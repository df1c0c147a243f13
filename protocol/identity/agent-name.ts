/**
 * Whether `wanted` names the agent called `name`. The number of `writer-0` may be left out. The shared folder
 * `dana/Documents` is also found as `Documents`, and as `Documents-0`, which is its name under `ampmesh share`.
 */
export function isAgentNamed(name: string, wanted: string): boolean {
  const folder = /^[^/]+\/([^/]+)$/.exec(name)?.[1];
  const others = folder === undefined ? [name.replace(/-\d+$/, '')] : [folder, `${folder}-0`];
  return [name, ...others].includes(wanted);
}

/** The commands of ampmesh ask and search under these names, each time with a new key. */
export function isRequesterName(name: string | undefined): boolean {
  return name === 'asker' || name === 'person';
}
