/** Released names of scenarios, keys, parameters and metrics. They remain valid as aliases of the current names. */
import type { Located, LocatedMap } from './located.ts';

const currentNames = new Map([
  ['kademlia-liars', 'kademlia-malicious'],
  ['handedShare', 'deliveredShare'],
  ['liarShare', 'maliciousShare'],
  ['liars', 'malicious'],
  ['liarsNamed', 'maliciousNamed'],
  ['patienceDelays', 'timeoutDelays'],
  ['patienceMs', 'timeoutMs'],
  ['letters', 'messages'],
  ['lettersPerConflict', 'messagesPerConflict'],
  ['lettersPerItem', 'messagesPerItem'],
  ['lettersPerPart', 'messagesPerPart'],
  ['lettersPerQuestion', 'messagesPerQuestion'],
  ['lettersPerTask', 'messagesPerTask'],
  ['lettersToNobodyPerSecond', 'undeliverablePerSecond'],
]);
const releasedNames = new Map([...currentNames].map(([released, current]) => [current, released]));

/** Returns the current name if `name` is an alias of a known name, and otherwise `name`. */
export function resolveName(name: string, isKnown: (name: string) => boolean): string {
  const current = currentNames.get(name);
  return current !== undefined && !isKnown(name) && isKnown(current) ? current : name;
}

/** Renames the keys that are aliases of keys of `known`. */
export function resolveKeys<Value>(
  given: Readonly<Record<string, Value>>,
  known: object,
): Record<string, Value> {
  const isKnown = (name: string) => Object.hasOwn(known, name);
  return Object.fromEntries(
    Object.entries(given).map(([name, value]) => [resolveName(name, isKnown), value]),
  );
}

/** Like {@link resolveKeys}, for a YAML map. With `isDeep`, it also renames nested keys and `$name` references. */
export function resolveTree<Node extends Located>(
  node: Node,
  known: LocatedMap['entries'] | ReadonlySet<string>,
  isDeep = false,
): Node {
  const resolve = (name: string) => resolveName(name, (candidate) => known.has(candidate));
  const inner = (child: Located) => (isDeep ? resolveTree(child, known, true) : child);
  if (node.kind === 'list') return { ...node, items: node.items.map(inner) };
  if (node.kind === 'map') {
    return {
      ...node,
      entries: new Map(
        [...node.entries].map(([key, entry]) => [resolve(key), { ...entry, node: inner(entry.node) }]),
      ),
    };
  }
  return typeof node.value === 'string' && node.value.startsWith('$')
    ? { ...node, value: `$${resolve(node.value.slice(1))}` }
    : node;
}

/** Reads a value under its name or its alias, so that results of all releases can be compared. */
export function readAliased<Value>(values: Readonly<Record<string, Value>>, name: string): Value | undefined {
  return values[name] ?? values[currentNames.get(name) ?? releasedNames.get(name) ?? name];
}

/** Adds each value under its alias too, because a user's scenario may name it so. */
export function addReleasedNames<Value>(values: Readonly<Record<string, Value>>): Record<string, Value> {
  const aliases = Object.entries(values).flatMap(([name, value]) =>
    releasedNames.has(name) ? [[releasedNames.get(name), value]] : [],
  );
  return { ...values, ...Object.fromEntries(aliases) };
}
