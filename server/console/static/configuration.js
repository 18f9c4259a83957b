// The configuration page: edit the configuration, compare it with the active revision, apply it, and roll it back.
import { known, may, me, post } from "./api.js";
import { ago, ask, count, el, fill, many, person, problem, when, word } from "./dom.js";
import { newEditor } from "./editor.js";
import { manual } from "./manual.js";
import { preview } from "./preview.js";
import { rebased } from "./rebase.js";
import { table } from "./table.js";

export const fileName = "dhcp.yaml";

// The editor starts with this example if the cluster has no configuration.
const example = `# An example: replace the addresses with those of your network, then apply it.
subnets:
  - prefix: 192.0.2.0/24
    pools:
      - range: 192.0.2.100-192.0.2.199
    options:
      routers: [192.0.2.1]
      domain-name-servers: [192.0.2.53]
`;

// The edited text that is not applied yet. It is kept if the user leaves the page or the login expires. Its first line names its base revision.
let draft;
addEventListener("beforeunload", (event) => draft && event.preventDefault());

/** forget discards the draft, for example when the user logs out. */
export const forget = () => { draft = undefined; };

export async function configuration(place) {
  const mayChange = may("ROLE_EDITOR", true);
  const state = el("p.faint", {});
  const unapplied = () => fill(state, "Your changes", from && ` to revision ${from}`, " are not applied yet. ", el("button.plain", { onclick: actions.show({}) }, "Discard"));
  const editor = newEditor((source) => {
    if (!draft) unapplied();
    draft = { source, from, wasInForce };
  });
  const answer = el("div", { "aria-live": "polite" });
  const past = el("div", {});
  let inForce; // the latest revision that this page has seen
  let from; // the revision on which the text in the editor is based
  let wasInForce; // from was in force when it was loaded, so the user does not mean to undo later revisions

  const load = async (revision) => {
    const { revision: r } = await known("/v1/config", { revision }).catch((e) => {
      if (e.status !== 404 || revision) throw e;
      return {};
    });
    if (!r) {
      forget();
      editor.set(example);
      state.textContent = "There is no configuration yet, so no client is served.";
      return;
    }
    if (!revision) inForce = r.revision;
    from = r.revision;
    wasInForce = from === inForce;
    forget();
    editor.set(r.source);
    state.textContent = `Revision ${r.revision}` + (revision && revision !== inForce ? ", not in force" : ", in force") +
      (r.author ? `, by ${person(r.author).textContent}` : "") + (r.create_time ? `, ${when(r.create_time)}` : "");
  };
  const attempt = (act) => async ({ currentTarget: button }) => {
    if (button.ariaBusy) return;
    button.ariaBusy = "true";
    try {
      await act();
    } catch (e) {
      complain(answer, e, editor);
    }
    button.ariaBusy = null;
  };
  const compare = async (request) => {
    const diff = await post("/v1/config:diff", { ...request, changes_only: true });
    fill(answer);
    return place.isConnected && { request, diff };
  };
  const anew = (act) => async (values) => {
    try {
      await act(values);
    } catch (e) {
      if (e.status === 400) list().catch(() => {}); // Another user may have applied a revision first.
      throw e;
    }
  };
  const finish = async (words) => {
    forget();
    const failure = await load().then(list).then(() => null, problem); // The change was made, even if the page cannot show it.
    fill(answer, el("p.done", {}, words), failure);
    scrollTo(0, 0);
  };
  const list = async () => {
    const { revisions } = await known("/v1/config/revisions");
    inForce = revisions[0]?.revision;
    const { records } = await known("/v1/audit", { search: "reservation", page_size: 500 });
    const changed = records.filter((r) => r.outcome === "granted" && changesRecords(r));
    const between = rowsBetween(revisions, changed); // Both tables use these rows, so what the user has opened stays open.
    fill(past, historyOf(revisions, between, actions, inForce));
    known("/v1/config/revisions", { changes: true }).then((told) => { // Computing the changes can be slow.
      if (told.revisions[0]?.revision === inForce) fill(past, historyOf(told.revisions, between, actions, inForce));
    }, () => {});
  };
  const actions = {
    show: (r) => attempt(() => (draft ? ask("Discard your changes?", lost(), "Discard", () => load(r.revision), true) : load(r.revision))),
    rollBack: mayChange && ((r) => attempt(async () => {
      // The errors of an old revision are not marked, because the editor has another text.
      const change = await compare({ rollback_revision: r.revision }).catch((e) => {
        throw new Error([e.message, ...e.fields?.map((f) => f.description) ?? []].join("\n"));
      });
      if (change) await preview({ ...change, title: `Roll back to revision ${r.revision}?`, action: "Roll back",
        note: [el("p", {}, "The old configuration is applied to all nodes at once, as a new revision."), draft && lost()],
        apply: anew(async (values) => {
          const { revision } = await post("/v1/config:rollback", { revision: r.revision, ...values });
          await finish(`Revision ${r.revision} is in force again, as revision ${revision}.`);
        }) });
    })),
  };

  const check = attempt(async () => {
    let change = await compare({ source: editor.text(), name: fileName });
    editor.mark([]);
    const overtaken = change && wasInForce && change.diff.base_revision === from && change.diff.revision !== from;
    if (overtaken) change = await rebased(change.request, from);
    if (change) await preview({ ...change, title: mayChange ? "Apply this configuration to all nodes?" : "Preview", action: mayChange && "Apply",
      note: [overtaken && el("p", {}, `Revision ${change.diff.revision} was applied while you were editing. Its changes stay, unless they are listed below.`), !mayChange && whyNot()],
      apply: anew(async (values) => {
        const { revision, unchanged } = await post("/v1/config:apply", { ...change.request, ...values });
        await finish(unchanged ? "Nothing was changed." : `Revision ${revision} is in force.`);
      }) });
  });

  const previewing = el("button.main", { onclick: check }, "Preview");
  const unlock = () => {
    editor.lock(false);
    trying.replaceWith(previewing);
    editor.go({ line: 1, column: 1 });
  };
  const trying = el("button", { onclick: unlock }, "Try changes without saving");
  const locked = !mayChange && !draft;
  editor.lock(locked);
  place.append(el("div.row.bar", {}, state, locked ? trying : previewing), answer, editor.element, mayChange ? "" : whyNot(),
    el("p.faint", {}, "In the manual: ", manual("configuration.md", "all keys"), ", ", manual("options.md", "DHCP options"), ", ", manual("operations/classes.md", "classes"), "."),
    el("h2", {}, "History"), past);
  const begun = draft;
  await load().finally(() => {
    if (!begun) return;
    draft = begun;
    from = begun.from;
    wasInForce = begun.wasInForce;
    editor.set(begun.source);
    unapplied();
  });
  await list();
}

const whyNot = () => el("p.faint", {}, may("ROLE_EDITOR") ? "You cannot apply a configuration, because your account is restricted to subnets."
  : `To apply a configuration, you need the editor role. Your role is ${word(me.role, "ROLE_")}.`);

const lost = () => el("p.warn", {}, "Your changes are not applied, and will be lost.");

/** complain shows an error above the editor. It marks the lines of an invalid text, and puts the cursor on the first problem. */
function complain(answer, e, editor) {
  const problems = e.details?.find((d) => d["@type"]?.endsWith(".ConfigProblems"))?.problems ?? [];
  const placed = problems.filter((p) => p.line);
  fill(answer, !problems.length ? problem(e) : el("div.verdict.is-bad", { role: "alert" }, el("strong", {}, `The text has ${many(problems.length, "error")}, so it cannot be applied.`),
    el("ul.errors", {}, problems.map((p) => el("li", {}, p.line > 0 && el("button.plain", { onclick: () => editor.go(p) }, `Line ${p.line}, column ${p.column}`),
      " ", p.path && `${p.path}: `, p.text)))));
  editor.mark(placed);
  if (placed.length) editor.go(placed[0]);
  scrollTo(0, 0);
}

/** changesRecords reports whether an audit record is about reservations outside the configuration file. Changes to the file have the subject "config". */
const changesRecords = (r) => r.method.startsWith("ReservationService/") && r.subject !== "config";

/** others returns an expandable list of all reservations in a bulk change, whose summary may name only a few. */
function others({ number, method }) {
  if (!["ChangeReservations", "ImportReservations"].includes(method.split("/")[1])) return null;
  const list = el("div", {}, "…");
  const look = async () => {
    const { reservations } = await known(`/v1/audit/${number}`);
    fill(list, reservations.length ? reservations.map((r) => el("div", {}, [r.address, r.hostname, word(r.kind, "RESERVATION_EVENT_KIND_")].filter(Boolean).join(" ")))
      : "The history of this node does not reach back that far.");
  };
  return el("details", { ontoggle: (event) => event.target.open && look().catch((e) => fill(list, problem(e))) }, el("summary", {}, "Show all"), list);
}

const together = 3; // reservation changes that a row shows; the rest are collapsed

/** historyOf lists the revisions and the reservation changes between them, newest first. */
function historyOf(revisions, between, { show, rollBack }, inForce) {
  const rows = revisions.map((r) => [
    r.revision, ago(r.create_time), person(r.author),
    r.changes.length > 0 && [r.changes.map((words) => el("div", {}, words)), r.change_count > r.changes.length && el("div.faint", {}, `and ${count(r.change_count - r.changes.length)} more`)],
    r.comment,
    el("span.tight", {}, el("button.plain", { onclick: show(r) }, "Show"),
      rollBack && r.revision !== inForce && el("button.plain", { onclick: rollBack(r) }, "Roll back")),
  ]);
  return table("History", ["#Revision", "Time", "Author", "Changes", "-Comment", ""], [...rows, null].flatMap((row, i) => [between.get(i), row].filter(Boolean)));
}

/**
 * rowsBetween returns the rows for the reservation changes between the revisions, keyed by the number of newer revisions.
 * @param {{create_time: string}[]} revisions
 * @param {{number: string, method: string, time: string, author: string, description: string}[]} changed
 */
function rowsBetween(revisions, changed) {
  const times = revisions.map((r) => Date.parse(r.create_time));
  const groups = Map.groupBy(changed, (c) => times.filter((t) => t > Date.parse(c.time)).length);
  const rows = new Map();
  for (const [newer, list] of groups) {
    const lines = list.map((c) => el("div", {}, c.description, list.length > 1 && el("span.faint", {}, " ", person(c.author), ", ", when(c.time)), others(c)));
    const authors = [...new Set(list.map((c) => c.author))].map((a, i) => [i ? ", " : "", person(a)]);
    const rest = list.length > together && el("details", {}, el("summary", {}, `${count(list.length - together)} more`), lines.slice(together));
    rows.set(newer, ["", ago(list[0].time), authors, [lines.slice(0, together), rest], "", ""]);
  }
  return rows;
}
