// The configuration page: edit the configuration, compare it with the active revision, apply it, and roll it
// back.
import { hasStatus, known, may, me, Refused } from "./api.js";
import { ask } from "./dialog.js";
import { el, fill, many, person, word } from "./dom.js";
import { newEditor } from "./editor.js";
import { manual } from "./manual.js";
import { preview } from "./preview.js";
import { compared, rebased } from "./rebase.js";
import { keep } from "./refresh.js";
import { perform } from "./results.js";
import { keepRevisions } from "./revisions.js";
import { when } from "./times.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {ReturnType<typeof newEditor>} Editor */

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

/**
 * @typedef {object} Text The text in the editor.
 * @property {Message} base the revision on which the text is based; empty if there is no configuration
 * @property {boolean} chosen the user has chosen an old revision, and so means to undo the later ones
 * @property {string} source
 */

/** @type {Text | undefined} The edited text. It is kept if the user leaves the page or the login expires. */
let draft;

export const hasDraft = () => Boolean(draft);

/** forget discards the draft, for example when the user logs out. */
export const forget = () => {
  draft = undefined;
};

/** @type {import("./links.js").Page} */
export function configuration(place, _, __, left) {
  const mayChange = may("ROLE_EDITOR", true);
  const state = el("p.faint", {});
  const answer = el("div", { "aria-live": "polite" });
  const past = el("div", {});
  const sheet = sheetOf(state, left);
  const { editor } = sheet;
  const previewing = el("button.main", { onclick: () => check(sheet, answer) }, "Preview");
  const unlock = () => {
    editor.lock(false);
    trying.replaceWith(previewing);
    editor.go({ line: 1, column: 1 });
  };
  const trying = el("button", { onclick: unlock }, "Try changes without saving");
  const locked = !mayChange && !draft;
  editor.lock(locked);
  place.append(
    el("div.row.bar", {}, state, locked ? trying : previewing),
    answer,
    editor.element,
    mayChange ? "" : whyNot(),
    el("p.faint", {}, "In the manual: ",
      manual("configuration.md", "all keys"),
      ", ",
      manual("options.md", "DHCP options"),
      ", ",
      manual("operations/classes.md", "classes"),
      "."),
    el("h2", {}, "History"),
    past);
  keepRevisions(past, left, {
    show: sheet.show,
    rollBack: mayChange ? (r) => rollBack(r, sheet) : undefined,
  });
}

/**
 * sheetOf creates the editor. Its text follows the revision in force, until the user edits the text or
 * chooses another revision. state says which text the editor has.
 * @param {HTMLElement} state
 * @param {AbortSignal} left
 */
function sheetOf(state, left) {
  /** @type {Message} */
  let inForce = {};
  /** @type {Text} */
  let text = draft ?? { base: {}, chosen: false, source: "" };
  const editor = newEditor((source) => {
    draft = { ...text, source };
    text = draft;
    describe();
  });
  editor.set(text.source);

  function describe() {
    const { revision, author, create_time: time } = text.base;
    const later = revision !== inForce.revision && inForce.revision;
    if (draft) {
      fill(state, "Your changes",
        revision && ` to revision ${revision}`,
        " are not applied yet. ",
        later && `Revision ${later} is in force. `,
        el("button.plain", { onclick: () => show(inForce) }, "Discard"));
    } else if (revision) {
      fill(state,
        `Revision ${revision}, ${later ? "not " : ""}in force` +
          (author ? `, by ${person(author)?.textContent}` : "") +
          (time ? `, ${when(time)}` : ""));
    } else {
      fill(state, "There is no configuration yet, so no client is served.");
    }
  }

  /** @param {Message} base */
  function put(base) {
    forget();
    editor.set(base.source ?? example);
    text = { base, chosen: base.revision !== inForce.revision, source: editor.text() };
    describe();
  }

  /** @param {Message} r */
  function show(r) {
    const load = async () => {
      put(r === inForce ? r : (await known("/v1/config", { revision: r.revision })).revision);
      scrollTo(0, 0);
      editor.go({ line: 1, column: 1 });
    };
    return draft
      ? ask("Discard your changes?", lost(), "Discard", load, true)
      : perform("Loading the text…", load);
  }

  const load = async (/** @type {AbortSignal} */ signal) => {
    // A text can have megabytes, so it is loaded only after a new revision.
    const {
      revisions: [newest],
    } = await known("/v1/config/revisions", {}, signal);
    if (newest?.revision === inForce.revision) return inForce;
    return newest ? (await known("/v1/config", {}, signal)).revision : {};
  };
  const renew = keep(state, left, load, (now) => {
    const untouched = !draft && !text.chosen && editor.text() === text.source;
    inForce = now;
    if (untouched && text.base !== now) put(now);
    else describe();
  });

  /** applied lets the editor follow the revision in force again. */
  function applied() {
    forget();
    text = { base: { ...text.base }, chosen: false, source: editor.text() };
    scrollTo(0, 0);
    renew();
  }
  return { editor, show, applied, text: () => text };
}

/**
 * check shows the preview of the editor's text, or its errors in answer.
 * @type {(sheet: ReturnType<typeof sheetOf>, answer: HTMLElement) => Promise<void>}
 */
const check = (sheet, answer) =>
  perform("Checking the text…", async () => {
    const mayChange = may("ROLE_EDITOR", true);
    const { base, chosen } = sheet.text();
    /** @type {import("./rebase.js").Request} */
    const request = { source: sheet.editor.text(), name: fileName, interactive: true };
    fill(answer);
    sheet.editor.mark([]);
    const diff = await compared(request).catch((e) => complain(answer, e, sheet.editor));
    if (!diff) return undefined;
    const overtaken = !chosen && diff.base_revision === base.revision && diff.revision !== base.revision;
    const change = overtaken ? await rebased({ request, diff }, base.revision) : { request, diff };
    const notice =
      `Revision ${change.diff.revision} was applied while you were editing. Its changes stay, ` +
      `unless they are listed below.`;
    return () =>
      preview({
        ...change,
        title: mayChange ? "Apply this configuration to all nodes?" : "Preview",
        action: mayChange ? "Apply" : "",
        note: [overtaken && el("p", {}, notice), !mayChange && whyNot()],
        async apply(fields, send) {
          const { revision, unchanged } = await send.post("/v1/config:apply", {
            ...change.request,
            ...fields,
          });
          sheet.applied();
          return unchanged ? "Nothing was changed." : `Revision ${revision} is in force.`;
        },
      });
  });

/** @type {(r: Message, sheet: ReturnType<typeof sheetOf>) => Promise<void>} */
const rollBack = (r, sheet) =>
  perform("Preparing the preview…", async () => {
    const request = { rollback_revision: r.revision };
    // The errors of an old revision are not marked, because the editor has another text.
    const diff = await compared(request).catch((e) => {
      throw hasStatus(e, 400) ? new Error([e.message, ...e.fields.map((f) => f.description)].join("\n")) : e;
    });
    return () =>
      preview({
        request,
        diff,
        title: `Roll back to revision ${r.revision}?`,
        action: "Roll back",
        note: [
          el("p", {}, "The old configuration is applied to all nodes at once, as a new revision."),
          draft && lost(),
        ],
        async apply(fields, send) {
          const { revision } = await send.post("/v1/config:rollback", { revision: r.revision, ...fields });
          sheet.applied();
          return `Revision ${r.revision} is in force again, as revision ${revision}.`;
        },
      });
  });

const whyNot = () =>
  el("p.faint", {},
    may("ROLE_EDITOR")
      ? "You cannot apply a configuration, because your account is restricted to subnets."
      : `To apply a configuration, you need the editor role. Your role is ${word(me.role, "ROLE_")}.`);

const lost = () => el("p.warn", {}, "Your changes are not applied, and will be lost.");

/**
 * complain shows the problems of an invalid text above the editor, marks their lines, and puts the cursor on
 * the first. It throws any other error.
 * @type {(answer: HTMLElement, e: Error, editor: Editor) => undefined}
 */
function complain(answer, e, editor) {
  const details = e instanceof Refused ? e.details : [];
  /** @type {import("./editor.js").Problem[]} */
  const problems = details.find((d) => d["@type"]?.endsWith(".ConfigProblems"))?.problems ?? [];
  if (!problems.length) throw e;
  const placed = problems.filter((p) => p.line);
  fill(answer,
    el("div.verdict.is-bad", { role: "alert" },
      el("strong", {}, `The text has ${many(problems.length, "error")}, so it cannot be applied.`),
      el("ul.errors", {},
        problems.map((p) =>
          el("li", {},
            p.line > 0 &&
              el("button.plain", { onclick: () => editor.go(p) }, `Line ${p.line}, column ${p.column}`),
            " ",
            p.path && `${p.path}: `,
            p.text)))));
  editor.mark(placed);
  if (placed.length) editor.go(placed[0]);
  scrollTo(0, 0);
}
