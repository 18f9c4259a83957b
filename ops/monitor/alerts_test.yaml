# Unit tests for alerts.yaml. make alerts runs them with promtool test rules.
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: all is well
    interval: 30s
    input_series:
      - {series: 'up{job="port67", instance="n1"}', values: 1x60}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="n1"}', values: 1x60}
      - {series: 'port67_raft_leader_known{job="port67", instance="n1"}', values: 1x60}
      - {series: 'port67_config_revision{job="port67", instance="n1"}', values: 4x60}
      - {series: 'port67_pool_used_addresses{job="port67", subnet="10.67.0.0/16", pool="a"}', values: 50x60}
      - {series: 'port67_pool_addresses{job="port67", subnet="10.67.0.0/16", pool="a"}', values: 100x60}
    alert_rule_test:
      - {eval_time: 25m, alertname: Port67NodeDown}
      - {eval_time: 25m, alertname: Port67QuorumLost}
      - {eval_time: 25m, alertname: Port67NoMargin}
      - {eval_time: 25m, alertname: Port67NoConfig}
      - {eval_time: 25m, alertname: Port67PoolNearlyFull}
      - {eval_time: 25m, alertname: Port67PoolExhausted}
  - name: all nodes are down
    interval: 30s
    input_series:
      - {series: 'up{job="port67", instance="n1"}', values: 1x10 0x10}
      - {series: 'up{job="port67", instance="n2"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 5m, alertname: Port67AllDown}
      - eval_time: 8m
        alertname: Port67AllDown
        exp_alerts:
          - exp_labels: {severity: critical, job: port67}
            exp_annotations:
              summary: All nodes are not responding
              description: >-
                No client is served, unless the nodes are running and Prometheus cannot reach them. Start port67d. If
                it does not start, read its log.
  - name: nodes are upgraded, one after the other, each while it leads
    interval: 30s
    input_series:
      - {series: 'port67_raft_leader_changes_total{job="port67", instance="n1"}', values: 1x9 3x3 1x3 3x3 5x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: Port67LeaderUnsteady}
      - {eval_time: 12m, alertname: Port67LeaderUnsteady}
  - name: a quiet site was slow for three minutes
    interval: 1m
    input_series:
      - {series: 'port67_exchange_seconds_bucket{job="port67", instance="n1", type="request", le="0.5"}', values: 0+1x20}
      - {series: 'port67_exchange_seconds_bucket{job="port67", instance="n1", type="request", le="2.5"}', values: 0+1x20}
      - {series: 'port67_exchange_seconds_bucket{job="port67", instance="n1", type="request", le="+Inf"}', values: 0+9x3 28+1x16}
    alert_rule_test:
      - {eval_time: 11m, alertname: Port67SlowAnswers}
  - name: one node is cut off
    interval: 1m
    input_series:
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="n1"}', values: 0x20}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="n3"}', values: -1x20}
      - {series: 'port67_problems{job="port67", instance="n3", kind="quorum_lost", severity="critical", muted="false"}', values: 1x20}
    promql_expr_test:
      - eval_time: 5m
        expr: count by (alertname, kind, severity) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67CutOff", severity="warning"}', value: 1}
  - name: the quorum is lost
    interval: 1m
    input_series:
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="n1"}', values: -1x20}
      - {series: 'port67_problems{job="port67", instance="n1", kind="quorum_lost", severity="critical", muted="false"}', values: 1x20}
    promql_expr_test:
      - eval_time: 5m
        expr: count by (alertname, kind, severity) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67QuorumLost", kind="quorum_lost", severity="critical"}', value: 1}
  - name: an alarm fires one alert with its severity, whichever nodes know it
    interval: 1m
    input_series:
      - {series: 'port67_problems{job="port67", instance="n1", kind="subnet_full", severity="critical", muted="false"}', values: 1x20}
      - {series: 'port67_problems{job="port67", instance="n2", kind="subnet_full", severity="critical", muted="false"}', values: 1x20}
      - {series: 'port67_problems{job="port67", instance="n1", kind="unknown_link", severity="notice", muted="false"}', values: 1x20}
    promql_expr_test:
      - eval_time: 5m
        expr: count by (alertname, kind, severity) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67PoolExhausted", kind="subnet_full", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67ClientsUnserved", kind="unknown_link", severity="notice"}', value: 1}
  - name: a kind without an alert of its own
    interval: 1m
    input_series:
      - {series: 'port67_problems{job="port67", instance="n1", kind="fan_failed", severity="warning", muted="false"}', values: 1x20}
      - {series: 'port67_problems{job="port67", instance="n1", kind="backup_missing", severity="notice", muted="false"}', values: 1x20}
    promql_expr_test:
      - eval_time: 5m
        expr: count by (alertname, kind, severity) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67Problem", kind="fan_failed", severity="warning"}', value: 1}
  - name: muted alarms
    interval: 1m
    input_series:
      - {series: 'port67_problems{job="port67", instance="n1", kind="foreign_server", severity="critical", muted="true"}', values: 1x20}
      - {series: 'port67_problems{job="port67", instance="n1", kind="node_not_responding", severity="warning", muted="true"}', values: 1x20}
      - {series: 'up{job="port67", instance="n1"}', values: 1x20}
      - {series: 'up{job="port67", instance="n3"}', values: 0x20}
    promql_expr_test:
      - eval_time: 5m
        expr: count by (alertname, kind, severity) (ALERTS{alertstate="firing"})
        exp_samples: []
  - name: a pool fills up
    interval: 1m
    input_series:
      - {series: 'port67_pool_used_addresses{job="port67", instance="n1", subnet="10.67.0.0/16", pool="a"}', values: 95x40}
      - {series: 'port67_pool_used_addresses{job="port67", instance="n2", subnet="10.67.0.0/16", pool="a"}', values: 95x40}
      - {series: 'port67_pool_addresses{job="port67", instance="n1", subnet="10.67.0.0/16", pool="a"}', values: 100x40}
      - {series: 'port67_pool_addresses{job="port67", instance="n1", subnet="10.68.0.0/24", pool="b"}', values: 0x40}
      - {series: 'port67_pool_used_addresses{job="port67", instance="n1", subnet="10.69.0.0/31", pool="c"}', values: 1x40}
      - {series: 'port67_pool_addresses{job="port67", instance="n1", subnet="10.69.0.0/31", pool="c"}', values: 1x40}
    alert_rule_test:
      - eval_time: 20m
        alertname: Port67PoolNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: port67, subnet: 10.67.0.0/16, pool: a}
            exp_annotations:
              summary: Pool a is 95% full
              description: >-
                When the pool is full, new clients will get no address unless another pool is open to them. Enlarge
                the pool, or shorten the lease time. dhcpctl subnet list estimates when the subnet will be full.
  - name: a receiver has lost events
    interval: 1m
    input_series:
      - {series: 'port67_receiver_events_total{job="port67", instance="n1", receiver="siem", result="lost"}', values: 0x10 1x10}
      - {series: 'port67_receiver_events_total{job="port67", instance="n1", receiver="siem", result="told"}', values: 0+9x20}
    alert_rule_test:
      - {eval_time: 8m, alertname: Port67EventsLost}
      - eval_time: 15m
        alertname: Port67EventsLost
        exp_alerts:
          - exp_labels: {severity: warning, job: port67, receiver: siem}
            exp_annotations:
              summary: Events for the receiver siem were lost
              description: >-
                The receiver refused the events, or was unreachable for longer than the nodes' history reaches back.
                The leader's log shows the reason. The receiver should list the leases and reservations again.
  - name: many faults at once
    interval: 1m
    input_series:
      - {series: 'up{job="port67", instance="n1"}', values: 0x20}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="n1"}', values: 0x20}
      - {series: 'port67_state_diverged{job="port67", instance="n1"}', values: 1x20}
      - {series: 'port67_packets_total{job="port67", instance="n1", outcome="overloaded"}', values: 0+600x20}
      - {series: 'port67_packets_total{job="port67", instance="n1", outcome="send_failed"}', values: 0+60x20}
      - {series: 'port67_exchange_seconds_bucket{job="port67", instance="n1", type="request", le="2.5"}', values: 0+1x20}
      - {series: 'port67_exchange_seconds_bucket{job="port67", instance="n1", type="request", le="+Inf"}', values: 0+9x20}
      - {series: 'port67_raft_fsync_seconds_bucket{job="port67", instance="n1", le="0.5"}', values: 0+1x20}
      - {series: 'port67_raft_fsync_seconds_bucket{job="port67", instance="n1", le="+Inf"}', values: 0+9x20}
      - {series: 'port67_raft_leader_changes_total{job="port67", instance="n1"}', values: 0+1x20}
      - {series: 'port67_raft_lag_entries{job="port67", instance="n1"}', values: 9000x20}
      - {series: 'port67_anomalies_total{job="port67", instance="n1"}', values: 0+1x20}
      - {series: 'port67_packets_total{job="port67", instance="n1", outcome="panicked"}', values: 0+1x20}
      - {series: 'port67_lease_log_behind_seconds{job="port67", instance="n1"}', values: 90x20}
    promql_expr_test:
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67NodeDown", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67Diverged", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67Overloaded", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67NotSent", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67SlowAnswers", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67SlowDisk", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67LeaderUnsteady", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67Behind", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67Anomaly", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67Panicked", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 18m, expr: 'count(ALERTS{alertname="Port67LeaseLogNotWritten", alertstate="firing"})', exp_samples: [{value: 1}]}
  - name: of two low disks, the disk of n1 is muted
    interval: 1m
    input_series:
      - {series: 'port67_problems{job="port67", instance="n1", site="east", kind="disk_low", severity="warning", muted="true"}', values: 1x20}
      - {series: 'port67_problems{job="port67", instance="n1", site="east", kind="disk_low", severity="warning", muted="false"}', values: 1x20}
      - {series: 'port67_problem_details{job="port67", instance="n2", site="west", kind="disk_low", severity="warning"}', values: 1x20}
    promql_expr_test:
      - eval_time: 9m
        expr: count without (alertstate) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67DiskFillsUp", job="port67", instance="n2", site="west", kind="disk_low", severity="warning"}', value: 1}
  - name: an alert keeps its labels until the last node knows that the alarm is over
    interval: 1m
    input_series:
      - {series: 'port67_problem_details{job="port67", instance="n1", site="east", kind="foreign_server", severity="critical", interface="eth0"}', values: 1x4 stale}
      - {series: 'port67_problems{job="port67", instance="n2", site="west", kind="foreign_server", severity="critical", muted="false"}', values: 1x5 stale}
    promql_expr_test:
      - eval_time: 5m
        expr: count without (alertstate) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67ForeignServer", job="port67", kind="foreign_server", severity="critical", interface="eth0"}', value: 1}
      - eval_time: 6m
        expr: count without (alertstate) (ALERTS{alertstate="firing"})
        exp_samples: []
  - name: a subnet is full before clients ask
    interval: 1m
    input_series:
      - {series: 'port67_problems{job="port67", instance="n1", site="east", kind="subnet_full", severity="critical", muted="false"}', values: 1x20}
      - {series: 'port67_allocation_failures_total{job="port67", instance="n1", site="east", reason="exhausted_told"}', values: 0x5 1+1x9}
    promql_expr_test:
      - eval_time: 4m
        expr: count without (alertstate) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67PoolExhausted", job="port67", kind="subnet_full", severity="critical", reason="exhausted"}', value: 1}
      - eval_time: 9m
        expr: count without (alertstate) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67PoolExhausted", job="port67", kind="subnet_full", severity="critical", reason="exhausted_told"}', value: 1}
  - name: a standing alarm does not hide a second one of its kind
    interval: 1m
    input_series:
      - {series: 'port67_problems{job="port67", instance="n1", kind="subnet_full", severity="critical", muted="false"}', values: 1x9 2x9}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="subnet_full", severity="critical", subject="first"}', values: 1x19}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="subnet_full", severity="critical", subject="second"}', values: _x10 1x9}
      - {series: 'port67_problems{job="port67", instance="n1", kind="offers_lost", severity="critical", muted="false"}', values: 1x9 2x9}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="offers_lost", severity="critical", subject="first"}', values: 1x19}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="offers_lost", severity="critical", subject="second"}', values: _x10 1x9}
      - {series: 'port67_problems{job="port67", instance="n1", kind="foreign_server", severity="critical", muted="false"}', values: 1x9 2x9}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="foreign_server", severity="critical", subject="first"}', values: 1x19}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="foreign_server", severity="critical", subject="second"}', values: _x10 1x9}
      - {series: 'port67_problems{job="port67", instance="n1", kind="address_shared", severity="critical", muted="false"}', values: 1x9 2x9}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="address_shared", severity="critical", subject="first"}', values: 1x19}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="address_shared", severity="critical", subject="second"}', values: _x10 1x9}
      - {series: 'port67_problems{job="port67", instance="n1", kind="link_deserted", severity="critical", muted="false"}', values: 1x9 2x9}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="link_deserted", severity="critical", subject="first"}', values: 1x19}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="link_deserted", severity="critical", subject="second"}', values: _x10 1x9}
      - {series: 'port67_problems{job="port67", instance="n1", kind="reservation_blocked", severity="critical", muted="false"}', values: 1x9 2x9}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="reservation_blocked", severity="critical", subject="first"}', values: 1x19}
      - {series: 'port67_problem_details{job="port67", instance="n1", kind="reservation_blocked", severity="critical", subject="second"}', values: _x10 1x9}
      - {series: 'port67_problem_details{job="port67", instance="n2", kind="subnet_full", severity="critical", subject="first"}', values: 1x19}
      - {series: 'port67_problem_details{job="port67", instance="n3", kind="link_deserted", severity="critical", subject="seen while cut off"}', values: 1x19}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="n3"}', values: -1x19}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="n1"}', values: 0x19}
    promql_expr_test:
      - eval_time: 9m
        expr: count by (subject) (ALERTS{alertstate="firing", severity="critical"})
        exp_samples:
          - {labels: '{subject="first"}', value: 6}
      - eval_time: 15m
        expr: count by (subject) (ALERTS{alertstate="firing", severity="critical"})
        exp_samples:
          - {labels: '{subject="first"}', value: 6}
          - {labels: '{subject="second"}', value: 6}
  - name: an untidy network pages nobody
    interval: 1m
    input_series:
      - {series: 'port67_problems{job="port67", instance="n1", kind="subnet_full", severity="warning", muted="false"}', values: 1x30}
      - {series: 'port67_problems{job="port67", instance="n1", kind="subnet_full", severity="critical", muted="true"}', values: 1x30}
      - {series: 'port67_problems{job="port67", instance="n1", kind="unknown_link", severity="notice", muted="false"}', values: 1x30}
      - {series: 'port67_problems{job="port67", instance="n1", kind="devices_stuck", severity="warning", muted="false"}', values: 1x30}
      - {series: 'port67_allocation_failures_total{job="port67", instance="n1", reason="exhausted"}', values: 0+60x30}
      - {series: 'port67_pool_used_addresses{job="port67", instance="n1", pool="guests"}', values: 50x30}
      - {series: 'port67_pool_addresses{job="port67", instance="n1", pool="guests"}', values: 50x30}
      - {series: 'port67_foreign_servers{job="port67", instance="n1", interface="eth0", evidence="heard"}', values: 1x30}
      - {series: 'port67_unserved_links{job="port67", instance="n1", outcome="other_server"}', values: 1x30}
      - {series: 'port67_packets_total{job="port67", instance="n1", outcome="send_failed"}', values: 0+60x30}
      - {series: 'up{job="port67", instance="n1"}', values: 1x9 0 1x20}
    promql_expr_test:
      - eval_time: 30m
        expr: count_over_time(ALERTS{alertstate="firing", severity="critical"}[30m])
        exp_samples: []
  # Sites route and silence alerts by these labels, so a label may be added here, but never removed. site stands for
  # the labels of a target. test/lint checks that no alert is missing.
  - name: every alert keeps its labels
    interval: 1m
    input_series:
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="no_leader", severity="critical", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="commits_stalled", severity="critical", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="old_cluster", severity="critical", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="no_configuration", severity="critical", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="no_configuration", severity="critical"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="disk_full", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="disk_full", severity="warning"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="link_deserted", severity="critical", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="pool_full", severity="critical", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="relay_refused", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="relay_refused", severity="warning", outcome="unknown_relay"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="foreign_server", severity="critical", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="foreign_server", severity="critical", interface="eth0"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="address_shared", severity="critical", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="recovery_running", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="arbiter_failing", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="no_margin", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="calls_fail", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="offers_untaken", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="offers_untaken", severity="warning"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="link_at_risk", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="room_at_risk", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="interface_unserved", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="interface_unserved", severity="warning", interface="eth2"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="boot_files_missing", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="boot_files_missing", severity="warning"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="source_stale", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="sync_stale", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="zone_failing", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="zone_failing", severity="warning", zone="example.org"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="receiver_failing", severity="notice", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="receiver_failing", severity="notice", receiver="siem"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="certificate_expires", severity="notice", muted="false"}', values: 1x70}
      - {series: 'port67_problem_details{job="port67", cluster="a", instance="n1", site="east", kind="certificate_expires", severity="notice"}', values: 1x70}
      - {series: 'port67_problems{job="port67", cluster="a", instance="n1", site="east", kind="port_closed", severity="warning", muted="false"}', values: 1x70}
      - {series: 'port67_allocation_failures_total{job="port67", cluster="a", instance="n1", site="east", reason="exhausted"}', values: 0+1x70}
      - {series: 'port67_allocation_failures_total{job="port67", cluster="a", instance="n1", site="east", reason="exhausted_told"}', values: 0+1x70}
      - {series: 'port67_unserved_links{job="port67", cluster="a", instance="n1", site="east", outcome="other_server"}', values: 1x70}
      - {series: 'up{job="port67", cluster="a", instance="n1", site="east"}', values: 0x70}
      - {series: 'port67_raft_failure_tolerance{job="port67", cluster="a", instance="n1", site="east"}', values: 0x70}
      - {series: 'port67_state_diverged{job="port67", cluster="a", instance="n1", site="east"}', values: 1x70}
      - {series: 'port67_pool_used_addresses{job="port67", cluster="a", instance="n1", site="east", subnet="10.67.0.0/16", pool="a"}', values: 95x70}
      - {series: 'port67_pool_addresses{job="port67", cluster="a", instance="n1", site="east", subnet="10.67.0.0/16", pool="a"}', values: 100x70}
      - {series: 'port67_receiver_events_total{job="port67", cluster="a", instance="n1", site="east", receiver="siem", result="lost"}', values: 0+1x70}
      - {series: 'port67_packets_total{job="port67", cluster="a", instance="n1", site="east", outcome="overloaded"}', values: 0+600x70}
      - {series: 'port67_packets_total{job="port67", cluster="a", instance="n1", site="east", outcome="send_failed"}', values: 0+60x70}
      - {series: 'port67_packets_total{job="port67", cluster="a", instance="n1", site="east", outcome="panicked"}', values: 0+1x70}
      - {series: 'port67_exchange_seconds_bucket{job="port67", cluster="a", instance="n1", site="east", type="request", le="2.5"}', values: 0+1x70}
      - {series: 'port67_exchange_seconds_bucket{job="port67", cluster="a", instance="n1", site="east", type="request", le="+Inf"}', values: 0+9x70}
      - {series: 'port67_raft_fsync_seconds_bucket{job="port67", cluster="a", instance="n1", site="east", le="0.5"}', values: 0+1x70}
      - {series: 'port67_raft_fsync_seconds_bucket{job="port67", cluster="a", instance="n1", site="east", le="+Inf"}', values: 0+9x70}
      - {series: 'port67_raft_leader_changes_total{job="port67", cluster="a", instance="n1", site="east"}', values: 0+1x70}
      - {series: 'port67_raft_lag_entries{job="port67", cluster="a", instance="n1", site="east"}', values: 9000x70}
      - {series: 'port67_anomalies_total{job="port67", cluster="a", instance="n1", site="east"}', values: 0+1x70}
      - {series: 'port67_lease_log_behind_seconds{job="port67", cluster="a", instance="n1", site="east"}', values: 90x70}
      - {series: 'port67_raft_failure_tolerance{job="port67", cluster="a", instance="n2", site="west"}', values: -1x70}
      - {series: 'port67_raft_leader{job="port67", cluster="a", instance="n1"}', values: 1x70}
      - {series: 'port67_raft_leader{job="port67", cluster="a", instance="n2"}', values: 1x70}
    promql_expr_test:
      - eval_time: 65m
        expr: count without (alertstate) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="Port67QuorumLost", job="port67", cluster="a", kind="no_leader", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67CommitsNothing", job="port67", cluster="a", kind="commits_stalled", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67OldCluster", job="port67", cluster="a", kind="old_cluster", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67NoConfig", job="port67", cluster="a", kind="no_configuration", severity="critical", instance="n1", site="east"}', value: 1}
          - {labels: '{alertname="Port67DiskFillsUp", job="port67", cluster="a", kind="disk_full", severity="warning", instance="n1", site="east"}', value: 1}
          - {labels: '{alertname="Port67SubnetDeserted", job="port67", cluster="a", kind="link_deserted", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67PoolExhausted", job="port67", cluster="a", kind="pool_full", severity="critical", reason="exhausted"}', value: 1}
          - {labels: '{alertname="Port67ClientsUnserved", job="port67", cluster="a", kind="relay_refused", severity="warning", outcome="unknown_relay"}', value: 1}
          - {labels: '{alertname="Port67ForeignServer", job="port67", cluster="a", kind="foreign_server", severity="critical", interface="eth0"}', value: 1}
          - {labels: '{alertname="Port67SharedAddress", job="port67", cluster="a", kind="address_shared", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67Recovers", job="port67", cluster="a", kind="recovery_running", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67ArbiterFails", job="port67", cluster="a", kind="arbiter_failing", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67NoMargin", job="port67", cluster="a", kind="no_margin", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67CallsFail", job="port67", cluster="a", kind="calls_fail", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67OffersUntaken", job="port67", cluster="a", kind="offers_untaken", severity="warning", instance="n1", site="east"}', value: 1}
          - {labels: '{alertname="Port67SubnetDependsOnOneNode", job="port67", cluster="a", kind="link_at_risk", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67RoomHasTooManyVotes", job="port67", cluster="a", kind="room_at_risk", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67InterfaceUnserved", job="port67", cluster="a", kind="interface_unserved", severity="warning", instance="n1", site="east", interface="eth2"}', value: 1}
          - {labels: '{alertname="Port67BootFilesMissing", job="port67", cluster="a", kind="boot_files_missing", severity="warning", instance="n1", site="east"}', value: 1}
          - {labels: '{alertname="Port67SourceStale", job="port67", cluster="a", kind="source_stale", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67SyncStale", job="port67", cluster="a", kind="sync_stale", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67NamesNotWritten", job="port67", cluster="a", kind="zone_failing", severity="warning", zone="example.org"}', value: 1}
          - {labels: '{alertname="Port67EventsNotSent", job="port67", cluster="a", kind="receiver_failing", severity="notice", receiver="siem"}', value: 1}
          - {labels: '{alertname="Port67CertificateEnds", job="port67", cluster="a", kind="certificate_expires", severity="notice", instance="n1", site="east"}', value: 1}
          - {labels: '{alertname="Port67Problem", job="port67", cluster="a", kind="port_closed", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67DiskFull", job="port67", cluster="a", kind="disk_full", severity="critical", instance="n1", site="east"}', value: 1}
          - {labels: '{alertname="Port67PoolExhausted", job="port67", cluster="a", kind="pool_full", severity="critical", reason="exhausted_told"}', value: 1}
          - {labels: '{alertname="Port67ClientsUnserved", job="port67", cluster="a", kind="foreign_server", severity="critical", outcome="other_server"}', value: 1}
          - {labels: '{alertname="Port67NodeDown", job="port67", cluster="a", instance="n1", site="east", kind="node_not_responding", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67AllDown", job="port67", cluster="a", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67CutOff", job="port67", cluster="a", instance="n2", site="west", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67PoolNearlyFull", job="port67", cluster="a", severity="warning", subnet="10.67.0.0/16", pool="a"}', value: 1}
          - {labels: '{alertname="Port67EventsLost", job="port67", cluster="a", severity="warning", receiver="siem"}', value: 1}
          - {labels: '{alertname="Port67LeaseLogNotWritten", job="port67", cluster="a", instance="n1", site="east", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67Diverged", job="port67", cluster="a", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67LeaderUnsteady", job="port67", cluster="a", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67Behind", job="port67", cluster="a", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67Anomaly", job="port67", cluster="a", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67Overloaded", job="port67", cluster="a", instance="n1", site="east", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67NotSent", job="port67", cluster="a", instance="n1", site="east", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67SlowAnswers", job="port67", cluster="a", instance="n1", site="east", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67SlowDisk", job="port67", cluster="a", instance="n1", site="east", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67Panicked", job="port67", cluster="a", instance="n1", site="east", severity="warning"}', value: 1}
          - {labels: '{alertname="Port67ClustersMixed", job="port67", cluster="a", severity="warning"}', value: 1}
  - name: a healthy cluster hides nothing
    interval: 1m
    input_series:
      - {series: 'up{job="port67", instance="a1", cluster="a"}', values: 1x9}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="a1", cluster="a"}', values: 1x9}
      - {series: 'port67_raft_voters{job="port67", instance="a1", cluster="a"}', values: 3x9}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="b1", cluster="b"}', values: -1x9}
      - {series: 'port67_problems{job="port67", instance="b1", cluster="b", kind="quorum_lost", severity="critical", muted="false"}', values: 1x9}
      - {series: 'up{job="port67", instance="b1", cluster="b"}', values: 1x9}
      - {series: 'up{job="port67", instance="c1", cluster="c"}', values: 0x9}
    promql_expr_test:
      - eval_time: 5m
        expr: count without (alertstate) (ALERTS{alertstate="firing", severity="critical"})
        exp_samples:
          - {labels: '{alertname="Port67QuorumLost", job="port67", cluster="b", kind="quorum_lost", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67AllDown", job="port67", cluster="c", severity="critical"}', value: 1}
  - name: clusters differ only in another label
    interval: 1m
    input_series:
      - {series: 'up{job="port67", instance="a1", site="a"}', values: 1x9}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="a1", site="a"}', values: 1x9}
      - {series: 'port67_raft_voters{job="port67", instance="a1", site="a"}', values: 3x9}
      - {series: 'port67_raft_failure_tolerance{job="port67", instance="b1", site="b"}', values: -1x9}
      - {series: 'port67_problems{job="port67", instance="b1", site="b", kind="quorum_lost", severity="critical", muted="false"}', values: 1x9}
      - {series: 'up{job="port67", instance="b1", site="b"}', values: 1x9}
      - {series: 'up{job="port67", instance="b2", site="b"}', values: 0x9}
      - {series: 'up{job="port67", instance="b3", site="b"}', values: 0x9}
      - {series: 'up{job="port67", instance="c1", site="c"}', values: 0x9}
      - {series: 'up{job="port67", instance="c2", site="c"}', values: 0x9}
      - {series: 'up{job="port67", instance="c3", site="c"}', values: 0x9}
    promql_expr_test:
      - eval_time: 5m
        expr: count without (alertstate) (ALERTS{alertstate="firing", severity="critical"})
        exp_samples:
          - {labels: '{alertname="Port67QuorumLost", job="port67", site="b", kind="quorum_lost", severity="critical"}', value: 1}
          - {labels: '{alertname="Port67AllDown", job="port67", site="c", severity="critical"}', value: 1}
  - name: a room with three of seven nodes is not a cluster
    interval: 1m
    input_series:
      - {series: 'up{job="port67", instance="a1", site="a"}', values: 1x9}
      - {series: 'port67_raft_voters{job="port67", instance="a1", site="a"}', values: 7x9}
      - {series: 'up{job="port67", instance="b1", site="b"}', values: 0x9}
      - {series: 'up{job="port67", instance="b2", site="b"}', values: 0x9}
      - {series: 'up{job="port67", instance="b3", site="b"}', values: 0x9}
    promql_expr_test:
      - eval_time: 5m
        expr: count without (alertstate) (ALERTS{alertstate="firing", severity="critical"})
        exp_samples: []
