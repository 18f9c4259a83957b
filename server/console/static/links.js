// The links between the pages.

/** deviceOf returns the link to the device that a text finds. */
export const deviceOf = (what) => "#/device/" + encodeURIComponent(what);

/** pageOf returns the link to the page of an address, or of a delegated prefix such as 2001:db8:1000:ab00::/56. */
export const pageOf = (address) => "#/leases/" + encodeURIComponent(address);

export const pageOfNode = (n) => "#/nodes/" + n.id;

export const pageOfSubnet = (prefix) => "#/subnets/" + prefix;

/** pageOfPool returns the link to a pool on the page of its subnet. */
export const pageOfPool = (prefix, range) => `${pageOfSubnet(prefix)}?pool=${range}`;

/** devicesOf returns the link to the list of devices, with filters such as subnet and state. */
export const devicesOf = (filters) => "#/devices?" + new URLSearchParams(Object.entries(filters).filter(([, value]) => value));

/** leasesOf returns the link to the leases of a subnet. */
export const leasesOf = (prefix) => "#/leases?subnet=" + prefix;
