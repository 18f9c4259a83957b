# Wrong answers of the last release. Each entry has whole questions, and the right value for each path that differs.
# After a release, this list is empty. An entry looks like this:
#
# - why: A name may have parentheses, so the machine gets its script.
#   only: finalized    # or unfinalized; without this key, both copies must have the right values
#   questions: [http 10.67.2.10 boot.ipxe]
#   right: {/status: 200, /out/4: (absent)}

- why: A released address counts as assigned while it is booked, because no other client can get it.
  questions: [kea4 stat-lease4-get]
  right:
    /out/0/arguments/result-set/rows/0/2: 8
    /out/0/arguments/result-set/rows/0/3: 8

- why: The same, for the subnet and its pool.
  questions: [kea4 statistic-get-all]
  right:
    /out/0/arguments/subnet[7].assigned-addresses/0/0: 9
    /out/0/arguments/subnet[7].cumulative-assigned-addresses/0/0: 8
    /out/0/arguments/subnet[7].pool[0].assigned-addresses/0/0: 8
    /out/0/arguments/subnet[7].pool[0].cumulative-assigned-addresses/0/0: 7
