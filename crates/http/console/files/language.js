// The language of some texts, by its commonest small words.

const SMALL_WORDS = {
  english: "the and with for of is that",
  german: "und mit für der das ist aus",
  french: "et avec pour les est une du",
  spanish: "y los las el del para con",
  italian: "il per di che della gli con",
  portuguese: "com não uma em do os para",
  dutch: "het een van voor met zijn",
};

/** It is "none" unless one language has three such words, and twice as many as any other. @param {string[]} texts */
export function languageOf(texts) {
  const words = texts.join(" ").toLowerCase().split(/\s+/);
  const votes = Object.entries(SMALL_WORDS).map(([name, small]) => ({ name, found: words.filter((word) => small.split(" ").includes(word)).length }));
  const [best, next] = votes.sort((a, b) => b.found - a.found);
  return best.found >= Math.max(3, 2 * next.found) ? best.name : "none";
}
