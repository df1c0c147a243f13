/** The notices of Overview that the user has dismissed in this browser. */
import { useState } from 'preact/hooks';

const storageKey = 'ampmesh-dismissed';
/** A notice leaves by itself after a day. */
const keptMax = 200;

const readDismissed = (): readonly string[] => JSON.parse(localStorage.getItem(storageKey) ?? '[]');

export function useDismissed() {
  const [, setChanged] = useState<string>();

  function dismiss(event: string): void {
    localStorage.setItem(storageKey, JSON.stringify([...readDismissed(), event].slice(-keptMax)));
    setChanged(event);
    document.querySelector('main')?.focus({ preventScroll: true });
  }
  return { dismissed: new Set<string | undefined>(readDismissed()), dismiss };
}
