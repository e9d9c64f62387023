# Run by check.sh, which takes rules.yaml out of alerts.yaml.
#
# ALERTS is what Prometheus itself writes about alerts: one expression shows all that fire, so that a new one that fires on a
# healthy member can't go unnoticed.
rule_files:
  - rules.yaml
evaluation_interval: 1m

tests:
  - name: a healthy member that grows, was restarted, and has an old alarm is silent
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="hefei"}
        values: 1x1440 0x3 1x400
      - series: muniment_runs{instance="hefei"}
        values: 1x1440 _x3 0x2 1x398
      - series: muniment_signs{instance="hefei"}
        values: 1x1440 _x3 0x2 1x398
      - series: muniment_quorum_lost_seconds{instance="hefei"}
        values: 0x1440 _x3 15 0x400
      - series: muniment_unreached{instance="hefei"}
        values: 0x1000 1x3 0x900
      - series: muniment_peer_silence_seconds{instance="hefei", node_id="2"}
        values: 0x1000 300 0x900
      - series: muniment_damaged_places{instance="hefei"}
        values: 0x1440 _x3 2x5 0x400
      - series: muniment_lookup_size{instance="hefei"}
        values: 0+600x1440 _x3 0 865100+600x399
      - series: muniment_tree_size{instance="hefei"}
        values: 0+600x1440 _x3 864600+600x400
      - series: muniment_cosigned_size{instance="hefei"}
        values: 0+600x1440 _x3 864600+600x400
      - series: muniment_alarms{instance="hefei"}
        values: 0x20 1x1419 _x3 0x400
      - series: muniment_resume_points_beyond_total{instance="hefei"}
        values: 0x1900
      - series: muniment_lag_entries{instance="hefei"}
        values: 3x1440 _x3 90000-20000x4 0x400
      - series: muniment_disk_available_bytes{instance="hefei"}
        values: 100000000000-1000000x1900
      - series: muniment_clock_unsynced{instance="hefei"}
        values: 0x1900
      - series: muniment_certificate_expiry_timestamp_seconds{instance="hefei", port="peer"}
        values: 7776000x1900
      - series: muniment_caller_certificate_expiry_timestamp_seconds{instance="hefei", caller="reporter/gateway"}
        values: 7776000x1440 _x3 7776000x400
      - series: muniment_revocation_lists_expiry_timestamp_seconds{instance="hefei"}
        values: 0x1900
      - series: muniment_raft_term{instance="hefei"}
        values: 1x1440 _x3 2x2 3x400
      - series: muniment_certificate_refused{instance="hefei", port="peer"}
        values: 0x1000 1 0x900
      - series: muniment_revocation_lists_refused{instance="hefei"}
        values: 0x1000 1 0x900
      - series: muniment_rate_limited_total{instance="hefei", bureau="2"}
        values: 0x1440 0+50x10 500x500
      - series: muniment_peer_connections_closed_total{instance="hefei", reason="handshake"}
        values: 0x1440 0+1x10 10x500
      # Every write fails during the restart, and a caller with a wrong clock is refused all the time.
      - series: muniment_submissions_total{instance="hefei", role="client", result="committed"}
        values: 0+600x1440 _x3 0x2 600+600x400
      - series: muniment_submissions_total{instance="hefei", role="client", result="NO_QUORUM"}
        values: _x1444 0+600x2 1200x400
      - series: muniment_submissions_total{instance="hefei", role="client", result="EXPIRED"}
        values: 0+900x1900
      - series: muniment_listed_alarms{instance="hefei", code="SLOW_FLUSH"}
        values: _x20 1x1419
      - series: muniment_storage_full{instance="hefei"}
        values: 0x1900
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[28h])
        eval_time: 30h
        exp_samples: []

  - name: each fault raises its own alert and no other
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="down"}
        values: 1x60 0x60
      - series: muniment_runs{instance="halted"}
        values: 1x60 0x60
      - series: muniment_signs{instance="halted"}
        values: 1x60 0x60
      - series: muniment_damaged_places{instance="halted"}
        values: 0x120
      - series: muniment_quorum_lost_seconds{instance="alone"}
        values: 0x60 11+60x60
      - series: muniment_unreached{instance="behind a wall"}
        values: 0x60 1x60
      - series: muniment_peer_silence_seconds{instance="lonely", node_id="2"}
        values: 0x60 0+60x60
      - series: muniment_runs{instance="damaged"}
        values: 1x120
      - series: muniment_signs{instance="damaged"}
        values: 1x60 0x60
      - series: muniment_damaged_places{instance="damaged"}
        values: 0x60 3x60
      - series: muniment_runs{instance="doubtful"}
        values: 1x120
      - series: muniment_signs{instance="doubtful"}
        values: 1x60 0x60
      - series: muniment_damaged_places{instance="doubtful"}
        values: 0x120
      - series: muniment_signs{instance="unsigned"}
        values: 1x120
      - series: muniment_tree_size{instance="without an index"}
        values: 600x120
      - series: muniment_lookup_size{instance="without an index"}
        values: 600x60 0x60
      - series: muniment_tree_size{instance="unsigned"}
        values: 0+600x120
      - series: muniment_cosigned_size{instance="unsigned"}
        values: 0+600x60 36000x60
      - series: muniment_alarms{instance="alarmed"}
        values: 4x100 5x20
      - series: muniment_alarms{instance="new and alarmed"}
        values: _x100 1x20
      - series: muniment_alarms{instance="alarmed by its start as before"}
        values: 1x120
      - series: process_start_time_seconds{instance="alarmed by its start as before"}
        values: 0x100 6000x20
      - series: muniment_resume_points_beyond_total{instance="rolled back"}
        values: 0x100 1x20
      - series: muniment_lag_entries{instance="slow"}
        values: 0x60 0+500x60
      - series: muniment_disk_available_bytes{instance="filling"}
        values: 20000000000-10000000x120
      - series: muniment_disk_available_bytes{instance="flooded with records"}
        values: 200000000000-900000000x120
      - series: muniment_disk_available_bytes{instance="full"}
        values: 900000000x120
      - series: muniment_clock_unsynced{instance="late"}
        values: 0x60 1x60
      - series: muniment_certificate_expiry_timestamp_seconds{instance="expiring", port="client"}
        values: 1728000x120
      - series: muniment_certificate_expiry_timestamp_seconds{instance="expired", port="peer"}
        values: 0x120
      - series: muniment_revocation_lists_expiry_timestamp_seconds{instance="forgotten"}
        values: 90000x120
      - series: muniment_revocation_lists_issued_timestamp_seconds{instance="forgotten"}
        values: -600000x120
      - series: muniment_revocation_lists_expiry_timestamp_seconds{instance="with a list each day"}
        values: 90000x120
      - series: muniment_revocation_lists_issued_timestamp_seconds{instance="with a list each day"}
        values: 3600x120
      - series: muniment_raft_term{instance="restless"}
        values: 1x60 2+1x60
      - series: muniment_certificate_refused{instance="misplaced", port="client"}
        values: 0x60 1x60
      - series: muniment_revocation_lists_refused{instance="mixed up"}
        values: 0x60 1x60
      - series: muniment_rate_limited_total{instance="flooded", bureau="2"}
        values: 0x60 0+50x60
      - series: muniment_peer_connections_closed_total{instance="knocked at", reason="handshake"}
        values: 0x60 0+1x60
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertstate="firing"})
        eval_time: 1h55m
        exp_samples:
          - {labels: '{alertname="MunimentMemberDown", severity="page", instance="down"}', value: 1}
          - {labels: '{alertname="MunimentNotRunning", severity="page", instance="halted"}', value: 1}
          - {labels: '{alertname="MunimentMajorityLost", severity="page", instance="alone"}', value: 1}
          - {labels: '{alertname="MunimentNotReached", severity="page", instance="behind a wall"}', value: 1}
          - {labels: '{alertname="MunimentOtherMemberSilent", severity="ticket", instance="lonely"}', value: 1}
          - {labels: '{alertname="MunimentEvidenceDamaged", severity="ticket", instance="damaged"}', value: 1}
          - {labels: '{alertname="MunimentDoesNotSign", severity="page", instance="doubtful"}', value: 1}
          - {labels: '{alertname="MunimentIndexBehind", severity="page", instance="without an index"}', value: 1}
          - {labels: '{alertname="MunimentNotCosigned", severity="page", instance="unsigned"}', value: 1}
          - {labels: '{alertname="MunimentAlarmRaised", severity="ticket", instance="alarmed"}', value: 1}
          - {labels: '{alertname="MunimentAlarmRaised", severity="ticket", instance="new and alarmed"}', value: 1}
          - {labels: '{alertname="MunimentAlarmRaised", severity="ticket", instance="alarmed by its start as before"}', value: 1}
          - {labels: '{alertname="MunimentRollbackReported", severity="ticket", instance="rolled back"}', value: 1}
          - {labels: '{alertname="MunimentLags", severity="ticket", instance="slow"}', value: 1}
          - {labels: '{alertname="MunimentDiskFilling", severity="ticket", instance="filling"}', value: 1}
          - {labels: '{alertname="MunimentDiskFilling", severity="ticket", instance="flooded with records"}', value: 1}
          - {labels: '{alertname="MunimentDiskFilling", severity="page", instance="flooded with records"}', value: 1}
          - {labels: '{alertname="MunimentDiskFilling", severity="page", instance="full"}', value: 1}
          - {labels: '{alertname="MunimentClockWrong", severity="ticket", instance="late"}', value: 1}
          - {labels: '{alertname="MunimentCertificateExpiring", severity="ticket", instance="expiring"}', value: 1}
          - {labels: '{alertname="MunimentCertificateExpiring", severity="ticket", instance="expired"}', value: 1}
          - {labels: '{alertname="MunimentCertificateExpiring", severity="page", instance="expired"}', value: 1}
          - {labels: '{alertname="MunimentRevocationListsExpiring", severity="page", instance="forgotten"}', value: 1}
          - {labels: '{alertname="MunimentElections", severity="page", instance="restless"}', value: 1}
          - {labels: '{alertname="MunimentCertificateRefused", severity="ticket", instance="misplaced"}', value: 1}
          - {labels: '{alertname="MunimentRevocationListsRefused", severity="ticket", instance="mixed up"}', value: 1}
          - {labels: '{alertname="MunimentBureauRateLimited", severity="ticket", instance="flooded"}', value: 1}
          - {labels: '{alertname="MunimentPeerConnectionsRefused", severity="ticket", instance="knocked at"}', value: 1}

  - name: refused writes, a full majority, a fork and a vanished bridge page
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x70
      - series: muniment_submissions_total{instance="refusing", role="client", result="committed"}
        values: 0+60x10 600x60
      - series: muniment_submissions_total{instance="refusing", role="reporter", result="STORAGE_FULL"}
        values: _x10 1+3x60
      - series: muniment_storage_full{instance="full"}
        values: 0x10 1x60
      - series: muniment_listed_alarms{instance="forked", code="CHECKPOINT_CONFLICT"}
        values: _x10 1x60
      - series: muniment_listed_alarms{instance="attacked", code="PEER_MESSAGE_REFUSED"}
        values: _x10 1x60
      - series: up{job="muniment-bridge", namespace="gone", instance="a"}
        values: 1x10 stale
      - series: up{job="muniment-bridge", namespace="rolled", instance="b"}
        values: 1x10 stale
      - series: up{job="muniment-bridge", namespace="rolled", instance="c"}
        values: _x13 1x60
      - series: muniment_bridge_next_tag_key_present{instance="no key", source="a"}
        values: 0x70
      - series: muniment_bridge_next_tag_key_present{instance="key", source="a"}
        values: 1x70
    promql_expr_test:
      - expr: group by (alertname, severity, instance, namespace) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="MunimentWritesRefused", severity="page", instance="refusing"}', value: 1}
          - {labels: '{alertname="MunimentDiskFilling", severity="page", instance="full"}', value: 1}
          - {labels: '{alertname="MunimentForkOrCompromise", severity="page", instance="forked"}', value: 1}
          - {labels: '{alertname="MunimentForkOrCompromise", severity="page", instance="attacked"}', value: 1}
          - {labels: '{alertname="MunimentBridgeDown", severity="page", namespace="gone"}', value: 1}
          - {labels: '{alertname="MunimentTagKeyMissing", severity="ticket", instance="no key"}', value: 1}

  - name: a caller's certificate raises a ticket three weeks ahead and a page three days ahead, until it is renewed
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="hefei"}
        values: 1x60
      # 21 days and 10 minutes; 3 days and 10 minutes; one day. Each is renewed after half an hour.
      - series: muniment_caller_certificate_expiry_timestamp_seconds{instance="hefei", caller="stamper/timestamp"}
        values: 1815000x30 31536000x30
      - series: muniment_caller_certificate_expiry_timestamp_seconds{instance="hefei", caller="reporter/gateway"}
        values: 259800x30 31536000x30
      - series: muniment_caller_certificate_expiry_timestamp_seconds{instance="hefei", caller="admin/operator"}
        values: 86400x30 31536000x30
    promql_expr_test:
      - expr: group by (alertname, severity, caller) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="MunimentCallerCertificateExpiring", severity="ticket", caller="reporter/gateway"}', value: 1}
          - {labels: '{alertname="MunimentCallerCertificateExpiring", severity="ticket", caller="admin/operator"}', value: 1}
      - expr: group by (alertname, severity, caller) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MunimentCallerCertificateExpiring", severity="ticket", caller="stamper/timestamp"}', value: 1}
          - {labels: '{alertname="MunimentCallerCertificateExpiring", severity="ticket", caller="reporter/gateway"}', value: 1}
          - {labels: '{alertname="MunimentCallerCertificateExpiring", severity="page", caller="reporter/gateway"}', value: 1}
          - {labels: '{alertname="MunimentCallerCertificateExpiring", severity="ticket", caller="admin/operator"}', value: 1}
      - expr: group by (alertname, severity, caller) (ALERTS{alertstate="firing"})
        eval_time: 32m
        exp_samples: []

  - name: a bound key raises a ticket 30 days ahead, until a new one is bound
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="hefei"}
        values: 1x60
      # 30 days and 10 minutes. It is replaced after half an hour.
      - series: muniment_binding_expiry_timestamp_seconds{instance="hefei", caller="client/gateway"}
        values: 2592600x30 31536000x30
    promql_expr_test:
      - expr: ALERTS
        eval_time: 5m
        exp_samples: []
      - expr: group by (alertname, severity, caller) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MunimentBindingExpiring", severity="ticket", caller="client/gateway"}', value: 1}
      - expr: ALERTS
        eval_time: 32m
        exp_samples: []

  - name: a member that is no target any more is down, too
    interval: 1m
    input_series:
      - series: up{job="another"}
        values: 1x60
    alert_rule_test:
      - alertname: MunimentMemberDown
        eval_time: 10m
        exp_alerts:
          - exp_labels:
              job: muniment
              severity: page
            exp_annotations:
              summary: The member (no target is left) is down. Its bureau cannot submit through it, and the ledger tolerates one failure fewer.
              runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentMemberDown.md

  - name: a replica raises the alerts for replicas, and none that is meant for a member
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x120
      - series: muniment_runs{job="muniment-replica", instance="new"}
        values: 0x20 1x99
      - series: muniment_replica_lag_seconds{job="muniment-replica", instance="new"}
        values: 0+60x20 0x99
      - series: muniment_disk_available_bytes{job="muniment-replica", instance="new"}
        values: 200000000000-5000000000x20 100000000000x99
      - series: up{job="muniment-replica", instance="scaled away"}
        values: 1x30 0 stale
      - series: muniment_runs{job="muniment-replica", instance="member restarts"}
        values: 1x120
      - series: muniment_replica_lag_seconds{job="muniment-replica", instance="member restarts"}
        values: 0x60 30+60x3 0x55
      - series: up{job="muniment-replica", instance="down"}
        values: 1x60 0x60
      - series: muniment_runs{job="muniment-replica", instance="halted"}
        values: 1x60 0x60
      - series: muniment_replica_lag_seconds{job="muniment-replica", instance="halted"}
        values: 0x60 0+60x60
      - series: muniment_runs{job="muniment-replica", instance="cut off"}
        values: 1x120
      - series: muniment_replica_lag_seconds{job="muniment-replica", instance="cut off"}
        values: 0x60 0+60x60
      - series: muniment_disk_available_bytes{job="muniment-replica", instance="full"}
        values: 900000000x120
    promql_expr_test:
      - expr: group by (alertname, severity, instance) (count_over_time(ALERTS{alertstate="firing"}[2h]))
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="MunimentReplicaDown", severity="ticket", instance="down"}', value: 1}
          - {labels: '{alertname="MunimentReplicaDown", severity="ticket", instance="halted"}', value: 1}
          - {labels: '{alertname="MunimentReplicaLags", severity="ticket", instance="cut off"}', value: 1}
          - {labels: '{alertname="MunimentDiskFilling", severity="ticket", instance="full"}', value: 1}

  - name: a bridge that restarts, waits out a short outage and has a quiet night is silent
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x900
      - series: up{job="muniment-bridge", instance="bridge"}
        values: 1x100 0x3 1x796
      - series: muniment_bridge_rejects_bytes{instance="bridge", source="api"}
        values: 0x100 _x4 0x795
      - series: muniment_bridge_requests_refused_total{instance="bridge", source="api", reason="ledger"}
        values: 0x30 60+60x7 480x61 _x4 0x795
      - series: muniment_bridge_rows_total{instance="bridge", source="api", result="written"}
        values: 0+600x30 18000x7 23400+600x61 _x4 0x795
      - series: muniment_bridge_last_row_timestamp_seconds{instance="bridge", source="api"}
        values: 0+60x30 1800x7 2340+60x61 _x4 6300x795
      # An election, and one slow verdict a minute.
      - series: muniment_bridge_checks_total{instance="bridge", source="api", decision="undecided"}
        values: 0+1x50 500+1x49 _x4 0x795
      - series: muniment_bridge_checks_total{instance="bridge", source="api", decision="allow"}
        values: 0+600x100 _x4 0x795
      - series: muniment_bridge_checks_total{instance="bridge", source="api", decision="deny"}
        values: 0+60x100 _x4 0x795
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[15h])
        eval_time: 15h
        exp_samples: []

  - name: each fault of a bridge is reported for its source
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x1500
      - series: up{job="muniment-bridge", instance="down"}
        values: 1x10 0x1490
      - series: muniment_bridge_rejects_bytes{source="bad rows"}
        values: 0x10 300x1490
      - series: muniment_bridge_rejects_bytes{source="corrected"}
        values: 0x10 300x60 0x1430
      # The reason changes every ten minutes.
      - series: muniment_bridge_requests_refused_total{source="stuck", reason="ledger"}
        values: 0x1460 1+1x9 10x9 11+1x9 20x9
      - series: muniment_bridge_requests_refused_total{source="stuck", reason="timeout"}
        values: 0x1470 1+1x9 10x9 11+1x9
      - series: muniment_bridge_rows_total{source="stuck", result="written"}
        values: 0+60x1460 87600x39
      - series: muniment_bridge_requests_refused_total{source="one wrong token", reason="token"}
        values: 0+1x1500
      - series: muniment_bridge_rows_total{source="one wrong token", result="written"}
        values: 0+60x1500
      - series: muniment_bridge_rows_total{source="one wrong token", result="rejected"}
        values: 0x1500
      - series: muniment_bridge_requests_refused_total{reason="unknown_source"}
        values: _x1400 1+1x100
      - series: muniment_bridge_certificate_expiry_timestamp_seconds{instance="expiring", certificate="client"}
        values: 864000x1500
      - series: muniment_bridge_checks_total{source="no verdicts", decision="undecided"}
        values: 0x1490 30+30x9
      - series: muniment_bridge_checks_total{source="no verdicts", decision="allow"}
        values: 0+600x1500
      - series: muniment_bridge_last_row_timestamp_seconds{source="silent"}
        values: 0+60x30 1800x1470
    promql_expr_test:
      - expr: group by (alertname, severity, instance, source) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples:
          - {labels: '{alertname="MunimentBridgeDown", severity="page", instance="down"}', value: 1}
          - {labels: '{alertname="MunimentCertificateExpiring", severity="ticket", instance="expiring"}', value: 1}
          - {labels: '{alertname="MunimentBridgeRejects", severity="ticket", source="bad rows"}', value: 1}
          - {labels: '{alertname="MunimentBridgeRefuses", severity="ticket", source="stuck"}', value: 1}
          - {labels: '{alertname="MunimentBridgeRefuses", severity="page", source="stuck"}', value: 1}
          - {labels: '{alertname="MunimentBridgeRefuses", severity="ticket", source="one wrong token"}', value: 1}
          - {labels: '{alertname="MunimentBridgeRefuses", severity="ticket"}', value: 1}
          - {labels: '{alertname="MunimentBridgeUndecided", severity="page", source="no verdicts"}', value: 1}
          - {labels: '{alertname="MunimentBridgeSourceSilent", severity="ticket", source="silent"}', value: 1}

  - name: a watcher with nothing to answer is silent, also through a restart and a slow first poll
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x200
      - series: up{job="muniment-watcher", instance="watcher"}
        values: 1x60 0x4 1x134
      # Polls fail for 40 minutes at the end.
      - series: muniment_findings_last_success_timestamp_seconds{job="muniment-watcher", instance="watcher", concerns="bozhou"}
        values: 0+60x60 stale _x4 0x19 5160+60x74 9600x39
      - series: muniment_cases_open{concerns="bozhou"}
        values: 0x200
      - series: muniment_cases_overdue{concerns="bozhou"}
        values: 0x200
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[200m])
        eval_time: 200m
        exp_samples: []

  - name: owed replies and changed grants are reported, and so is a watcher that reads only findings
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x70
      - series: muniment_waiting_open{concerns="hefei", kind="application"}
        values: 0 1 0x68
      - series: muniment_waiting_overdue{concerns="hefei", kind="application"}
        values: 0 0 1 0x67
      - series: muniment_waiting_grant_changes{concerns="hefei", action="revoked"}
        values: 0 1 0x68
      - series: muniment_waiting_grant_changes{concerns="hefei", action="granted"}
        values: 1x70
      - series: muniment_waiting_grants_at_risk{concerns="hefei", risk="quota_low"}
        values: 0 1 0x68
      - series: muniment_findings_last_success_timestamp_seconds{concerns="hefei"}
        values: 0+60x70
      - series: muniment_waiting_last_success_timestamp_seconds{concerns="hefei"}
        values: 0+60x5 300x64
    promql_expr_test:
      - expr: group by (alertname, kind, action) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="MunimentReplyOwed", kind="application"}', value: 1}
          - {labels: '{alertname="MunimentGrantChanged", action="revoked"}', value: 1}
          - {labels: '{alertname="MunimentGrantAtRisk"}', value: 1}
      - expr: group by (alertname, kind, action) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MunimentReplyOverdue", kind="application"}', value: 1}
      - expr: group by (alertname, kind, action) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="MunimentWatcherFailing"}', value: 1}

  - name: findings and cases are reported at once, by claimant, until they are answered
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x10
      - series: muniment_findings_unanswered{concerns="bozhou", type="missing", claimant="hefei"}
        values: _ 12x4 stale
      - series: muniment_findings_unanswered{concerns="bozhou", type="missing", claimant="wuhu"}
        values: _ 1x4 stale
      - series: muniment_findings_unanswered{concerns="bozhou", type="over_quota", claimant=""}
        values: _ 2x4 stale
      - series: muniment_findings_returned{concerns="bozhou", type="outside_grant"}
        values: _ 3x4 stale
      - series: muniment_cases_open{concerns="bozhou"}
        values: 0 1 0x8
      - series: muniment_cases_overdue{concerns="bozhou"}
        values: 0 0 1x3 0x4
    alert_rule_test:
      - alertname: MunimentFindingReturned
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: ticket, concerns: bozhou, type: outside_grant}
            exp_annotations:
              summary: "Findings of type outside_grant that have changed since your decision: 3 concerning bozhou."
              runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentFindingReturned.md
      - alertname: MunimentFindingUnanswered
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: ticket, concerns: bozhou, type: missing, claimant: hefei}
            exp_annotations:
              summary: "Unanswered findings of type missing: 12 on the word of hefei, concerning bozhou. That alone establishes nothing."
              runbook_url: &findings file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentFindingUnanswered.md
          - exp_labels: {severity: ticket, concerns: bozhou, type: missing, claimant: wuhu}
            exp_annotations:
              summary: "Unanswered findings of type missing: 1 on the word of wuhu, concerning bozhou. That alone establishes nothing."
              runbook_url: *findings
          - exp_labels: {severity: ticket, concerns: bozhou, type: over_quota}
            exp_annotations:
              summary: "Unanswered findings of type over_quota: 2 in the records of bozhou itself."
              runbook_url: *findings
    promql_expr_test:
      - expr: &cases group by (alertname, concerns) (ALERTS{alertstate="firing", type=""})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="MunimentCaseOpen", concerns="bozhou"}', value: 1}
      - expr: *cases
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MunimentCaseOverdue", concerns="bozhou"}', value: 1}
      - expr: ALERTS
        eval_time: 6m
        exp_samples: []

  - name: a watcher that is down, stuck, never succeeds or keeps restarting is reported
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x70
      - series: up{job="muniment-watcher", instance="down"}
        values: 1x10 0x59
      - series: muniment_findings_last_success_timestamp_seconds{job="muniment-watcher", instance="stuck", concerns="hefei"}
        values: 0+60x5 300x64
      - series: muniment_findings_last_success_timestamp_seconds{job="muniment-watcher", instance="never", concerns="wuhu"}
        values: 0x70
      - series: up{job="muniment-watcher", instance="restarting"}
        values: 1x19 0x19 1x19 0x10
      - series: muniment_findings_last_success_timestamp_seconds{job="muniment-watcher", instance="restarting", concerns="bozhou"}
        values: 0x19 stale _x19 0x19 stale
    promql_expr_test:
      - expr: group by (alertname, severity, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="MunimentWatcherFailing", severity="ticket", instance="down"}', value: 1}
          - {labels: '{alertname="MunimentWatcherFailing", severity="ticket", instance="stuck"}', value: 1}
          - {labels: '{alertname="MunimentWatcherFailing", severity="ticket", instance="never"}', value: 1}
          - {labels: '{alertname="MunimentWatcherFailing", severity="ticket", instance="restarting"}', value: 1}

  - name: a store that stays behind or has differed is reported, and one that fills in time is not
    interval: 1m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x70
      - series: up{job="muniment-console", instance="down"}
        values: 1x10 0x59
      - series: muniment_store_last_round_timestamp_seconds{job="muniment-console", instance="stuck", concerns="hefei"}
        values: 0+60x5 300x64
      - series: muniment_store_last_round_timestamp_seconds{job="muniment-console", instance="never", concerns="hefei"}
        values: 0x70
      - series: muniment_store_records_behind{job="muniment-console", instance="slow", concerns="hefei"}
        values: 0+10000x70
      - series: muniment_store_differences_total{job="muniment-console", instance="differed", concerns="hefei"}
        values: 0x60 1x9
      - series: muniment_store_last_round_timestamp_seconds{job="muniment-console", instance="filling", concerns="hefei"}
        values: _x45 0x25
      - series: muniment_store_last_round_timestamp_seconds{job="muniment-console", instance="healthy", concerns="hefei"}
        values: 0+60x70
      - series: muniment_store_records_behind{job="muniment-console", instance="healthy", concerns="hefei"}
        values: 50x60 900000x9
      - series: muniment_store_differences_total{job="muniment-console", instance="healthy", concerns="hefei"}
        values: 0x70
    promql_expr_test:
      - expr: group by (alertname, severity, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="MunimentStoreBehind", severity="ticket", instance="down"}', value: 1}
          - {labels: '{alertname="MunimentStoreBehind", severity="ticket", instance="stuck"}', value: 1}
          - {labels: '{alertname="MunimentStoreBehind", severity="ticket", instance="never"}', value: 1}
          - {labels: '{alertname="MunimentStoreBehind", severity="ticket", instance="slow"}', value: 1}
          - {labels: '{alertname="MunimentStoreDiffered", severity="ticket", instance="differed"}', value: 1}
