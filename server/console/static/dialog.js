// The dialog that confirms an action. It keeps the user's input until the action has succeeded.
import { run, Sender } from "./action.js";
import { hasStatus, Refused } from "./api.js";
import { el, fill, problem, refocus } from "./dom.js";
import { clearResults, report, reportError } from "./results.js";

/**
 * @typedef {Record<string, string>} Values The data of a form.
 * @typedef {import("./results.js").Result | string | Element | (() => Promise<boolean>) | void} Ending
 * @typedef {(values: Values, send: Sender) => Promise<Ending> | Ending} Act
 */

/** @type {Dialog[]} The unfinished dialogs. Only the last is shown. */
const stack = [];
let suspended = false;

/** hasInput reports whether a dialog holds input that is not saved. */
export const hasInput = () => stack.some((d) => d.edited);

/** cancelDialog has the same effect as the button Cancel. */
export const cancelDialog = () => stack.at(-1)?.cancel();

/** suspendDialogs hides the dialogs with their input, while the user logs in again. */
export function suspendDialogs() {
  suspended = true;
  stack.at(-1)?.hide();
}

/**
 * resumeDialogs shows the hidden dialogs again, or discards them if another user has logged in.
 * @param {boolean} sameUser
 */
export function resumeDialogs(sameUser) {
  if (!sameUser) for (const d of stack.toReversed()) d.finish(false);
  suspended = false;
  stack.at(-1)?.show();
}

/**
 * ask shows a dialog, and returns whether its action has succeeded. If the user confirms, ask calls act with
 * the form's data. An error is shown in the dialog. Otherwise act returns one of these:
 *
 *   a result    closes the dialog, and is shown on the page
 *   an element  is shown in the dialog, which stays open
 *   a function  shows the next dialog. If the user cancels that dialog, this one returns
 *
 * Without an action, the dialog can only be closed. If top is true, the buttons stay above the content.
 * @param {string} title
 * @param {unknown} content
 * @param {string | false | undefined} action
 * @param {Act} act
 * @returns {Promise<boolean>}
 */
export function ask(title, content, action, act, grave = false, top = false) {
  return new Promise((resolve) => {
    const dialog = new Dialog(action, act, grave, resolve);
    const heading = el("h2", { id: "question" }, title);
    const { form, answer, buttons } = dialog;
    if (top) fill(form, el("div.top", {}, heading, buttons, answer), content);
    else fill(form, heading, content, answer, buttons);
    stack.push(dialog);
    dialog.show();
  });
}

class Dialog {
  answer = el("div", {});
  form = el("form", {});
  element = el("dialog", { "aria-labelledby": "question" }, this.form);
  opener = document.activeElement;
  edited = false;
  discarding = false; // The user has been asked whether to discard the input.
  back = el("button", { type: "button" }, "Keep editing");
  /** @type {HTMLElement | undefined} The field that the user has edited last. */
  lastField;
  /** @type {Sender | undefined} The sender of the running action. */
  send;
  /** @type {Element | undefined} The line on the page that says that a result will follow. */
  sign;
  /** @type {Error | undefined} */
  error;

  /**
   * @param {string | false | undefined} action
   * @param {Act} act
   * @param {boolean} grave
   * @param {(done: boolean) => void} resolve
   */
  constructor(action, act, grave, resolve) {
    this.resolve = resolve;
    this.no = el("button", { type: "button", onclick: () => this.cancel() }, action ? "Cancel" : "Close");
    this.yes = el(grave ? "button.main.grave-main" : "button.main", {}, action);
    this.buttons = el("div.row", {}, this.no, action && this.yes);
    this.form.onsubmit = (event) => {
      event.preventDefault();
      if (action && !this.send) this.submit(act);
    };
    this.form.oninput = ({ target }) => {
      this.edited ||= target instanceof Element && !target.matches("[type=search], [type=checkbox]");
      if (target instanceof HTMLElement) this.lastField = target;
      if (this.discarding) this.say();
    };
    this.form.onclick = ({ target }) => {
      // A link must not replace the page below the form.
      if (target instanceof Element) target.closest("a[href]")?.setAttribute("target", "_blank");
    };
    this.element.oncancel = (event) => {
      if (event.target !== this.element) return; // The chooser of a file was cancelled.
      event.preventDefault();
      this.cancel();
    };
    // A browser closes a dialog at the second Escape, whatever the page says.
    this.element.onclose = () => this.element.isConnected && !this.element.open && this.finish(false);
  }

  show() {
    if (suspended || this.element.open) return;
    if (hasStatus(this.error, 401)) this.say();
    document.body.append(this.element);
    this.element.showModal();
  }

  hide() {
    this.element.close();
    this.element.remove();
  }

  /** @param {boolean} done */
  finish(done) {
    if (!stack.includes(this)) return;
    stack.splice(stack.indexOf(this), 1);
    this.hide();
    if (!stack.length) refocus(this.opener);
    this.send?.cancel();
    if (this.send?.waiting) this.sign = report({ words: alreadySent, kind: "pending" });
    else this.resolve(done); // Otherwise submit resolves, because the change may still succeed.
  }

  /** @param {unknown[]} content */
  say(...content) {
    this.discarding = false;
    this.back.remove();
    if (this.yes.isConnected) this.no.textContent = "Cancel";
    fill(this.answer, content);
  }

  cancel() {
    this.send?.cancel();
    if (!this.edited || this.discarding) return this.finish(false);
    const sent = this.send?.waiting;
    const before = [...this.answer.childNodes];
    this.say(el("p.warn", { role: "alert" }, sent ? alreadySent : "Your input is not saved. Discard it?"));
    this.discarding = true;
    this.no.textContent = "Discard";
    if (sent) return this.no.focus();
    this.back.onclick = () => {
      this.say(before);
      (this.lastField?.isConnected ? this.lastField : this.no).focus();
    };
    this.no.before(this.back);
    this.back.focus();
  }

  /** @param {Act} act */
  async submit(act) {
    const values = /** @type {Values} */ (Object.fromEntries(new FormData(this.form)));
    const send = new Sender();
    this.send = send;
    this.yes.ariaBusy = "true";
    this.say();
    markFields(this.form, []);
    clearResults();
    const { value, error, cancelled } = await run(() => act(values, send), send);
    this.send = undefined;
    this.error = error;
    this.yes.ariaBusy = null;
    this.sign?.remove();
    const open = stack.includes(this);
    if (!open) this.resolve(!error && typeof value !== "function" && !(value instanceof Element));
    if (error && !open) reportError(error);
    else if (cancelled) this.answer.prepend(el("p", {}, error?.message));
    else if (error) this.complain(error);
    else if (value instanceof Element) this.say(value);
    else if (typeof value === "function") await this.proceed(value, send);
    else this.succeed(value);
  }

  /** @param {import("./results.js").Result | string | void} result */
  succeed(result) {
    this.finish(true);
    if (result) report(result);
  }

  /**
   * @param {() => Promise<boolean>} next
   * @param {Sender} send
   */
  async proceed(next, send) {
    if (send.signal.aborted) return;
    this.hide();
    if (await next()) this.finish(true);
    else if (stack.includes(this)) this.show();
  }

  /** @param {Error} error */
  complain(error) {
    const fields = error instanceof Refused ? error.fields : [];
    const others = markFields(this.form, fields);
    const further = others.filter((text) => text && !error.message.includes(text));
    const general = others.length > 0 || fields.length === 0;
    this.say(
      general && problem(error),
      further.map((text) => el("p", {}, text)));
    /** @type {HTMLElement} */ (this.form.querySelector("[aria-invalid]") ?? this.yes).focus();
  }
}

const alreadySent = "The change was already sent, so it cannot be cancelled. Waiting for its result…";

/**
 * markFields shows each validation error next to its field, and returns the errors that belong to no field.
 * @type {(form: HTMLElement, complaints: Refused["fields"]) => string[]}
 */
function markFields(form, complaints) {
  for (const old of form.querySelectorAll(".wrong")) old.remove();
  for (const input of form.querySelectorAll("[aria-invalid]")) input.removeAttribute("aria-invalid");
  const others = [];
  for (const { field, description } of complaints) {
    const input = form.querySelector(`[name="${CSS.escape(field)}"]:not([type=hidden])`);
    const id = "wrong-" + field;
    if (!input) others.push(description);
    input?.setAttribute("aria-invalid", "true");
    input?.setAttribute("aria-describedby", id);
    input?.after(el("span.wrong", { id }, description));
  }
  return others;
}
