// The explain page: what a client would get, and why. Nothing is sent to clients, and nothing is changed.
import { consult } from "./api.js";
import { el, facts, field, span } from "./dom.js";
import { fold } from "./fold.js";
import { manual } from "./manual.js";
import { valuesOf } from "./search.js";
import { table } from "./table.js";
import { view } from "./view.js";

/** @typedef {import("./api.js").Message} Message */

/** @type {import("./links.js").Page} */
export function explain(place, _, parameters, left) {
  const given = (/** @type {string} */ name) => ({ value: parameters.get(name) });
  const form = el("form", {},
    el("div.fields", {},
      field("hardware",
        { required: true, example: "02:67:00:00:00:01", ...given("hardware") },
        "Hardware address"),
      el("label", {}, "Message",
        el("select", { name: "message" },
          ["discover", "request", "inform", "bootp"].map((m) => el("option", {}, m)))),
      field("link", { placeholder: "as in its last message", ...given("link") }, "Subnet or shared network"),
      field("relay", { placeholder: "none" }, "Relay agent"),
      field("requested_address", {}, "Requested address"),
      field("circuit_id", { example: "text:ge-0/0/1" }, "Circuit ID"),
      field("vendor_class", {}, "Vendor class"),
      field("user_class", {}, "User class")),
    el("div.row", {}, el("button.main", {}, "Explain")));
  const [first, ...others] = form.querySelectorAll("label");
  first.after(fold("More", others));
  const answer = el("div", {});
  place.append(
    el("p.faint.intro", {}, "What would this client get, and why? Nothing is sent or changed."),
    form,
    answer);
  let asked = new AbortController();
  const submit = () => {
    const values = Object.fromEntries(Object.entries(valuesOf(form)).filter(([, value]) => value));
    asked.abort();
    asked = new AbortController();
    view(answer,
      AbortSignal.any([left, asked.signal]),
      (signal) => consult("/v1/explain", values, signal),
      resultOf);
  };
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    submit();
  });
  if (parameters.get("hardware")) submit();
}

/**
 * replyOf returns the type of an explained reply, with the address and the prefix that the reply assigns.
 * @param {Message} r
 */
export const replyOf = (r) => `${r.reply} ${r.address}` + (r.prefix ? ` and ${r.prefix}` : "");

/** @param {Message & Record<"steps" | "candidates" | "classes" | "options", Message[]>} r */
function resultOf(r) {
  /** @type {Record<string, string>} */
  const verdict = { true: "good", error: "bad" };
  return [
    el("h2", { "aria-live": "polite" }, r.reply ? replyOf(r) : "No reply"),
    facts([
      ["Last message", r.last_message?.summary],
      ["Outcome", [manual("outcomes.md#" + r.outcome, r.outcome), " ", r.outcome_meaning]],
      ["Remedy", r.outcome_advice && r.outcome_remedy],
      ["Message", r.message],
      ["Assumed", r.assumed],
      ["Boot file", r.boot_file],
      ["Lease time", r.lease_time && span(r.lease_time)],
      ["Sent to", r.destination],
      ["Answered by", r.node],
    ]),
    el("h2", {}, "Step by step"),
    table("Steps",
      ["Step", "Result"],
      r.steps.map((s) => [s.topic, s.text])),
    r.candidates.length > 0 && [
      el("h2", {}, "Addresses considered"),
      table("Addresses considered",
        ["Source", "Address or pool", "Result", "Reason"],
        r.candidates.map((c) => [c.source, el("span.mono", {}, c.place), c.result, c.reason])),
    ],
    r.classes.length > 0 && [
      el("h2", {}, "Classes"),
      table("Classes",
        ["Class", "Member", "Reason"],
        r.classes.map((c) => [c.name, el("span", { class: verdict[c.verdict] }, c.verdict), c.why])),
    ],
    r.options.length > 0 && [
      el("h2", {}, "Options"),
      table("Options",
        ["#Code", "Name", "Value", "Set by"],
        r.options.map((o) => [
          o.code,
          o.name,
          o.sent ? el("span.mono", {}, o.value) : el("span.faint", {}, "left out: ", o.why),
          o.origin,
        ]),
      ),
    ],
  ]
    .flat()
    .filter(Boolean);
}
