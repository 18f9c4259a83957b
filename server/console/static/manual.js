// Links to the manual, which the node serves itself. A test follows every quoted path of a page in the
// scripts.
import { el } from "./dom.js";

/**
 * topics has the page of the manual for each page of the console.
 * @type {Record<string, string>}
 */
const topics = {
  doctor: "operations/diagnosis.md#doctor-what-is-wrong",
  devices: "operations/console.md#the-list-of-devices",
  leases: "operations/leases.md",
  reservations: "operations/reservations.md",
  blocked: "operations/classes.md#blocking-a-device",
  names: "operations/names.md",
  explain: "operations/diagnosis.md#explain-why-a-client-gets-this-answer",
  device: "operations/diagnosis.md#a-client-has-no-address",
  subnets: "operations/changes.md#adding-a-vlan-or-subnet",
  map: "operations/leases.md#status",
  events: "operations/events.md",
  history: "alarms.md#history",
  audit: "operations/access.md#audit-trail",
  configuration: "operations/configuration.md",
  nodes: "operations/install.md#adding-or-removing-a-node",
  accounts: "operations/access.md",
};

/**
 * manual creates a link to a page below docs. The page opens in another tab, so that a form keeps its input.
 * @param {string} page
 * @param {string} words
 */
export const manual = (page, words) => el("a.manual", { href: "/manual/" + page, target: "_blank" }, words);

/**
 * helpOn returns the address of the manual for a page of the console.
 * @param {string} name
 */
export const helpOn = (name) => "/manual/" + (topics[name] ?? "operations/README.md");
