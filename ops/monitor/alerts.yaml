# Alerts for Prometheus. The job that scrapes the nodes is called port67:
#
#   scrape_configs:
#     - job_name: port67
#       static_configs: [{targets: ["n1.example.org:6703", "n2.example.org:6703", "n3.example.org:6703"]}]
#   rule_files: [alerts.yaml]
#
# Critical: clients are not served, or soon will not be. Warning: look at it within a day.
groups:
  - name: port67
    rules:
      - alert: Port67NodeDown
        expr: up{job="port67"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down or unreachable"
          description: The other nodes serve its clients. Start port67d there; if it does not start, read its log.

      - alert: Port67AllDown
        expr: sum by (job) (up{job="port67"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: All nodes are down or unreachable
          description: >-
            No client is served, unless only Prometheus is cut off. Start port67d; if it does not start, read its
            log.

      # One node that sees no quorum is cut off; it is lost when none sees one.
      - alert: Port67QuorumLost
        expr: max by (job) (port67_raft_failure_tolerance) < 0 or max by (job) (port67_raft_leader_known) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no quorum
          description: >-
            New clients get no address, and existing leases expire one by one. Start nodes until a majority runs.

      # A quorum is there, or Port67QuorumLost would say it.
      - alert: Port67CommitsNothing
        expr: max by (job) (port67_impairments{kind="commits"}) > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: The cluster has a leader, but commits nothing
          description: >-
            New clients get no address. A leader that cannot commit stops by itself. If this one does not, restart it
            and read its log.

      - alert: Port67SubnetDeserted
        expr: max by (job) (port67_impairments{kind="subnet"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No node serves the link of a subnet
          description: >-
            Clients there get no address. dhcpctl cluster status names the subnet and the nodes that served it; check
            these nodes and their interfaces.

      - alert: Port67OffersUntaken
        expr: max by (instance) (port67_impairments{kind="offers"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Clients do not accept the offers of {{ $labels.instance }}"
          description: >-
            Check with dhcpctl capture whether its replies arrive, and whether another DHCP server answers first.

      - alert: Port67CutOff
        expr: port67_raft_failure_tolerance < 0 unless on (job) max by (job) (port67_raft_failure_tolerance) < 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear the other nodes"
          description: It renews leases, but new clients get no address from it. Check the network between the nodes.

      - alert: Port67NoMargin
        expr: max by (job) (port67_raft_failure_tolerance) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: If one more node fails, new clients get no address
          description: >-
            dhcpctl cluster status names the missing node. Start or replace it. A cluster of one or two nodes needs a
            third.

      - alert: Port67Diverged
        expr: max by (job) (port67_state_diverged) == 1
        labels: {severity: critical}
        annotations:
          summary: Replicated state differs between nodes
          description: >-
            dhcpctl node list names the wrong node; it has stopped serving. Keep its data folder for a bug report,
            remove the node, and let it join again. Then restart the other nodes one by one, which clears this alarm.

      - alert: Port67NoConfig
        expr: port67_config_revision == 0 and on (instance) port67_raft_leader_known == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no configuration"
          description: It answers no client. Apply a configuration with dhcpctl config apply FILE.

      - alert: Port67PoolExhausted
        expr: sum by (job, reason) (increase(port67_allocation_failures_total{reason=~"exhausted|exhausted_told"}[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: Clients get no address because a pool is exhausted
          description: dhcpctl subnet list names the pool; dhcpctl doctor says what would free addresses.

      - alert: Port67PoolNearlyFull
        expr: >-
          max by (job, subnet, pool) (port67_pool_used_addresses) /
          max by (job, subnet, pool) (port67_pool_addresses > 0) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Pool {{ $labels.pool }} is {{ $value | humanizePercentage }} full"
          description: Enlarge the pool, or shorten the lease time. dhcpctl subnet list estimates when it will be full.

      - alert: Port67ForeignServer
        expr: sum by (job, interface) (port67_foreign_servers{evidence="heard"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Another DHCP server answers on {{ $labels.interface }}"
          description: >-
            Clients may get unusable addresses from it. dhcpctl node foreign-servers shows its address. Switch it
            off, or add it to known-servers.

      - alert: Port67InterfaceUnserved
        expr: port67_interface_unserved > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} serves no client on {{ $labels.interface }}"
          description: dhcpctl doctor says why. Other nodes on that link serve its clients.

      - alert: Port67NamesNotWritten
        expr: >-
          sum by (job, zone) (port67_dns_names_waiting) > 0 unless
          sum by (job, zone) (increase(port67_dns_updates_total{result="written"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Names of clients are not written into the zone {{ $labels.zone }}"
          description: >-
            dhcpctl zone list says why, and dhcpctl zone check asks the DNS servers. Clients get their addresses all
            the same.

      - alert: Port67EventsNotSent
        expr: max by (job, receiver) (port67_receiver_behind_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The receiver {{ $labels.receiver }} does not get events"
          description: dhcpctl receiver list says why, and dhcpctl receiver test sends it one. Clients are served all the same.

      - alert: Port67EventsLost
        expr: sum by (job, receiver) (increase(port67_receiver_events_total{result=~"refused|lost"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Events for the receiver {{ $labels.receiver }} are lost"
          description: >-
            It refused them, or was away for longer than the history of the nodes reaches back. Have it read the lists of
            leases and reservations again. The log of the leader has the reason.

      - alert: Port67Overloaded
        expr: >-
          sum by (instance) (rate(port67_packets_total{outcome="overloaded"}[5m])) > 1 or
          sum by (instance) (rate(port67_socket_overflows_total[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops messages from clients"
          description: >-
            It receives more than it can handle. Find the sender with dhcpctl capture, and restrict it with limits in
            the configuration.

      - alert: Port67NotSent
        expr: sum by (instance) (rate(port67_packets_total{outcome="send_failed"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot send replies"
          description: Read its log. Check its interfaces, its firewall, and its routes to the relay agents.

      - alert: Port67SlowAnswers
        expr: >-
          histogram_quantile(0.95, sum by (instance, le)
          (rate(port67_exchange_seconds_bucket{type=~"discover|request"}[10m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers slowly"
          description: >-
            One client in twenty waits longer than a second. Check the node's disk and load, and the network between
            the nodes.

      - alert: Port67SlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(port67_raft_fsync_seconds_bucket[10m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: >-
            Every new lease waits for it, and the cluster may lose its leader. Find out what else writes to that
            disk.

      - alert: Port67DiskFillsUp
        expr: port67_disk_free_bytes < 16 * 2^30 and port67_disk_free_bytes / port67_disk_size_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is filling up"
          description: Free some space. When most nodes have less than 10 % left, new clients get no address.

      - alert: Port67DiskFull
        expr: >-
          port67_disk_free_bytes < 8 * 2^20 or
          port67_disk_free_bytes < 16 * 2^30 and port67_disk_free_bytes / port67_disk_size_bytes < 0.1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is almost full"
          description: >-
            Free some space now. If most nodes are this full, new clients get no address. A node that cannot write
            stops.

      - alert: Port67CertificateEnds
        expr: port67_certificate_left_seconds < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires soon"
          description: >-
            It was not renewed; the node's log says why. After it expires, browsers and dhcpctl refuse the node. DHCP
            clients are not affected.

      # A change counts twice, as no leader and as the next one, and an upgrade of three nodes may take three.
      - alert: Port67LeaderUnsteady
        expr: max by (job) (increase(port67_raft_leader_changes_total[15m])) > 8
        labels: {severity: warning}
        annotations:
          summary: The leader changes too often
          description: Check the network between the nodes, and their disks.

      - alert: Port67Behind
        expr: max by (job) (port67_raft_lag_entries) > 8192
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node is far behind the others
          description: dhcpctl cluster status names it. If it runs, check its disk and network, and restart it.

      - alert: Port67Recovers
        expr: max by (job) (port67_recovery_seconds) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The cluster is recovering after a restore from a backup
          description: >-
            New clients get no address until the recovery ends. docs/operations/backup.md says when you may end it
            early.

      - alert: Port67Anomaly
        expr: max by (job) (increase(port67_anomalies_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: The log contains an invalid command
          description: >-
            The command was refused. The cause is a bug or a compromised node. Please report it with the logs of all
            nodes.

      - alert: Port67Panicked
        expr: sum by (instance) (increase(port67_packets_total{outcome="panicked"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} panicked while handling a message"
          description: The message was dropped, and the node goes on. Its log contains the message; please report it.

      - alert: Port67LeaseLogNotWritten
        expr: port67_lease_log_behind_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its lease log"
          description: >-
            The node's own log says why. Missing entries are written later, as long as the node's history still
            contains them.
