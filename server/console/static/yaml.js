// Splits lines of YAML into parts for highlighting. It knows the YAML that configurations use, and validates
// nothing: the node does that.

/** @typedef {[kind: "" | "key" | "text" | "literal" | "comment" | "mark", text: string]} Part */

const longest = 2000; // characters of a line that are highlighted

const quoted = /"(?:[^"\\]|\\.)*"?|'(?:[^']|'')*'?/y;
const plain = /(?:[^:\s]|:(?!\s|$)|\s+(?=[^\s#]))+/y;
const plainInFlow = /(?:[^:\s,[\]{}]|:(?![\s,[\]{}]|$)|\s+(?=[^\s#,[\]{}]))+/y;
const mark = /[-?:](?=\s|$)|[[\]{}]|[&*!][^\s,[\]{}]+/y;
const markInFlow = /[,:]/y;
const blockStart = /[|>][-+\d]*(?=\s+#|\s*$)/y;
// also addresses, ranges and durations
const literal = /^(?:true|false|on|off|null|infinite|\d[\w.%/-]*|[\da-f]*:[\da-f:./-]+)$/i;

/**
 * scanner returns a function that splits one line after the other. The parts of a line always add up to the
 * line.
 * @returns {(line: string) => Part[]}
 */
export function scanner() {
  let depth = 0; // of open brackets
  let block = -1; // the column of the key whose value is a block of text, or -1
  return (line) => {
    const indent = line.search(/\S/);
    if (indent < 0 || (block >= 0 && indent > block)) return [["text", line]];
    block = -1;
    const head = line.slice(0, longest);
    /** @type {Part[]} */
    const parts = [];
    let [at, column] = [0, indent];
    /** @type {(kind: Part[0], pattern: RegExp) => boolean} */
    const take = (kind, pattern) => {
      pattern.lastIndex = at;
      const text = pattern.exec(head)?.[0] ?? "";
      if (text) parts.push([kind, text]);
      at += text.length;
      return text !== "";
    };
    while (at < head.length) {
      const start = at;
      if (take("", /\s+/y) || take("comment", /#.*/sy)) continue;
      if (take("mark", blockStart)) block = column;
      else if (take("mark", mark) || (depth > 0 && take("mark", markInFlow)))
        depth = Math.max(0, depth + Number("[{".includes(head[start])) - Number("]}".includes(head[start])));
      else if (take("text", quoted) || take("", depth ? plainInFlow : plain) || take("", /./sy)) {
        const part = parts[parts.length - 1];
        if (head[at] === ":") [part[0], column] = ["key", start];
        else if (literal.test(part[1])) part[0] = "literal";
      }
    }
    return at < line.length ? [...parts, ["", line.slice(at)]] : parts;
  };
}
