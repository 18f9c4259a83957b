// The notice above every page while the node has no quorum, or the login is a read-only view.
import { me } from "./api.js";
import { when, write } from "./dom.js";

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
 * @param {Record<string, any> & { nodes: { self: boolean, trouble_kind: string }[] }} status
 */
export function noticeOf(status) {
  const { node_name: self, address_loss_time: time, address_loss: loss } = status;
  const restarted = status.nodes.some((n) => n.self && n.trouble_kind === "TROUBLE_KIND_AWAITS_QUORUM");
  const data = restarted ? "It has restarted, so these pages show old data or none, and wrong times for leases. Its disk still has all its data."
    : "These pages show only what this node knows, which may be outdated.";
  const ending = status.has_quorum ? " The quorum is back: to make changes, log out and log in again." : "";
  return [
    status.failure_tolerance < 0 && `${self} has no quorum. ${data}`,
    loss && `First loss of an address: ${time ? `from about ${when(time)}; ` : ""}${loss}.`,
    me.auth_method === "view" && `This view is read-only, and expires at ${when(me.expire_time)}.${ending}`,
  ];
}
