# Alerts for Prometheus. The job that scrapes the nodes must be named port67:
#
#   scrape_configs:
#     - job_name: port67
#       static_configs: [{targets: ["n1.example.org:6703", "n2.example.org:6703", "n3.example.org:6703"]}]
#   rule_files: [alerts.yaml]
#
# If the job has several clusters, give the targets of each cluster the label cluster, as in labels: {cluster: east}.
#
# The first group repeats the verdict of the nodes: its alerts have the labels kind and severity of dhcpctl alarm list,
# and a muted alarm fires none. The second group has what only a view from outside, or over time, can tell.
#
# Sites route and silence alerts by their labels, so an alert never loses a label. port67_problems decides
# whether an alert fires, and port67_problem_details supplies the node and the object. More labels on
# port67_problems would split the series that sites already read. Metrics such as port67_disk_free_bytes
# cannot supply the labels, because they do not show which of two disks is muted.
#
# The rules tell clusters apart by the target label "cluster". An ID from the nodes would be missing when all
# of them are down. Grouping by all labels except "instance" would split a cluster whose targets name their
# room or pod, so one stopped node would count as a stopped cluster. Only Port67QuorumLost and Port67AllDown
# also use such groups, if a group has enough targets for all voters, and at least three.
#
# Alertmanager notifies at once only about a new set of labels, so the label "subject" gives each alarm its
# own alert. A subject can contain an address from the network, so only the 32 oldest alarms of a kind and
# severity export their subject.
groups:
  - name: port67-problems
    rules:
      # A node that is cut off believes that the quorum is lost, so it counts only if no node has a quorum.
      - record: job:port67_problems:max
        expr: >-
          max by (job, cluster, kind, severity) (port67_problems{muted="false"} unless on (job, cluster, instance)
          (port67_raft_failure_tolerance < 0 and on (job, cluster) max by (job, cluster) (port67_raft_failure_tolerance) >= 0))

      # The same problems with the labels of their target and object. The nodes learn of the end of an alarm at
      # different times, so the last labels stay for a moment.
      - record: instance:port67_problems:details
        expr: >-
          (port67_problem_details or on (job, cluster, kind, severity) last_over_time(port67_problem_details[2m]))
          and on (job, cluster, kind, severity) job:port67_problems:max
          or on (job, cluster, kind, severity) job:port67_problems:max

      # One series for each alarm, so that a standing alarm does not hide a second one of its kind.
      - record: subject:port67_problems:max
        expr: >-
          max by (job, cluster, kind, severity, subject) (instance:port67_problems:details unless on (job, cluster, instance)
          (port67_raft_failure_tolerance < 0 and on (job, cluster) max by (job, cluster) (port67_raft_failure_tolerance) >= 0))
          or on (job, cluster, kind, severity) job:port67_problems:max

      # Targets that have the same labels, and are enough for a whole cluster. With them, the two most urgent alerts
      # work even if another label than cluster tells the clusters apart.
      - record: targets:port67:count
        expr: >-
          count without (instance) (up{job="port67"}) >= 3 unless count without (instance) (up{job="port67"})
          < on (job, cluster) group_left () max by (job, cluster) (port67_raft_voters)

      - alert: Port67QuorumLost
        expr: >-
          max without (instance, muted) (port67_problems{kind=~"quorum_lost|no_leader|log_unapplied", muted="false"})
          and ignoring (kind, severity) (targets:port67:count and max without (instance) (port67_raft_failure_tolerance) < 0)
          or on (job, cluster, kind) job:port67_problems:max{kind=~"quorum_lost|no_leader|log_unapplied"}
        for: 30s
        annotations:
          summary: The quorum is lost
          description: &status dhcpctl status shows the problem and its remedy, on any node.

      - alert: Port67CommitsNothing
        expr: job:port67_problems:max{kind="commits_stalled"}
        for: 15s
        annotations: {summary: The cluster commits nothing, description: *status}

      - alert: Port67OldCluster
        expr: job:port67_problems:max{kind=~"old_cluster|new_cluster"}
        for: 15s
        annotations: {summary: A node of the old cluster is running, description: *status}

      - alert: Port67NoConfig
        expr: instance:port67_problems:details{kind="no_configuration"}
        for: 5m
        annotations: {summary: The cluster has no configuration, description: Apply a configuration with dhcpctl config apply FILE.}

      - alert: Port67DiskFull
        expr: instance:port67_problems:details{kind=~"disk_full|disks_full"}
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "A disk is nearly full{{ with $labels.instance }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67SubnetDeserted
        expr: subject:port67_problems:max{kind="link_deserted"}
        for: 2m
        annotations: {summary: "No node serves the link of a subnet{{ with $labels.subject }}: {{ . }}{{ end }}", description: *status}

      # reason is the outcome of the clients' recent messages, or exhausted if no client has asked.
      - alert: Port67PoolExhausted
        expr: >-
          subject:port67_problems:max{kind=~"subnet_full|pool_full"} * on (job, cluster) group_left (reason)
          group by (job, cluster, reason) (increase(port67_allocation_failures_total{reason="exhausted"}[5m]) > 0)
          or subject:port67_problems:max{kind=~"subnet_full|pool_full"} * on (job, cluster) group_left (reason)
          group by (job, cluster, reason) (increase(port67_allocation_failures_total{reason="exhausted_told"}[5m]) > 0)
          or on (job, cluster, kind)
          label_replace(subject:port67_problems:max{kind=~"subnet_full|pool_full"}, "reason", "exhausted", "", "")
        annotations: {summary: "A pool is full{{ with $labels.subject }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67ClientsUnserved
        expr: >-
          max by (job, cluster, kind, severity, subject, outcome)
          (instance:port67_problems:details{kind=~"offers_lost|link_unserved|unknown_link|relay_refused"})
          or subject:port67_problems:max{kind="foreign_server"} * on (job, cluster) group_left (outcome)
          group by (job, cluster, outcome) (port67_unserved_links{outcome="other_server"} > 0)
        for: 2m
        annotations: {summary: "Clients of a link get no address{{ with $labels.outcome }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67ForeignServer
        expr: max by (job, cluster, kind, severity, subject, interface) (instance:port67_problems:details{kind="foreign_server"})
        annotations: {summary: "Another DHCP server answers{{ with $labels.interface }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67SharedAddress
        expr: subject:port67_problems:max{kind=~"address_shared|addresses_shared"}
        annotations: {summary: "Several machines use the same address{{ with $labels.subject }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67Recovers
        expr: job:port67_problems:max{kind=~"recovering|recovery_running", severity!="notice"}
        for: 15m
        annotations: {summary: The cluster is recovering after a restore, description: *status}

      - alert: Port67NoMargin
        expr: job:port67_problems:max{kind="no_margin"}
        for: 10m
        annotations: {summary: One more failure stops new leases, description: *status}

      - alert: Port67ArbiterFails
        expr: job:port67_problems:max{kind="arbiter_failing"}
        annotations: {summary: A node cannot use the arbiter, description: *status}

      - alert: Port67CallsFail
        expr: subject:port67_problems:max{kind="calls_fail"}
        for: 1m
        annotations: {summary: "Some nodes cannot call a running node{{ with $labels.subject }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67OffersUntaken
        expr: instance:port67_problems:details{kind="offers_untaken"}
        for: 10m
        annotations: {summary: "The replies of a node do not reach clients{{ with $labels.instance }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67SubnetDependsOnOneNode
        expr: subject:port67_problems:max{kind="link_at_risk"}
        for: 10m
        annotations: {summary: "Clients reach only one node or one room{{ with $labels.subject }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67RoomHasTooManyVotes
        expr: subject:port67_problems:max{kind="room_at_risk"}
        for: 1h
        annotations: {summary: "The loss of one room stops new leases{{ with $labels.subject }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67InterfaceUnserved
        expr: instance:port67_problems:details{kind="interface_unserved"}
        for: 5m
        annotations: {summary: "A node does not serve an interface{{ with $labels.instance }}: {{ . }}{{ end }}{{ with $labels.interface }}, {{ . }}{{ end }}", description: *status}

      - alert: Port67BootFilesMissing
        expr: instance:port67_problems:details{kind="boot_files_missing"}
        for: 1m
        annotations: {summary: "A node lacks boot files{{ with $labels.instance }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67SourceStale
        expr: subject:port67_problems:max{kind="source_stale"}
        for: 1m
        annotations: {summary: "Reservations do not follow their inventory{{ with $labels.subject }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67SyncStale
        expr: subject:port67_problems:max{kind="sync_stale"}
        for: 1m
        annotations: {summary: "The runs of dhcpctl sync fail or have stopped", description: *status}

      - alert: Port67NamesNotWritten
        expr: max by (job, cluster, kind, severity, zone) (instance:port67_problems:details{kind="zone_failing"})
        annotations: {summary: "Client names are not written to a zone{{ with $labels.zone }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67DiskFillsUp
        expr: instance:port67_problems:details{kind=~"disk_low|disk_full"}
        for: 5m
        annotations: {summary: "The disk of a node is filling up{{ with $labels.instance }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67EventsNotSent
        expr: max by (job, cluster, kind, severity, receiver) (instance:port67_problems:details{kind="receiver_failing"})
        annotations: {summary: "A receiver is not getting events{{ with $labels.receiver }}: {{ . }}{{ end }}", description: *status}

      - alert: Port67CertificateEnds
        expr: instance:port67_problems:details{kind="certificate_expires"}
        for: 1h
        annotations: {summary: "The certificate of a node expires soon{{ with $labels.instance }}: {{ . }}{{ end }}", description: *status}

      # Every other kind, including those of later releases.
      - alert: Port67Problem
        expr: subject:port67_problems:max{severity!="notice"} unless on (job, cluster, kind) ALERTS{alertname!="Port67Problem"}
        for: 1m
        annotations: {summary: "The nodes report the problem {{ $labels.kind }}{{ with $labels.subject }}: {{ . }}{{ end }}", description: *status}

  - name: port67
    rules:
      - alert: Port67NodeDown
        expr: >-
          up{job="port67"} == 0 unless on (job, cluster) count by (job, cluster) (up{job="port67"} == 0) <=
          max by (job, cluster) (port67_problems{kind="node_not_responding", muted="true"})
        for: 2m
        labels: {severity: warning, kind: node_not_responding}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: >-
            The other nodes serve this node's clients, provided that the clients' messages reach them. Start port67d
            on the node. If port67d does not start, read its log.

      - alert: Port67AllDown
        expr: >-
          sum without (instance) (up{job="port67"}) == 0 and targets:port67:count
          or on (job, cluster) sum by (job, cluster) (up{job="port67"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: All nodes are not responding
          description: >-
            No client is served, unless the nodes are running and Prometheus cannot reach them. Start port67d. If it
            does not start, read its log.

      - alert: Port67ClustersMixed
        expr: sum by (job, cluster) (port67_raft_leader) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The alerts cannot tell several clusters apart
          description: >-
            A healthy cluster can hide the problems of another cluster. Give the targets of each cluster their own value
            of the label cluster, and scrape each node only once.

      - alert: Port67CutOff
        expr: port67_raft_failure_tolerance < 0 unless on (job, cluster) max by (job, cluster) (port67_raft_failure_tolerance) < 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the other nodes"
          description: >-
            The node renews leases only within their bookings, and assigns no addresses to new clients. Check the
            network between the nodes.

      - alert: Port67Diverged
        expr: max by (job, cluster) (port67_state_diverged) == 1
        labels: {severity: warning}
        annotations:
          summary: Replicated state differs between nodes
          description: >-
            A node whose state differs from that of the majority stops serving clients. dhcpctl node list shows which
            node has stopped. Keep that node's data folder for a bug report, remove the node, and join it again. Then
            restart the other nodes one at a time to clear this alert.

      # A pool of one address or prefix is full whenever its device works.
      - alert: Port67PoolNearlyFull
        expr: >-
          max by (job, cluster, subnet, pool) (port67_pool_used_addresses) /
          max by (job, cluster, subnet, pool) (port67_pool_addresses > 1) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Pool {{ $labels.pool }} is {{ $value | humanizePercentage }} full"
          description: >-
            When the pool is full, new clients will get no address unless another pool is open to them. Enlarge the
            pool, or shorten the lease time. dhcpctl subnet list estimates when the subnet will be full.

      - alert: Port67EventsLost
        expr: sum by (job, cluster, receiver) (increase(port67_receiver_events_total{result=~"refused|lost"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Events for the receiver {{ $labels.receiver }} were lost"
          description: >-
            The receiver refused the events, or was unreachable for longer than the nodes' history reaches back. The
            leader's log shows the reason. The receiver should list the leases and reservations again.

      - alert: Port67Overloaded
        expr: >-
          sum without (type, outcome) (rate(port67_packets_total{outcome="overloaded"}[5m])) > 1 or
          rate(port67_socket_overflows_total[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops messages from clients"
          description: >-
            The node receives more messages than it can handle. Find the sender with dhcpctl capture, and set a
            suitable rate under the key limits in the configuration.

      - alert: Port67NotSent
        expr: sum without (type, outcome) (rate(port67_packets_total{outcome="send_failed"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot send replies"
          description: >-
            Some clients get no reply from this node. Run dhcpctl doctor or read the node's log for the
            reason, and check the node's interfaces, firewall and routes to the relay agents.

      - alert: Port67SlowAnswers
        expr: >-
          histogram_quantile(0.95, sum without (type)
          (rate(port67_exchange_seconds_bucket{type=~"discover|request"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers slowly"
          description: >-
            More than 5 % of the node's DISCOVER and REQUEST exchanges take longer than one second. Check the node's
            disk and load, and the network between the nodes.

      - alert: Port67SlowDisk
        expr: histogram_quantile(0.99, rate(port67_raft_fsync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: >-
            A slow disk can delay new leases and cause a change of leader. Find out which other programs write to the
            disk.

      # Each change is counted twice (leader lost, new leader), and an upgrade of three nodes may cause three changes.
      - alert: Port67LeaderUnsteady
        expr: max by (job, cluster) (increase(port67_raft_leader_changes_total[15m])) > 8
        labels: {severity: warning}
        annotations:
          summary: The leader changes too often
          description: >-
            New clients have to wait during each election. Check the nodes' disks and the network between the nodes.

      - alert: Port67Behind
        expr: max by (job, cluster) (port67_raft_lag_entries) > 8192
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node is far behind the others
          description: >-
            dhcpctl cluster status shows which node is behind. If that node is running, check its disk and network,
            and restart it.

      - alert: Port67Anomaly
        expr: max by (job, cluster) (increase(port67_anomalies_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The Raft log contains an invalid command
          description: >-
            The command was refused. The cause is a bug or a compromised node. Please report the problem with the logs
            of all nodes.

      - alert: Port67Panicked
        expr: sum without (type, outcome) (increase(port67_packets_total{outcome="panicked"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} panicked while handling a message"
          description: >-
            The message was dropped, and the node keeps running. Please report the bug with the node's log, which
            contains the message.

      - alert: Port67LeaseLogNotWritten
        expr: port67_lease_log_behind_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its lease log"
          description: >-
            DHCP clients are not affected. The node's own log shows the reason. Missing entries are written later,
            provided that the node's history still contains them.
