/** Remembers that a node of an older release couldn't answer: during a rolling upgrade, a page's requests reach both. */

let hasAnswered = false;
const listeners = new Set<() => void>();

/** Makes the frame show its notice. It stays until the page is reloaded, because pages keep what they have read. */
export function reportOlderNode(): void {
  hasAnswered = true;
  for (const listener of listeners) listener();
}

export const hasMetOlderNode = (): boolean => hasAnswered;

/** Returns the function that ends the subscription. */
export function onOlderNode(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}
