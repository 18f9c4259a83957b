# Values that differ although both releases are right. question, path and part are regular expressions.
# A mask ignores only the part of a value that matches part. Without part, the value is a duration, and may differ by
# as long as the test has run. A value must be in both answers, unless its mask is optional.
# With "only: finalized" or "only: unfinalized", a mask applies to that copy alone.

- why: Sentences for people may be reworded. Kea's texts are not masked, because programs match them.
  question: '^(dhcpctl|[A-Z]+) '
  path: '/(text|finding|summary|details|DETAILS|message|description|remedy|outcome_(meaning|remedy)|boot_story|confirmation|level_outlook|labelled/problem(#\d)?)$'
  part: '(?s)^\S+ \S+ \S+ .+'

# The upgrade itself
- why: The releases have different versions.
  path: '/(version|VERSION|extended|labelled/created)$'
  part: 'v\d+\.\d+\.\d+'
- why: The labels of this metric are the versions.
  path: '^/port67_build_info\{'
  optional: true
- why: The new release supports a higher feature level.
  path: '/((nodes/0|node|programs/0)/level|level_common|SUPPORTS-LEVEL|labelled/feature level)$'
  part: '\d+'
- why: The new release asks the operator to finalize the upgrade.
  only: unfinalized
  path: '/(upgrade_unfinished|findings/versions)$'
  optional: true
- why: Finalizing raises the feature level.
  only: finalized
  question: 'status|^GET /v1/cluster$'
  path: '^/out/level$'
  part: '\d+'
- why: Finalizing adds an audit record to the 21 records of history.txt.
  only: finalized
  question: '^(dhcpctl audit list|GET /v1/audit$)'
  path: '^/out/(records/)?22$'
  optional: true
- why: The export ends with the same record.
  only: finalized
  question: '^GET /v1/audit:export'
  path: '^/out/11$'
  optional: true

# Alarms
- why: An alarm links to the section of the manual that has its remedy, and the manual is part of each release.
  path: '/page$'
  part: '[\w/-]+\.md(#[\w-]+)?'

# The clock
- why: Kea's lifetime of a stored lease includes the time for which the copy was stopped.
  question: '^kea[46] lease'
  path: '/(valid|preferred)-lft$'
- why: An exported lease ends after its grace period. In the last release, it ends with its booking.
  question: 'export kea leases'
  path: '^/out/\d+$'
  part: ',\d+,\d{10},'
- why: Ages grow with the clock.
  path: '/(age|check_age|last_message|uptime|reload|cluster_clock|SEEN|LAST MESSAGE|entries/[^/]+/duration)$|^/port67_cluster_time_seconds'
- why: These sentences contain an age.
  path: '/LAST-MESSAGE$'
  part: '\d+ (s|min) ago'
- why: Leasequery and keep-expiry report the remaining time.
  question: '^dhcp4 (query|bulk|(request|bind) .. giaddr=10.70.2.1)'
  path: '/(51|58|59|91|153)$'
- why: The serial number of a zone follows the clock.
  question: '^dns '
  path: '^/\d+$'
  part: 'hostmaster\.dhcp\.example\.org\. \d+'
- why: An alarm begins before or after the node's first check.
  path: '/(may_be_older|AGE)$'
  part: 'true|false|>?\d\w+'
- why: The history has a short alarm only if the node has checked at that moment.
  question: '^GET /v1/alarms/history'
  path: '^/out/entries/[^/]+$'
  optional: true
- why: The history has an alarm as it was at the moment of a check.
  question: '^GET /v1/alarms/history'
  path: '^/out/entries/subnet_full(#\d)?/(alarm/(client|outcome|device_count|severity)|count|end_time|spans/\d+)$'
  part: '.+'
  optional: true
- why: The node samples the usage of pools at fixed times of the day.
  path: '/(samples/\d+(/\w+)?|forecast/observed|OBSERVED)$'
  part: '.+'
  optional: true

# The log
- why: The leader also writes entries on a timer, so the positions in the log differ.
  path: '/((log|applied|commit)_index|out/index|INDEX|POSITION|labelled/log|events/0/id)$|^/port67_\w+_index$'
  part: '\d+'
- why: A backup names its position in the log.
  path: '/labelled/contains$'
  part: 'log index \d+'
- why: The digest of the state covers times.
  question: 'status|^GET /v1/cluster'
  path: '/digest$'
  part: '[0-9a-f]+'

# Measurements and random values
- why: These values measure the machine.
  path: '^/out/(answer_time|sync_time|free_bytes)$'
  part: '[\d.]+'
- why: These metrics measure the machine, the clock, or the entries in the log.
  path: '^/port67_(exchange_seconds_(bucket|sum)|raft_(batch_commands|commit_seconds|fsync_seconds)_|disk_free_bytes|(certificate_left|commit_time|lease_log_behind|receiver_behind|raft_snapshot_age)_seconds)'
  part: '.+'
- why: The host of the clients answers for most of the subnet, which the last release notices only after many pings.
  path: '^/port67_probes_total\{result="(in_use|disbelieved)"\}'
  part: '\d+'
- why: While a receiver has no key, its deliveries fail as often as the node tries them.
  path: '^/port67_receiver_events_total\{receiver="ipam",result="failed"\}'
  part: '\d+'
  optional: true
- why: Each node is another process.
  path: '/arguments/pid$'
  part: '\d+'
- why: Secrets are random.
  question: '^POST /v1/login'
  path: '^/out/(token|url)$'
  part: 'p67_[\w-]{43}'
