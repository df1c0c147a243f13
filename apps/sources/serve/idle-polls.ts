/** Answers a follower without reading anything, while the share's logs are as they were at its last poll. */
import type { OperationReply, OperationRequest } from '../../../protocol/sources/index.ts';

type Request = OperationRequest<'follow'>;
type Reply = OperationReply<'follow'>;

/** A cursor has up to 1 MiB. Further followers get a full poll. */
const followersMax = 16;

const describeFilter = ({ path, text, pattern }: Request) => JSON.stringify([path, text, pattern]);

export function rememberIdlePolls() {
  let known: { readonly version: string; readonly filter: string; readonly reply: Reply }[] = [];

  return {
    find(request: Request, version: string): Reply | undefined {
      known = known.filter((poll) => poll.version === version);
      return known.find(
        ({ reply, filter }) => reply.cursor === request.cursor && filter === describeFilter(request),
      )?.reply;
    },
    /** `version` was read before the poll. Its reply must have only such gaps as the next one would repeat. */
    add(request: Request, version: string, reply: Reply): void {
      if (reply.hasMore || reply.error !== undefined) return;
      known = [
        { version, filter: describeFilter(request), reply: { ...reply, records: [] } },
        ...known,
      ].slice(0, followersMax);
    },
  };
}
