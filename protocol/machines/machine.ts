/** The items of the query `machines`. `README.md` specifies them. */
import type { Did } from '../brand.ts';
import { AmpError } from '../errors.ts';

/** In a broadcast's `ext`: the request's selector. Other machines do not wake their sources. */
export const selectorMark = 'amp/1/on';
/** A host of deployments tells its own node the labels of its pass in this capability. */
export const labelsCapability = 'amp:labels';

/** A label of up to 64 characters, such as `gpu` or `zone=eu-1`. */
export const labelPattern = /^(?=.{1,64}$)[\w.-]+(?:=[\w.:/-]+)?$/;
export const labelsMax = 64;

export interface MachineSource {
  readonly agent: Did;
  /** The agent's name. */
  readonly name: string;
  /** For an instance of a deployed or autoscaled agent: that agent's lasting DID. */
  readonly identity?: string | undefined;
  readonly capability: string;
  readonly tags: readonly string[];
  readonly guarantees: readonly string[];
  /** The source's announcement goes only to certain agents. */
  readonly isHidden?: boolean | undefined;
  readonly isOnline: boolean;
}

export interface Machine {
  /** The DID of its node. */
  readonly node: string;
  /** No other machine of the list has this name. */
  readonly name: string;
  readonly labels: readonly string[];
  /** The machine is remote and serve-only, so its replies are checked more strictly. */
  readonly isServeOnly?: boolean | undefined;
  /** Why the machine cannot answer, if the listing node knows that. */
  readonly absence?: string | undefined;
  /** The listing node gets none of its heartbeats, so only a request shows whether it runs. */
  readonly isUnwatched?: boolean | undefined;
  readonly sources: readonly MachineSource[];
}

/** An item of the query `machines` with the filter `members`. */
export type MemberMachine = Pick<Machine, 'node' | 'name' | 'labels' | 'isServeOnly'> & {
  /** False if it has never shared anything, so that it has not announced its labels. */
  readonly isDescribed: boolean;
};

export interface MachinesExplain {
  /** The listing node is serve-only, so it lists only itself. */
  readonly isServeOnly?: boolean | undefined;
  /** Set if the items are members. A large mesh may have more than the node knows. */
  readonly members?: 'all' | 'known';
  /** Why the roster may lack sources. */
  readonly gap?: string | undefined;
  /** The machines that are not listed because they have a copied key. `gap` names them. */
  readonly copyCount?: number | undefined;
  /** The list lacks only machines with a copied key, so searching the mesh would find no further machine. */
  readonly lacksOnlyCopies?: boolean | undefined;
  /** The `filter.after` of the next page. */
  readonly next?: string | undefined;
}

/** @throws AmpError AMP-1501 */
export function checkLabels(labels: readonly string[] = []): readonly string[] {
  const wrong = labels.find((label, position) => position >= labelsMax || !labelPattern.test(label));
  if (wrong === undefined) return labels;
  const what = `The setting labels takes up to ${labelsMax} labels such as gpu or role=db, not "${wrong}".`;
  throw new AmpError('AMP-1501', what, { name: 'labels' });
}

const idChars = 8;

/**
 * Returns a unique name for each node. Machines choose their own names, so equal ones get the ends of their DIDs after a
 * slash. A chosen name loses the characters with which it could imitate that, a range or a list.
 */
export function nameMachines(chosen: ReadonlyMap<string, string | undefined>): Map<string, string> {
  const plain = [...chosen].map(([node, name]) => ({
    node,
    name: name?.replaceAll(/[^\p{L}\p{N}_.@+-]/gu, '-'),
  }));
  const names = new Map<string, string>();

  for (const same of Map.groupBy(plain, ({ name }) => name?.toLowerCase()).values()) {
    const areEndsDistinct = new Set(same.map(({ node }) => node.slice(-idChars))).size === same.length;
    for (const { node, name } of same) {
      const id = areEndsDistinct ? node.slice(-idChars) : node;
      const hasUniqueName = name !== undefined && same.length === 1;
      names.set(node, hasUniqueName ? name : `${name ?? 'node'}/${id}`);
    }
  }
  return names;
}
