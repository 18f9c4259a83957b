// Comparisons of addresses and prefixes of both IP versions.

/**
 * bitsOf returns the network part of an address or a prefix as binary digits, after a mark for its IP
 * version. A text that is neither gives no digits.
 * @param {string} place
 */
function bitsOf(place) {
  const [address, length = "128"] = place.split("/");
  const binary = (/** @type {number[]} */ parts, /** @type {number} */ width) =>
    parts
      .map((n) => n.toString(2).padStart(width, "0"))
      .join("")
      .slice(0, Number(length));
  if (/^[\d.]+$/.test(address)) return "IPv4 " + binary(address.split(".").map(Number), 8);
  const [head, tail = []] = address.split("::").map((half) =>
    half
      .split(":")
      .filter(Boolean)
      .map((group) => parseInt(group, 16)));
  const zeros = 8 - head.length - tail.length;
  return address.includes(":") && zeros >= 0
    ? "IPv6 " + binary([...head, ...Array(zeros).fill(0), ...tail], 16)
    : "";
}

/**
 * isPrefix reports whether a text has the form of a prefix. Only the node checks whether the prefix is valid.
 * @param {string} text
 */
export const isPrefix = (text) => /^[\da-f]*[.:][\da-f.:]*\/\d+$/i.test(text.trim());

/** @type {(outer: string, inner: string) => boolean} */
export const contains = (outer, inner) => bitsOf(inner).startsWith(bitsOf(outer));
