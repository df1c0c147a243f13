/** State that belongs to an entry of the browser's history, so that Back and a reload bring it again. */
import { useEffect, useState } from 'preact/hooks';

export function useVisitState<Value extends string | boolean>(name: string, initial: Value) {
  const [value, setValue] = useState<Value>(history.state?.[name] ?? initial);

  // A tab within the page makes a new entry, which needs the value too.
  useEffect(() => {
    if ((history.state?.[name] ?? initial) !== value) {
      history.replaceState({ ...history.state, [name]: value }, '');
    }
  }, [value, location.hash]);

  return [value, setValue] as const;
}
