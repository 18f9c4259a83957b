// The values of option 82, such as circuit IDs, as people read and type them.

/**
 * relayValue returns a circuit ID or remote ID as it can be typed into a reservation: text that resembles hex
 * digits gets the prefix text:.
 * @param {string} [shown]
 */
export function relayValue(shown) {
  const bare = /\/|[^0-9a-f:. -].*[^0-9a-f:. -]/i.test(shown ?? "") && !/^(text:|0x| )| $/.test(shown ?? "");
  return !shown || bare || shown.startsWith("hex:") ? shown : "text:" + shown;
}

/**
 * readable returns an option 82 value of a reservation, which the API has in hex digits, as text if possible.
 * @param {string} digits
 */
export function readable(digits) {
  const text = digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
  return /^[ -~]+$/.test(text) && !text.startsWith("hex:") ? String(relayValue(text)) : digits;
}

/**
 * readableKey returns the key of a device for people. The key of a switch port has its value in hex digits.
 * @param {string} key
 */
export const readableKey = (key) =>
  key.replace(/(?<=^(?:circuit|remote|relay)-id:)(?:[0-9a-f]{2})+$/, readable);
