// The parts of the configuration: the main text, and the named texts with histories of their own.
import { known } from "./api.js";
import { el } from "./dom.js";

/** @typedef {{name: string, revision: {revision: string}}} Part A ConfigPart of the API. */

export const mainPart = "main";

/**
 * listParts returns the main text and the named parts. The list is empty if there is no configuration.
 * @type {(signal?: AbortSignal) => Promise<Part[]>}
 */
export const listParts = async (signal) => (await known("/v1/config/parts", {}, signal)).parts;

/**
 * partOf returns the part that a compared text or rollback would write. The node reads the key part, so the
 * console needs no parser for YAML.
 * @param {{parts?: string[]}} diff
 */
export const partOf = (diff) => diff.parts?.[0] ?? mainPart;

/** @param {string} part */
export const describePart = (part) => (part === mainPart ? "the main text" : `part ${part}`);

/**
 * partOptions returns the options of a choice of part.
 * @type {(names: string[]) => HTMLElement[]}
 */
export const partOptions = (names) => names.map((name) => el("option", { value: name }, name));
