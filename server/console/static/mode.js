// The mode of the console. The console address of a simulated site answers the request for this file itself,
// with true.

/**
 * @type {boolean} simulated is true if the cluster serves a simulated site, which has controls below /dev.
 */
export const simulated = false;
