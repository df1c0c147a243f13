/** The packets, inputs and effects of the state machine for spaces. */

import type { Did, NodeId, SpaceId } from '../brand.ts';
import type { CancelTimer, Ignored, MachineInput, Persist, SetTimer, TimerFired } from '../machine.ts';
import type { Members } from '../records.ts';
import type { Verified } from '../signing/signing.ts';
import type { SavedMembers, SpaceDigest, SpaceEntry } from './space-content.ts';

/** The replication messages between the nodes that hold a space. */
export type SpacePacket =
  | { readonly kind: 'digest'; readonly digests: readonly SpaceDigest[] }
  /** Lists the entries that the sender has, and requests the rest and the membership record. */
  | {
      readonly kind: 'pull';
      readonly space: SpaceId;
      readonly version: number;
      readonly have: readonly string[];
    }
  | { readonly kind: 'members'; readonly records: readonly Members[] }
  | { readonly kind: 'entries'; readonly texts: readonly string[] };

export type SpaceInput =
  /** A member record, its own signature checked, and its hash (hexadecimal SHA-256). */
  | (MachineInput & {
      readonly type: 'members-seen';
      readonly record: Verified<Members>;
      readonly hash: string;
    })
  /** An entry that `isMailed` to every holder, with retries, does not hasten the next comparison. */
  | (MachineInput & {
      readonly type: 'entry-seen';
      readonly entry: SpaceEntry;
      readonly isMailed?: boolean;
      readonly limitFactor?: number;
    })
  | (MachineInput & {
      readonly type: 'packet';
      readonly node: NodeId;
      readonly packet: SpacePacket;
      readonly isHolder: boolean;
    })
  | (MachineInput & { readonly type: 'erased'; readonly space: SpaceId })
  /** Like `erased`, and the membership record goes too. */
  | (MachineInput & { readonly type: 'expired'; readonly space: SpaceId })
  /** The response to `find-holders`: the `nodes` to compare with now, and `all` other nodes known to hold the space. */
  | (MachineInput & {
      readonly type: 'holders-found';
      readonly space: SpaceId;
      readonly nodes: readonly NodeId[];
      readonly all?: readonly NodeId[];
    })
  | (MachineInput & {
      readonly type: 'loaded';
      readonly members: readonly SavedMembers[];
      readonly entries: readonly SpaceEntry[];
    })
  | TimerFired;

export type SpaceEffect =
  | Persist
  | SetTimer
  | CancelTimer
  | Ignored
  | {
      readonly type: 'members-changed';
      readonly record: Members;
      readonly added: readonly Did[];
      readonly removed: readonly Did[];
    }
  | { readonly type: 'entry-added'; readonly entry: SpaceEntry }
  | { readonly type: 'find-holders'; readonly space: SpaceId; readonly members: readonly Did[] }
  | { readonly type: 'send-packet'; readonly node: NodeId; readonly packet: SpacePacket };
