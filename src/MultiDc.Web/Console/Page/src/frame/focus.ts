/** When the focused element disappears, as a folder does when it opens, the focus moves to its card instead of the top of the page. */
export function keepFocus() {
  let focused: { element: Element; around: (HTMLElement | null)[] } | undefined;
  document.addEventListener('focusin', ({ target }) => {
    if (target instanceof Element) focused = { element: target, around: [target.closest<HTMLElement>('.card'), target.closest('main')] };
  });
  document.addEventListener('focusout', () => setTimeout(() => {
    if (focused?.element.isConnected && focused.element !== document.activeElement) focused = undefined;
  }));
  new MutationObserver(() => {
    if (!focused || focused.element.isConnected || document.activeElement !== document.body) return;
    const heir = focused.around.find(one => one?.isConnected);
    focused = undefined;
    if (!heir) return;
    heir.tabIndex = -1;
    heir.addEventListener('blur', () => heir.removeAttribute('tabindex'), { once: true });
    heir.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}
