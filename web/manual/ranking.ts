/**
 * Ranks the manual's search results with BM25, and understands some words that the manual doesn't use. mdBook's own search
 * either requires every word of a question, or lets its commonest word decide. This file runs in the browser.
 */

interface FieldIndex {
  /** `tf` is the square root of the number of occurrences. */
  getDocs(token: string): Record<string, { tf: number }>;
  expandToken(prefix: string): string[];
}

interface SearchIndex {
  index: Record<"title" | "breadcrumbs" | "body", FieldIndex>;
  pipeline: { run(words: string[]): string[] };
  documentStore: {
    length: number;
    getDoc(id: string): unknown;
    getFieldLength(id: string, field: string): number;
  };
  search(this: SearchIndex, query: string): { ref: string; score: number; doc: unknown }[];
}

declare const elasticlunr: { Index: { prototype: SearchIndex }; tokenizer(text: string): string[] };

const SYNONYMS = [
  "email mail",
  "rerun re",
  "bastion jump",
  "server host machine",
  "password secret credential",
  "https tls certificate",
  "undo rollback revert",
  "update upgrade",
  "cron crontab",
  "night nightly daily schedule",
  "pause mute",
  "delete purge remove",
  "loop for_each items",
  "forgot reset lost",
  "ask approval confirm",
  "twice concurrency overlap",
  "sso oidc saml",
];
const WEIGHTS = [
  ["title", 2],
  ["breadcrumbs", 1.5],
  ["body", 1],
] as const;
const USUAL_SECTION_WORDS = 100;
const SATURATION = 1.2;

/** Returns the score of each section for one word, in any of its forms. */
function scoresOf({ index, documentStore }: SearchIndex, forms: string[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const [field, weight] of WEIGHTS) {
    for (const [id, { tf }] of forms.flatMap(form => Object.entries(index[field].getDocs(form)))) {
      const length =
        field === "body" ? 0.5 + documentStore.getFieldLength(id, field) / USUAL_SECTION_WORDS / 2 : 1;
      counts.set(id, (counts.get(id) ?? 0) + (weight * tf * tf) / length);
    }
  }
  const rarity = Math.log(1 + documentStore.length / (counts.size + 1));
  return [...counts].map(([id, count]) => [id, (rarity * count) / (count + SATURATION)]);
}

elasticlunr.Index.prototype.search = function (query) {
  const stems = (text: string): string[] => this.pipeline.run(elasticlunr.tokenizer(text)).filter(Boolean);
  const [groups, totals] = [SYNONYMS.map(stems), new Map<string, number>()];
  for (const word of new Set(stems(query))) {
    const known = scoresOf(this, groups.find(group => group.includes(word)) ?? [word]);
    // An unknown word may not be complete yet.
    for (const [id, score] of known.length > 0 ? known : scoresOf(this, this.index.body.expandToken(word)))
      totals.set(id, (totals.get(id) ?? 0) + score);
  }
  const results = [...totals].map(([ref, score]) => ({ ref, score, doc: this.documentStore.getDoc(ref) }));
  return results.sort((one, other) => other.score - one.score);
};
