// The state of the cluster in the top bar. It also notices the end of an outage, and of the login.
// No other request ends the login, because the status 401 may also mean a wrong password.
import { criticalOf } from "./alarms.js";
import { cluster, get, hasReason, hasStatus, me, Refused, Unanswered } from "./api.js";
import { followMembers } from "./blocked.js";
import { el, fill, many, quorumClass, write } from "./dom.js";
import { noticeOf, showNotice } from "./notice.js";
import { doubtAll, keep, renewAll } from "./refresh.js";

/** @typedef {import("./api.js").Message} Message */

const part = (/** @type {string} */ name) => /** @type {HTMLElement} */ (document.querySelector(name));

/**
 * showCritical shows the number of critical alarms, because the cluster can be healthy while devices get no
 * address.
 * @param {import("./alarms.js").Alarm[]} alarms
 */
export function showCritical(alarms) {
  const n = criticalOf(alarms);
  const link = part("#critical");
  part("header").classList.toggle("alarmed", n > 0);
  link.hidden = !n;
  link.title = many(n, "critical alarm");
  link.ariaLabel = link.title;
  fill(link, `◆ ${n}`, el("span", {}, " critical"));
}

/**
 * keepTopBar keeps the top bar current until left is aborted.
 * @param {AbortSignal} left
 * @param {{expired: () => void, loginChanged: (user: Message) => void, rightsChanged: () => void}} on
 */
export function keepTopBar(left, { expired, loginChanged, rightsChanged }) {
  const margin = part("#margin");
  let condition = "quorum"; // The first requests of a page assume a quorum.
  const enter = (/** @type {string} */ now) => {
    const changed = condition !== now;
    condition = now;
    if (changed) queueMicrotask(renewAll);
  };
  const show = (/** @type {Message} */ status) => {
    cluster.status = status;
    followMembers();
    margin.className = quorumClass(status);
    write(margin, status.quorum_brief ?? status.quorum_margin); // Release 1.2.0 has only the whole text.
    document.body.classList.toggle("no-quorum", !status.has_quorum);
    showNotice(...noticeOf(status));
    enter(status.has_quorum ? "quorum" : "no quorum");
  };
  const failed = (/** @type {Error} */ error) => {
    if (hasStatus(error, 401)) {
      expired();
      return true;
    }
    margin.className = "bad";
    write(margin, hasReason(error, "NO_QUORUM") ? "no quorum" : "this node is not responding");
    showNotice();
    if (condition === "silent") return true;
    condition = "silent";
    doubtAll(error instanceof Refused && error.details.length ? error : new Unanswered());
    return true;
  };
  const pace = { every: 1000, patience: 3000, limit: 2000, failed };
  keep(margin, left, (signal) => get("/v1/cluster", {}, signal), show, pace);

  const rights = () => JSON.stringify([me.role, me.subnets, me.parts]);
  const load = (/** @type {AbortSignal} */ signal) =>
    Promise.all([get("/v1/alarms", {}, signal), get("/v1/whoami", {}, signal)]);
  const critical = part("#critical");
  const grey = () => critical.classList.toggle("old", true); // The margin gives the reason.
  keep(critical, left, load,
    ([{ alarms }, user]) => {
      // All tabs share the cookie.
      if (user.name !== me.name || user.auth_method !== me.auth_method) return loginChanged(user);
      const before = rights();
      critical.classList.remove("old");
      showCritical(alarms);
      Object.assign(me, user);
      if (rights() !== before) rightsChanged();
    },
    { failed: grey });
}
