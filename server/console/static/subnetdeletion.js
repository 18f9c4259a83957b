// The dialogs that delete a subnet or a pool, and the way back.
import { all, consult, get } from "./api.js";
import { el, fill, many } from "./dom.js";
import { mainPart, partOf } from "./parts.js";
import { preview } from "./preview.js";
import { perform } from "./results.js";
import { changeOf } from "./subnetforms.js";

/** @typedef {import("./api.js").Message} Message */
/** @typedef {import("./action.js").Sender} Sender */

const atOnce = 5000; // maximum number of changes in one call

/**
 * recordsIn returns the reservations of a subnet that are neither in the configuration file nor in a source.
 * @type {(subnet: string) => Promise<Message[]>}
 */
const recordsIn = async (subnet) =>
  (await all("/v1/reservations", "reservations", { subnet })).filter((r) => Number(r.number) && !r.source);

/**
 * deleteRecords deletes the records that still exist.
 * @type {(records: Message[], send: Sender) => Promise<void>}
 */
async function deleteRecords(records, send) {
  const exists = new Set((await all("/v1/reservations", "reservations")).map((r) => r.number));
  const changes = records
    .filter((r) => exists.has(r.number))
    .map(({ number, record_revision }) => ({ reservation: { number, record_revision }, delete: true }));
  for (let first = 0; first < changes.length; first += atOnce) {
    await send.post("/v1/reservations:change", { changes: changes.slice(first, first + atOnce) });
  }
}

/**
 * deletion returns the argument of preview for a deletion. Its result has an Undo, which is refused after any
 * later revision of the same part.
 * @param {string} what
 * @param {string} path
 * @param {Message} request
 */
async function deletion(what, path, request) {
  const change = await changeOf(await consult(path, { ...request, delete: true }));
  const part = partOf(change.diff);
  const text = part === mainPart ? "The configuration" : `The part ${part}`;
  /**
   * @type {(fields: import("./preview.js").Fitting, send: Sender) => Promise<import("./results.js").Result>}
   */
  const apply = async (fields, send) => {
    const made = await send.post("/v1/config:apply", { ...change.request, ...fields });
    const before = fields.expected_revision;
    const undo = async (/** @type {Sender} */ again) => {
      if ((await get("/v1/config", { part })).revision.revision !== made.revision) {
        throw new Error(
          `${text} has changed again since the deletion. To restore the ${what}, ` +
            `copy it from revision ${before} under Settings, Configuration.`);
      }
      const comment = `undo the deletion of ${what}`;
      await again.post("/v1/config:rollback", {
        part,
        revision: before,
        expected_revision: made.revision,
        comment,
      });
      return `The ${what} was restored.`;
    };
    return { words: `The ${what} was deleted.`, undo };
  };
  return { ...change, title: `Delete the ${what}?`, action: "Delete", grave: true, apply };
}

/** @type {(prefix: string, pool: Message) => Promise<void>} */
export const deletePool = (prefix, pool) =>
  perform("Preparing the preview…", async () => {
    const change = await deletion(`pool ${pool.range}`, "/v1/subnets:draftPool", {
      prefix,
      pool: pool.range,
    });
    const note = el("p", {},
      "Clients cannot renew the addresses of this pool, unless they are reserved for them.");
    return () => preview({ ...change, note });
  });

/**
 * deleteSubnet deletes a subnet after a confirmation. Its reservations outside the configuration file stay,
 * unless the user checks a box. They are deleted last, so that a refused configuration loses none.
 * @param {Message} s
 */
export const deleteSubnet = (s) =>
  perform("Preparing the preview…", async () => {
    const change = await deletion(`subnet ${s.prefix}`, "/v1/subnets:draft", { prefix: s.prefix });
    let records = await recordsIn(s.prefix);
    const others = s.reservation_count - records.length;
    const box = el("input.check", { type: "checkbox", name: "delete_records" });
    const choice = el("div.gone", {});
    const amount = () => many(records.length, "reservation");
    const offer = () =>
      fill(choice,
        records.length > 0 && [
          el("p", {},
            `The subnet has ${amount()} outside the configuration file. Such reservations stay unless ` +
              "you check this box, but have no effect without their subnet."),
          el("label", {}, box, `Also delete ${amount()}, which neither Undo nor a rollback restores`),
        ],
      );
    offer();
    const note = [
      el("p", {},
        "Clients in this subnet will get no answer.",
        others > 0 &&
          ` ${many(others, "reservation")} of the configuration file or of a source will no longer apply.`),
      choice,
    ];
    const check = async () => {
      const numbers = () => records.map((r) => r.number).join();
      const seen = numbers();
      records = await recordsIn(s.prefix);
      if (numbers() === seen) return undefined;
      offer();
      return el("p.warn", { role: "alert" },
        `Nothing was deleted, because the subnet now has ${amount()} outside the file. Confirm again ` +
          `to go on.`);
    };
    /** @type {typeof change.apply} */
    const apply = async (fields, send) => {
      const result = await change.apply(fields, send);
      if (!records.length) return result;
      if (!box.checked) return { ...result, words: `${result.words} Kept: ${amount()} outside the file.` };
      try {
        await deleteRecords(records, send);
      } catch (e) {
        const remedy = "Some of its reservations may remain: delete them under Devices, Reservations.";
        return {
          ...result,
          kind: "problem",
          words: `${result.words} ${remedy} ${/** @type {Error} */ (e).message}`,
        };
      }
      return {
        ...result,
        words: `The subnet ${s.prefix} and ${amount()} were deleted. Undo restores only the subnet.`,
      };
    };
    return () => preview({ ...change, note, check, apply });
  });
