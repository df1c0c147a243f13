/** What a command would change, so that the expectations can be tested first. */
import { findEnclosingRule } from '../../apps/documents/host/private-places.ts';
import { toRealPath } from '../../apps/masking/exit.ts';
import type { AccessState } from '../../server/access/expectations.ts';
import type { ListedResource } from '../../server/access/list-resources.ts';
import type { FolderSettings } from '../../server/service/parts/folder-part.ts';

type Change = (state: AccessState) => AccessState;
type Names = readonly string[] | undefined;

export function planAudience(agentFolder: string, audience: Names): Change {
  return ({ subjects, resources }) => ({
    subjects,
    resources: resources.map((resource) =>
      resource.files?.agentFolder === agentFolder ? { ...resource, audience } : resource,
    ),
  });
}

export function planFolder(
  path: string,
  given: Names,
  alsoExclude: Names = [],
  include?: FolderSettings['include'],
): Change {
  return ({ subjects, resources }) => {
    const folder = toRealPath(path);
    const known = resources.find(({ files }) => files?.folder === folder);
    const added: ListedResource = {
      kind: 'folder',
      name: known?.name ?? path,
      audience: given ?? (known ?? findEnclosingRule(folder))?.audience,
      files: {
        folder,
        include: include ?? known?.files?.include,
        exclude: [...(known?.files?.exclude ?? []), ...alsoExclude],
      },
    };
    return { subjects, resources: [...resources, added] };
  };
}

export function planGroup(group: string, members: readonly string[]): Change {
  return ({ subjects, resources }) => ({
    resources,
    subjects: subjects.map((subject) => {
      if (!members.some((member) => member.toLowerCase() === subject.name)) return subject;
      const identities = subject.identities.map((identity) => ({
        ...identity,
        groups: [...identity.groups, group.toLowerCase()],
      }));
      return { ...subject, identities };
    }),
  });
}
