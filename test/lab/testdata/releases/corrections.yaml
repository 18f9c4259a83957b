# Wrong answers of the last release. Each entry has whole questions, and the right value for each path that differs.
# After a release, this list is empty. An entry looks like this:
#
# - why: A name may have parentheses, so the machine gets its script.
#   only: finalized    # or unfinalized; without this key, both copies must have the right values
#   questions: [http 10.67.2.10 boot.ipxe]
#   right: {/status: 200, /out/4: (absent)}
