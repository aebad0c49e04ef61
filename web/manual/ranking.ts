/**
 * Ranks the manual's search results with BM25, and understands some words that the manual doesn't use. mdBook's own search
 * either requires every word of a question, or lets its commonest word decide. This file runs in the browser.
 */

type Section = Record<"title" | "breadcrumbs" | "body", string>;
/** A number for each section, by its id. */
type Scores = Map<string, number>;

interface SearchIndex {
  pipeline: { run(words: string[]): string[] };
  documentStore: { docs: Record<string, Section> };
  search(this: SearchIndex, query: string): { ref: string; score: number; doc?: Section }[];
}

declare const elasticlunr: { Index: { prototype: SearchIndex } };
/** mdBook's address of each section, by its id. */
declare const search: { doc_urls: string[] };

/** Words of a question that say nothing about its topic. mdBook already leaves out the commonest ones. */
const FILLERS = `actually already anyone anything go goes going happen here know make many much need one please possible really
  something stuff thing want way`;
/** The words of a line stand in for each other. A word can be in several lines. */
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
  "job action execution",
  "coworker colleague teammate person people user",
  "department team",
  "step task",
  "error failure fail crash broken",
  "down unreachable offline outage",
  "stop cancel abort",
  "pass hand give",
  "missing lost truncated",
  "size grow big large small space",
  "allow permit grant share permission",
  "save store remember",
  "argument parameter input",
  "setting configuration config",
  "network connection",
  "ram memory",
  "rest http",
  "plugin integration pack",
];
const TITLE_WEIGHT = 2;
const BREADCRUMBS_WEIGHT = 2.5;
const USUAL_SECTION_WORDS = 100;
const SATURATION = 2.5;
/** The part of a word's score that its synonyms can earn too. */
const SYNONYM_WEIGHT = 0.8;
/** What two neighboring words of a question add where they are neighbors too. */
const PAIR_WEIGHT = 0.5;
/** What a word's best score on a page adds to each result from that page. */
const PAGE_WEIGHT = 0.3;
/** Each result lowers the later ones from its page by this factor. */
const REPEAT_WEIGHT = 0.8;
/** These pages touch nearly every topic, so their sections count less, unless the question names the page. */
const SURVEYS = [
  "index.html",
  "operations/upgrading.html",
  "operations/earlier-upgrades.html",
  "operations/mixed-releases.html",
  "reference/invariants.html",
  "reference/faults.html",
];
const SURVEY_WEIGHT = 0.6;

const pageOf = (id: string): string => search.doc_urls[Number(id)]?.split("#")[0] ?? "";
const pair = (one: string, other: string): string => (one < other ? `${one} ${other}` : `${other} ${one}`);

function add(scores: Scores, id: string, amount: number): Scores {
  return scores.set(id, (scores.get(id) ?? 0) + amount);
}

/** Indexes the sections again. mdBook's index has no word order, and doesn't find `smtp` in `smtp://host`. */
class Terms {
  /** The weighted occurrences of each stem, and of each pair of neighbors. */
  private readonly counts = new Map<string, Scores>();
  private readonly stems = new Map<string, string>();
  private readonly pipeline: SearchIndex["pipeline"];
  private readonly sections: number;

  constructor({ pipeline, documentStore }: SearchIndex) {
    const sections = Object.entries(documentStore.docs);
    this.pipeline = pipeline;
    this.sections = sections.length;
    for (const [id, { title, breadcrumbs, body }] of sections) {
      const words = this.split(body);
      this.count(id, this.split(title), TITLE_WEIGHT);
      this.count(id, this.split(breadcrumbs), BREADCRUMBS_WEIGHT);
      this.count(id, words, 2 / (1 + words.length / USUAL_SECTION_WORDS));
    }
  }

  /** Returns the stems of a text, without stop words and contractions. A name such as `core.http` is one word. */
  split(text: string): string[] {
    const plain = text.toLowerCase().replace(/\b\w+n['’]t\b|\b['’]\w{1,2}\b/g, "");
    return (plain.match(/[a-z\d]+(?:[._][a-z\d]+)*/g) ?? []).map(word => this.stem(word)).filter(Boolean);
  }

  /** Returns the word if the manual has it. Otherwise it may be incomplete, or a name whose parts the manual has. */
  complete(word: string): string[] {
    if (this.counts.has(word)) return [word];
    const longer = [...this.counts.keys()].filter(term => term.startsWith(word) && !term.includes(" "));
    return longer.length > 0 ? longer : this.partsOf(word);
  }

  /** Returns the score of each section for one term, in any of its forms. */
  score(forms: string[]): Scores {
    const counts: Scores = new Map();
    for (const form of new Set(forms))
      for (const [id, count] of this.counts.get(form) ?? []) add(counts, id, count);
    const rarity = Math.log(1 + this.sections / (counts.size + 1));
    return new Map([...counts].map(([id, count]) => [id, (rarity * count) / (count + SATURATION)]));
  }

  private stem(word: string): string {
    const stem = this.stems.get(word) ?? this.pipeline.run([word])[0] ?? "";
    this.stems.set(word, stem);
    return stem;
  }

  /** Returns the parts of a name: `limits.max_size` has `limits`, `max_size`, `max` and `size`. */
  private partsOf(word: string): string[] {
    return /[._]/.test(word)
      ? [...new Set([...word.split("."), ...word.split(/[._]/)])]
          .filter(part => part !== word)
          .map(part => this.stem(part))
          .filter(Boolean)
      : [];
  }

  private count(id: string, words: string[], weight: number): void {
    const pairs = words.slice(1).map((word, at) => pair(word, words[at] ?? ""));
    for (const term of [...words, ...words.flatMap(word => this.partsOf(word)), ...pairs])
      this.counts.set(term, add(this.counts.get(term) ?? new Map(), id, weight));
  }
}

/** Returns each word of a question that isn't a filler, with the forms that can stand in for it. */
function understand(terms: Terms, question: string): { word: string; forms: string[] }[] {
  const [all, fillers] = [[...new Set(terms.split(question))], terms.split(FILLERS)];
  const topical = all.filter(word => !fillers.includes(word));
  const groups = SYNONYMS.map(line => terms.split(line));
  return (topical.length > 0 ? topical : all).map(word => {
    const synonyms = groups.filter(group => group.includes(word)).flat();
    return { word, forms: synonyms.length > 0 ? synonyms : terms.complete(word) };
  });
}

/** Keeps one page from filling the first results. */
function spread<Result extends { ref: string; score: number }>(results: Result[]): Result[] {
  const byScore = (one: Result, other: Result): number => other.score - one.score;
  const earlier: Scores = new Map();
  for (const result of results.sort(byScore)) {
    result.score *= REPEAT_WEIGHT ** (earlier.get(pageOf(result.ref)) ?? 0);
    add(earlier, pageOf(result.ref), 1);
  }
  return results.sort(byScore);
}

let indexed: Terms | undefined;

elasticlunr.Index.prototype.search = function (query) {
  indexed ??= new Terms(this);
  const terms = indexed;
  const words = understand(terms, query);
  const [totals, pages]: [Scores, Scores] = [new Map(), new Map()];
  for (const [at, { word, forms }] of words.entries()) {
    const exact = terms.score([word]);
    const best: Scores = new Map();
    for (const [id, loose] of terms.score(forms)) {
      const score = SYNONYM_WEIGHT * loose + (1 - SYNONYM_WEIGHT) * (exact.get(id) ?? 0);
      add(totals, id, score);
      best.set(pageOf(id), Math.max(score, best.get(pageOf(id)) ?? 0));
    }
    for (const [page, score] of best) add(pages, page, PAGE_WEIGHT * score);
    const pairs = words[at - 1]?.forms.flatMap(one => forms.map(other => pair(one, other))) ?? [];
    for (const [id, score] of terms.score(pairs)) add(totals, id, PAIR_WEIGHT * score);
  }
  const asked = new Set(words.flatMap(({ forms }) => forms));
  return spread(
    [...totals].map(([ref, total]) => {
      const [doc, page] = [this.documentStore.docs[ref], pageOf(ref)];
      const named = (): boolean =>
        terms.split(doc?.breadcrumbs.split("»")[0] ?? "").some(word => asked.has(word));
      const weight = SURVEYS.includes(page) && !named() ? SURVEY_WEIGHT : 1;
      return { ref, doc, score: weight * (total + (pages.get(page) ?? 0)) };
    }),
  );
};
