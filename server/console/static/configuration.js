// The configuration page: edit the configuration, compare it with the active revision, apply it, and roll it
// back.
import { hasStatus, known, may, me, query, Refused } from "./api.js";
import { ask } from "./dialog.js";
import { el, fill, many, person, word } from "./dom.js";
import { newEditor } from "./editor.js";
import { manual } from "./manual.js";
import { describePart, listParts, mainPart, partOf, partOptions } from "./parts.js";
import { preview } from "./preview.js";
import { compared, rebased } from "./rebase.js";
import { keep } from "./refresh.js";
import { perform } from "./results.js";
import { keepRevisions } from "./revisions.js";
import { mayWrite } from "./rights.js";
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

/**
 * @typedef {object} Choice The choice of part.
 * @property {string} part the chosen part
 * @property {(names: string[]) => void} offer lists the existing parts
 * @property {(part: string) => void} open shows another part
 */

/**
 * @type {Map<string, Text>} The edited texts, by part. They are kept if the user chooses another part, leaves
 * the page, or the login expires.
 */
const drafts = new Map();

export const hasDraft = () => drafts.size > 0;

/** forget discards the drafts, for example when the user logs out. */
export const forget = () => drafts.clear();

/**
 * configuration shows the part that the parameter part names. Without it, the page shows a part with a draft,
 * a part of a restricted account, or the main text.
 * @type {import("./links.js").Page}
 */
export function configuration(place, _, parameters, left) {
  const select = el("select", { id: "part", name: "part", onchange: () => open(select.value) });
  const row = el("div.row", {}, el("label", { for: "part" }, "Part"), select);
  const body = el("div", {});
  let closed = new AbortController();
  /** @type {(part: string, names: string[]) => void} */
  const offer = (part, names) => {
    const all = [...new Set([mainPart, ...names, ...drafts.keys(), part])];
    // New options would close the list while the user is choosing.
    if (all.join() !== [...select.options].map((o) => o.value).join()) fill(select, partOptions(all));
    select.value = part;
    if (all.length === 1) row.remove();
    else if (!row.isConnected) body.before(row);
  };
  /** @param {string} part */
  const draw = (part) => {
    closed.abort();
    closed = new AbortController();
    offer(part, [...select.options].map((o) => o.value));
    const choice = { part, open, offer: (/** @type {string[]} */ names) => offer(part, names) };
    showPart(body, choice, AbortSignal.any([left, closed.signal]));
  };
  /** @param {string} part */
  function open(part) {
    if (left.aborted) return;
    history.replaceState(null, "", "#/configuration" + query({ part }));
    draw(part);
  }
  place.append(body);
  draw(parameters.get("part") || ([...drafts.keys()][0] ?? me.parts.find(mayWrite) ?? mainPart));
}

/**
 * showPart fills place with the editor and the history of the chosen part.
 * @type {(place: HTMLElement, choice: Choice, left: AbortSignal) => void}
 */
function showPart(place, choice, left) {
  const { part } = choice;
  const mayChange = mayWrite(part);
  const state = el("p.faint", {});
  const answer = el("div", { "aria-live": "polite" });
  const past = el("div", {});
  const sheet = sheetOf(state, choice, left);
  const { editor } = sheet;
  const previewing = el("button.main", { onclick: () => check(sheet, choice, answer) }, "Preview");
  const unlock = () => {
    editor.lock(false);
    trying.replaceWith(previewing);
    editor.go({ line: 1, column: 1 });
  };
  const trying = el("button", { onclick: unlock }, "Try changes without saving");
  const locked = !mayChange && !drafts.has(part);
  editor.lock(locked);
  fill(place,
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
  keepRevisions(past, part, left, {
    show: sheet.show,
    rollBack: mayChange ? (r) => rollBack(r, part, sheet) : undefined,
  });
}

/**
 * sheetOf creates the editor. Its text follows the revision in force, until the user edits the text or
 * chooses another revision. state says which text the editor has.
 * @param {HTMLElement} state
 * @param {Choice} choice
 * @param {AbortSignal} left
 */
function sheetOf(state, { part, offer }, left) {
  /** @type {Message} */
  let inForce = {};
  let hasParts = false;
  /** @type {Text} */
  let text = drafts.get(part) ?? { base: {}, chosen: false, source: "" };
  const editor = newEditor((source) => {
    text = { ...text, source };
    drafts.set(part, text);
    describe();
  });
  editor.set(text.source);

  function describe() {
    const { revision, author, create_time: time } = text.base;
    const later = revision !== inForce.revision && inForce.revision;
    if (drafts.has(part)) {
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
      fill(state, describeAbsence(part, hasParts));
    }
  }

  /** @param {Message} base */
  function put(base) {
    drafts.delete(part);
    editor.set(base.source ?? (part === mainPart ? example : `part: ${JSON.stringify(part)}\n`));
    text = { base, chosen: base.revision !== inForce.revision, source: editor.text() };
    describe();
  }

  /** @param {Message} r */
  function show(r) {
    const load = async () => {
      put(r === inForce ? r : (await known("/v1/config", { part, revision: r.revision })).revision);
      scrollTo(0, 0);
      editor.go({ line: 1, column: 1 });
    };
    return drafts.has(part)
      ? ask("Discard your changes?", lost(), "Discard", load, true)
      : perform("Loading the text…", load);
  }

  const load = async (/** @type {AbortSignal} */ signal) => {
    const parts = await listParts(signal);
    return { names: parts.map((p) => p.name), now: await textInForce(part, parts, inForce, signal) };
  };
  const renew = keep(state, left, load, ({ names, now }) => {
    const untouched = !drafts.has(part) && !text.chosen && editor.text() === text.source;
    offer(names);
    hasParts = names.length > 1;
    inForce = now;
    if (untouched && text.base !== now) put(now);
    else describe();
  });

  /** applied lets the editor follow the revision in force again. */
  function applied() {
    drafts.delete(part);
    text = { base: { ...text.base }, chosen: false, source: editor.text() };
    scrollTo(0, 0);
    renew();
  }
  return { editor, show, applied, text: () => text };
}

/**
 * textInForce returns the last revision of a part with its text, or an empty message if it has no text. A
 * text can have megabytes, so it is loaded only if the revision differs from loaded.
 * @type {(part: string, parts: import("./parts.js").Part[], loaded: Message, signal: AbortSignal) =>
 *   Promise<Message>}
 */
async function textInForce(part, parts, loaded, signal) {
  const newest = parts.find((p) => p.name === part)?.revision.revision;
  if (!Number(newest)) return loaded.revision ? {} : loaded;
  return newest === loaded.revision ? loaded : (await known("/v1/config", { part }, signal)).revision;
}

/** @type {(part: string, hasParts: boolean) => string} */
function describeAbsence(part, hasParts) {
  if (part !== mainPart) return `The part ${part} does not exist.`;
  return hasParts ? "There is no main text yet." : "There is no configuration yet, so no client is served.";
}

/**
 * check shows the preview of the editor's text, or its errors in answer.
 * @type {(sheet: ReturnType<typeof sheetOf>, choice: Choice, answer: HTMLElement) => Promise<void>}
 */
const check = (sheet, choice, answer) =>
  perform("Checking the text…", async () => {
    const { base, chosen } = sheet.text();
    /** @type {import("./rebase.js").Request} */
    const request = { source: sheet.editor.text(), name: fileName, interactive: true };
    fill(answer);
    sheet.editor.mark([]);
    const diff = await compared(request).catch((e) => complain(answer, e, sheet.editor));
    if (!diff) return undefined;
    const written = partOf(diff);
    const isOwn = written === choice.part;
    const mayChange = mayWrite(written);
    const { title, action, warning } = isOwn ? ownQuestion(diff) : await otherQuestion(written, choice.part);
    const overtaken =
      isOwn && !chosen && diff.base_revision === base.revision && diff.revision !== base.revision;
    const change = overtaken ? await rebased({ request, diff }, base.revision) : { request, diff };
    const notice =
      `Revision ${change.diff.revision} was applied while you were editing. Its changes stay, ` +
      `unless they are listed below.`;
    return () =>
      preview({
        ...change,
        title: mayChange ? title : "Preview",
        action: mayChange ? action : "",
        note: [warning, overtaken && el("p", {}, notice), !mayChange && whyNot()],
        async apply(fields, send) {
          const { revision, unchanged } = await send.post("/v1/config:apply", {
            ...change.request,
            ...fields,
          });
          sheet.applied();
          if (!isOwn) choice.open(written);
          return unchanged ? "Nothing was changed." : `Revision ${revision} is in force.`;
        },
      });
  });

/** @typedef {{title: string, action: string, warning?: HTMLElement}} Question The words of a preview. */

/**
 * ownQuestion returns the question for a text of the chosen part.
 * @type {(diff: import("./preview.js").Diff) => Question}
 */
const ownQuestion = (diff) => ({
  title: `Apply ${diff.parts?.length ? describePart(partOf(diff)) : "this configuration"} to all nodes?`,
  action: "Apply",
});

/**
 * otherQuestion returns the question for a text that belongs to another part than the chosen one.
 * @type {(written: string, chosen: string) => Promise<Question>}
 */
async function otherQuestion(written, chosen) {
  const exists = (await listParts()).some((p) => p.name === written);
  const action = `${exists ? "Replace" : "Create"} ${describePart(written)}`;
  const reason = written === mainPart ? "This text names no part" : `This text has “part: ${written}”`;
  const warning = el("p.warn", { role: "alert" },
    `${reason}, so it ${exists ? "replaces" : "creates"} ${describePart(written)}. `,
    `It does not change ${describePart(chosen)}.`);
  return { title: action + "?", action, warning };
}

/** @type {(r: Message, part: string, sheet: ReturnType<typeof sheetOf>) => Promise<void>} */
const rollBack = (r, part, sheet) =>
  perform("Preparing the preview…", async () => {
    const request = { rollback_revision: r.revision, rollback_part: part };
    // The errors of an old revision are not marked, because the editor has another text.
    const diff = await compared(request).catch((e) => {
      throw hasStatus(e, 400) ? new Error([e.message, ...e.fields.map((f) => f.description)].join("\n")) : e;
    });
    return () =>
      preview({
        request,
        diff,
        title: `Roll back ${diff.parts?.length ? describePart(part) + " " : ""}to revision ${r.revision}?`,
        action: "Roll back",
        note: [
          el("p", {}, "The old configuration is applied to all nodes at once, as a new revision."),
          drafts.has(part) && lost(),
        ],
        async apply(fields, send) {
          const { revision } = await send.post("/v1/config:rollback", {
            part,
            revision: r.revision,
            ...fields,
          });
          sheet.applied();
          return `Revision ${r.revision} is in force again, as revision ${revision}.`;
        },
      });
  });

const whyNot = () => el("p.faint", {}, describeLimit());

function describeLimit() {
  if (!may("ROLE_EDITOR")) {
    return `To apply a configuration, you need the editor role. Your role is ${word(me.role, "ROLE_")}.`;
  }
  return me.parts.length
    ? `You cannot apply this text, because your account may write only these parts: ${me.parts.join(", ")}.`
    : "You cannot apply a configuration, because your account is restricted to subnets.";
}

const lost = () => el("p.warn", {}, "Your changes are not applied, and will be lost.");

/**
 * complain shows the problems of an invalid text above the editor, marks their lines, and puts the cursor on
 * the first. A problem that the text causes in another part has no line here. It throws any other error.
 * @type {(answer: HTMLElement, e: Error, editor: Editor) => undefined}
 */
function complain(answer, e, editor) {
  if (!(e instanceof Refused)) throw e;
  /** @type {import("./editor.js").Problem[]} */
  const found = e.details.find((d) => d["@type"]?.endsWith(".ConfigProblems"))?.problems ?? [];
  if (!found.length) throw e;
  const problems = found.map((p, i) => {
    // Only the description of the same problem names its text.
    const other = e.fields[i]?.description.match(/^part ([^:]+):/)?.[1];
    return { ...p, other, line: other ? 0 : p.line };
  });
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
            p.other && `In ${describePart(p.other)}: `,
            p.path && `${p.path}: `,
            p.text)))));
  editor.mark(placed);
  if (placed.length) editor.go(placed[0]);
  scrollTo(0, 0);
}
