/** Most executions that the server takes in one request. */
const MAX_BATCH_SIZE = 100;

/** Returns a function whose calls within `delay` milliseconds share one call of `read`. */
export function batched<Item, Answer>(
  read: (items: Item[]) => Promise<Answer>,
  delay: number,
): (item: Item) => Promise<Answer> {
  let open: { items: Item[]; answer: Promise<Answer> } | undefined;
  return item => {
    if (!open || open.items.length === MAX_BATCH_SIZE) {
      const items: Item[] = [];
      const answer = new Promise(resolve => setTimeout(resolve, delay)).then(() => {
        if (open?.items === items) open = undefined;
        return read(items);
      });
      open = { items, answer };
    }
    open.items.push(item);
    return open.answer;
  };
}
