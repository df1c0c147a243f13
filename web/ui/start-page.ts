/** An address that names no page leads to the one that the node chooses. */
import { useEffect, useState } from 'preact/hooks';
import type { StartPage } from '../../server/web-api/browser/api-types.ts';
import { usePolled } from './parts/node-calls.ts';
import { loading } from './parts/tags.ts';

const readPath = () => location.hash.split('?')[0];

export function StartView() {
  const [openedPath] = useState(readPath);
  const { value, error } = usePolled<StartPage>('page/start', 60_000);
  // The chat reports a failure of the node better than an empty page does.
  const page = error === undefined ? value?.page : 'chat';
  useEffect(() => {
    // If the user has just clicked a link, this view is still shown for a moment. Do not redirect then.
    if (page && readPath() === openedPath) location.replace(`#/${page}`);
  }, [page]);
  return loading(undefined);
}
