# Wrong answers of the last release. Each entry has whole questions, and the right value for each path that differs.
# After a release, this list is empty. An entry looks like this:
#
# - why: A name may have parentheses, so the machine gets its script.
#   only: finalized    # or unfinalized; without this key, both copies must have the right values
#   questions: [http 10.67.2.10 boot.ipxe]
#   right: {/status: 200, /out/4: (absent)}

- why: A site can set the option codes that ordinary replies do not need. The default ping is not "off".
  questions: ['GET /v1/options?prefix=10.67.0.0/16']
  right:
    /out/options/77: (present)
    /out/options/91: (present)
    /out/options/92: (present)
    /out/options/93: (present)
    /out/options/94: (present)
    /out/options/151: (present)
    /out/options/152: (present)
    /out/options/153: (present)
    /out/options/154: (present)
    /out/options/155: (present)
    /out/options/156: (present)
    /out/options/157: (present)
    /out/options/161: (present)
    /out/options/221: (present)
    /out/inherited/values/probe.icmp: (absent)
- why: The default ping is not "off", so probe.icmp has no value unless a key of probe is set.
  questions: ["dhcpctl subnet show 'Annex (old)' -o json"]
  right: {/out/settings/values/probe.icmp: (absent)}
- why: The API reports probe.icmp in the same way.
  questions: [GET /v1/subnets/10.67.0.0/16]
  right: {/out/subnet/settings/values/probe.icmp: (absent)}
- why: The host of the clients answers for most of the subnet, so its answers keep no address from a client.
  questions: ['sh sh offer.sh 70 # after the deletion']
  right: {/out/1: 10.67.1.19}
- why: The former names of failure_tolerance and rebuild_commands are removed.
  questions: [dhcpctl status -o json, dhcpctl cluster status -o json, GET /v1/cluster]
  right: {/out/losses_bearable: (absent), /out/way_back: (absent)}
