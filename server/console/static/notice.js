// The notice above every page while the node has no quorum, or the login is a read-only view, and the
// notice about data that cannot be renewed.
import { cluster, me, Refused, Unanswered } from "./api.js";
import { el, fill, span, write } from "./dom.js";
import { doubts } from "./refresh.js";
import { when } from "./times.js";

/** @typedef {import("./api.js").Message} Message */

const notice = /** @type {HTMLElement} */ (document.querySelector("#notice"));

/**
 * showNotice sets the paragraphs of the notice. Without texts, the notice is hidden.
 * @param {(string | false)[]} texts
 */
export function showNotice(...texts) {
  [...notice.children].forEach((p, i) => write(p, texts[i] || ""));
  notice.hidden = !texts.some(Boolean);
}

/**
 * noticeOf returns the paragraphs for a status of the cluster.
 * @param {Message} status
 */
export function noticeOf(status) {
  const { node_name: self, address_loss_time: time, address_loss: loss } = status;
  const restarted = status.nodes.some(
    (/** @type {Message} */ n) => n.self && n.trouble_kind === "TROUBLE_KIND_AWAITS_QUORUM");
  const data = restarted
    ? "It has restarted, so these pages show old data or none, and wrong times for leases. Its disk still " +
      "has all its data."
    : "These pages show only what this node knows, which may be outdated.";
  const ending = status.has_quorum ? " The quorum is back: to make changes, log out and log in again." : "";
  return [
    status.failure_tolerance < 0 && `${self} has no quorum. ${data}`,
    loss && `First loss of an address: ${time ? `from about ${when(time)}; ` : ""}${loss}.`,
    me.auth_method === "view" && `This view is read-only, and expires at ${when(me.expire_time)}.${ending}`,
  ];
}

/** showDoubts says why a part of the page is grey or missing, and how old its data is. */
export function showDoubts() {
  const bar = /** @type {HTMLElement} */ (document.querySelector("#doubts"));
  const [reason, age] = bar.children[0].children;
  const all = doubts();
  bar.hidden = !all.length;
  if (!all.length) return write(reason, "");
  const error = all.find((d) => d.error instanceof Refused)?.error ?? all[0].error;
  const since = all.find((d) => d.since)?.since;
  const old =
    since && `The grey data is from ${when(since, true)}, ${span((Date.now() - since) / 1000)} ago.`;
  const missing = !all[0].since && "Some data could not be loaded.";
  const problem = error instanceof Unanswered ? error.problem : error.message;
  write(reason, problem.replace(/^./, (c) => c.toUpperCase()).replace(/\.?$/, "."));
  write(age, [old, missing, "The page keeps trying."].filter(Boolean).join(" "));
  /** @type {Message[]} */
  const nodes = cluster.status?.nodes ?? [];
  const links = nodes
    .filter((n) => !n.self && n.admin_address)
    .map((n) => [" ", el("a", { href: `https://${n.admin_address}/${location.hash}` }, n.name)]);
  const line = el("p", {}, links.length > 0 && ["This page on another node:", links]);
  if (!line.isEqualNode(bar.children[1])) fill(bar.children[1], [...line.childNodes]);
}
