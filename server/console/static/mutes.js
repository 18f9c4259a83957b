// The dialogs that mute an alarm and end a mute, and the list of the mutes whose alarms are not active.
import { may } from "./api.js";
import { ask } from "./dialog.js";
import { el, field, person } from "./dom.js";
import { when } from "./times.js";

/** @typedef {import("./alarms.js").Alarm} Alarm */
/** @typedef {{subject: string, end_time: string, reason: string, author: string}} Mute */

const hours = { "1 hour": 1, "8 hours": 8, "1 day": 24, "7 days": 168, "30 days": 720, "90 days": 2160 };

/** @param {Alarm} alarm */
export function askToMute({ subject, title }) {
  const durations = Object.entries(hours).map(([text, n]) =>
    el("option", { value: `${n * 3600}s`, selected: n === 24 }, text));
  return ask(
    `Mute "${title}"?`,
    [
      el("p", {},
        "The alarm stays visible, but no longer counts for the verdict, the checks and the alerts. " +
          "It returns when the time is over, or when it becomes more severe."),
      el("label", {}, "For", el("select", { name: "duration" }, durations)),
      field("reason", { required: true, example: "waits for a new disk" }, "Reason"),
    ],
    "Mute",
    async (values, send) => {
      await send.post("/v1/alarms:mute", { alarm: subject, ...values });
      return `The alarm of ${subject} is muted.`;
    },
  );
}

/** @param {Mute} mute */
export function askToUnmute({ subject }) {
  return ask(`End the mute of ${subject}?`, [], "Unmute", async (_, send) => {
    await send.post("/v1/alarms:unmute", { alarm: subject });
    return `The mute of ${subject} has ended.`;
  });
}

/**
 * idleMutes lists the mutes that no alarm shows, because the next failure would arrive muted.
 * @type {(mutes: Mute[], alarms: Alarm[]) => HTMLElement[]}
 */
export function idleMutes(mutes, alarms) {
  return mutes
    .filter((m) => !alarms.some((a) => a.mute?.subject === m.subject))
    .map((m) => {
      const button = el("button.plain",
        { "aria-label": `Unmute ${m.subject}`, onclick: () => askToUnmute(m) },
        "Unmute…");
      return el("p.faint.idle-mute", {},
        `○ ${m.subject} has no alarm now, but stays muted until `,
        `${when(m.end_time)}, by `,
        person(m.author),
        `: ${m.reason}. `,
        may("ROLE_OPERATOR", true) && button);
    });
}
