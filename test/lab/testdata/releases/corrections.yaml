# Wrong answers of the last release. Each entry has whole questions, and the right value for each path that differs.
# After a release, this list is empty. An entry looks like this:
#
# - why: A name may have parentheses, so the machine gets its script.
#   only: finalized    # or unfinalized; without this key, both copies must have the right values
#   questions: [http 10.67.2.10 boot.ipxe]
#   right: {/status: 200, /out/4: (absent)}

- why: A file does not lift the block, so the note about files is gone.
  questions: ['POST /v1/devices:draftBlock {"device": "02:67:00:00:00:a1", "reason": "lost"}']
  right: {/out/notes/2: (absent)}

- why: &noClient An address that was taken out of service while it was unused has no client.
  questions: ['dhcpctl lease quarantine 10.67.1.50 -o json', 'POST /v1/leases/10.67.1.51:quarantine {}']
  right: {/out/lease/client: '""'}
- why: *noClient
  questions: ['GET /v1/leases?page_size=200']
  right: {/out/leases/9/client: '""'}
- why: *noClient
  questions: ['GET /v1/leases?page_size=100']
  right: {/out/leases/10/client: '""'}
