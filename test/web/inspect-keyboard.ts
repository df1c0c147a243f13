/** Presses Tab through a whole view, as a person without a mouse does. */
import type { Page } from 'playwright-core';

/** Names the controls that Tab does not reach or that hide their focus, and what only a mouse can press. */
export async function inspectKeyboard(page: Page): Promise<readonly string[]> {
  const watch = await page.evaluateHandle(watchFocus);
  // The browser also stops at scrolling areas and at its own toolbar, and the first round starts in the middle.
  const pressesMax = 2 * (await watch.evaluate((own) => own.countLeft())) + 20;

  for (let count = 0; count < pressesMax; count += 1) {
    await page.keyboard.press('Tab');
    if ((await watch.evaluate((own) => own.seeFocus())) === 0) break;
  }
  return watch.evaluate((own) => own.finish());
}

/** Runs in the browser. */
function watchFocus() {
  const selector =
    'a[href], button, input, select, textarea, summary, [contenteditable=true], [tabindex="0"]';
  const before = document.activeElement as HTMLElement;
  const scope = document.querySelector('dialog:modal') ?? document.body;
  const describe = (element: Element) => element.outerHTML.slice(0, 160);
  const isShown = (element: Element) =>
    element.checkVisibility({ visibilityProperty: true }) && !element.closest('[inert], :disabled');
  // The arrow keys lead to the other buttons of a radio group.
  const keyOf = (element: Element) =>
    element.matches('[type=radio]') ? element.getAttribute('name') : element;

  const controls = [...scope.querySelectorAll(selector)].filter(isShown);
  const reached = new Set<unknown>();
  const listLeft = () => controls.filter((control) => isShown(control) && !reached.has(keyOf(control)));
  const faults = [...scope.querySelectorAll(':not(svg *)')]
    .filter((element) => isShown(element) && getComputedStyle(element).cursor === 'pointer')
    .filter((element) => !element.closest(`${selector}, label`))
    .map((element) => `only for a mouse: ${describe(element)}`);

  /** A box around a field may draw the outline for it. */
  function hasOutline(element: Element | null): boolean {
    if (element === null) return false;
    const { outlineStyle, outlineWidth } = getComputedStyle(element);
    const isDrawn = outlineStyle !== 'none' && outlineWidth !== '0px';
    return (
      (isDrawn && element.checkVisibility({ opacityProperty: true })) || hasOutline(element.parentElement)
    );
  }

  return {
    countLeft: () => listLeft().length,
    seeFocus(): number {
      const focused = document.activeElement!;
      const isNew = focused !== document.body && !reached.has(keyOf(focused));
      if (isNew && !hasOutline(focused)) faults.push(`no visible focus: ${describe(focused)}`);
      reached.add(keyOf(focused));
      return listLeft().length;
    },
    finish(): string[] {
      const unreached = listLeft().map((element) => `Tab does not reach ${describe(element)}`);
      (document.activeElement as HTMLElement).blur();
      before.focus({ preventScroll: true });
      return [...faults, ...unreached];
    },
  };
}
