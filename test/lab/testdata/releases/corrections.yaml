# Wrong answers of the last release. Each entry has whole questions, and the right value for each path that differs.
# After a release, this list is empty. An entry looks like this:
#
# - why: A name may have parentheses, so the machine gets its script.
#   only: finalized    # or unfinalized; without this key, both copies must have the right values
#   questions: [http 10.67.2.10 boot.ipxe]
#   right: {/status: 200, /out/4: (absent)}

- why: A site can set the option codes that ordinary replies do not need.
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
