// The three-way merge of two edits of a text.

/**
 * @typedef {{from: number, to: number, pieces: string[]}} Hunk A hunk replaces the pieces of the base from
 *   from up to to.
 */

/**
 * The ways to cut a text into pieces: into lines, and where two edits have a line in common, into the values
 * of YAML's flow style and the comment.
 */
const cuts = [/(?<=\n)/, /(?=[,[\]{}\n])|(?<=[,[\]{}\n])|(?<! )(?= +#)/];

const comment = / +#.*$/;

/**
 * merge returns the text that has both the changes from base to mine and those from base to theirs. Where
 * both change the same value, mine wins.
 * @param {string} base
 * @param {string} mine
 * @param {string} theirs
 * @returns {string}
 */
export function merge(base, mine, theirs, depth = 0) {
  if (mine === theirs) return mine;
  if (depth === cuts.length) {
    const [old, own, other] = [base, mine, theirs].map((text) => text.match(comment)?.[0] ?? "");
    return own === old && mine ? mine.replace(comment, "") + other : mine;
  }
  const [old, ...edited] = [base, mine, theirs].map((text) => text.split(cuts[depth]).filter(Boolean));
  const [own, other] = edited.map((pieces) => hunks(old, pieces, 0));
  let merged = "";
  let at = 0;
  for (const group of overlapping([...other, ...own])) {
    const from = group[0].from;
    const to = group.reduce((end, h) => Math.max(end, h.to), from);
    const [none, a, b] = [[], own, other].map((side) =>
      applied(old, from, to,
        group.filter((h) => side.includes(h))));
    merged += old.slice(at, from).join("");
    merged += group.length === 1 ? group[0].pieces.join("") : merge(none, a, b, depth + 1);
    at = to;
  }
  return merged + old.slice(at).join("");
}

/**
 * hunks returns the differences between two lists of pieces, which begin at offset in the base. It divides
 * both at a piece that each has only once.
 * @param {string[]} old
 * @param {string[]} now
 * @param {number} offset
 * @returns {Hunk[]}
 */
function hunks(old, now, offset) {
  const common = Math.min(old.length, now.length);
  let head = 0;
  while (head < common && old[head] === now[head]) head++;
  let tail = 0;
  while (tail < common - head && old.at(-1 - tail) === now.at(-1 - tail)) tail++;
  const [a, b] = [old, now].map((pieces) => pieces.slice(head, pieces.length - tail));
  const from = offset + head;
  if (!a.length && !b.length) return [];
  const [inOld, inNew] = [a, b].map((pieces) => Map.groupBy(pieces.keys(), (i) => pieces[i]));
  const anchors = a.filter((piece) => inOld.get(piece)?.length === 1 && inNew.get(piece)?.length === 1);
  if (!anchors.length) return [{ from, to: from + a.length, pieces: b }];
  const [i, j] = [a, b].map((pieces) => pieces.indexOf(anchors[anchors.length >> 1]));
  return [
    ...hunks(a.slice(0, i), b.slice(0, j), from),
    ...hunks(a.slice(i + 1), b.slice(j + 1), from + i + 1),
  ];
}

/**
 * overlapping sorts hunks, and groups those that replace the same pieces. Two insertions at one place stay
 * apart, unless they are equal. The one that is indented more deeply comes first, because it continues the
 * element above.
 * @param {Hunk[]} list
 */
function overlapping(list) {
  /** @type {Hunk[][]} */
  const groups = [];
  let end = 0;
  for (const h of list.toSorted((a, b) => a.from - b.from || a.to - b.to || indentOf(b) - indentOf(a))) {
    const last = groups.at(-1);
    if (last && (h.from < end || JSON.stringify(last.at(-1)) === JSON.stringify(h))) last.push(h);
    else groups.push([h]);
    end = Math.max(end, h.to);
  }
  return groups;
}

/** @type {(h: Hunk) => number} */
const indentOf = (h) => h.pieces[0]?.search(/[^ ]|$/) ?? 0;

/**
 * applied returns the text of the base from from up to to, with the given hunks.
 * @type {(old: string[], from: number, to: number, list: Hunk[]) => string}
 */
function applied(old, from, to, list) {
  const parts = list.map((h, i) => old.slice(list[i - 1]?.to ?? from, h.from).join("") + h.pieces.join(""));
  return parts.join("") + old.slice(list.at(-1)?.to ?? from, to).join("");
}
