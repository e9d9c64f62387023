# The tests of alerts_test.yaml that span days, and so evaluate the rules less often.
rule_files:
  - rules.yaml
evaluation_interval: 1h

tests:
  - name: a missing backup and a long absence are reported, also across a restart
    interval: 5m
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x600
      # Backups after 2 and 26 hours, and a restart after 30.
      - series: muniment_backup_timestamp_seconds{instance="daily"}
        values: 0x23 7200x287 93600x47 0x240
      - series: muniment_backup_timestamp_seconds{instance="only once"}
        values: 0x23 7200x335 0x240
      - series: muniment_backup_timestamp_seconds{instance="never"}
        values: 0x600
      - series: muniment_backup_timestamp_seconds{instance="new"}
        values: _x400 0x200
      - series: muniment_backup_timestamp_seconds{instance="removed"}
        values: 0x23 7200x100
      # The member that observes the silence restarts after 40 hours.
      - series: muniment_peer_silence_seconds{instance="left alone", node_id="2"}
        values: 0x200 0+300x279 0+300x120
      - series: muniment_peer_silence_seconds{instance="alone overnight", node_id="2"}
        values: 0x200 0+300x200 0x200
    promql_expr_test:
      - expr: group by (alertname, instance) (count_over_time(ALERTS{alertname!="MunimentOtherMemberSilent"}[48h]))
        eval_time: 48h
        exp_samples: &overdue
          - {labels: '{alertname="MunimentBackupOld", instance="only once"}', value: 1}
          - {labels: '{alertname="MunimentBackupOld", instance="never"}', value: 1}
          - {labels: '{alertname="MunimentOtherMemberAbsent", instance="left alone"}', value: 1}
      - expr: group by (alertname, instance) (ALERTS{alertname!="MunimentOtherMemberSilent", alertstate="firing"})
        eval_time: 48h
        exp_samples: *overdue

  - name: what stops or fills slowly raises a ticket, and a healthy member with a quiet weekend raises nothing
    interval: 1h
    input_series:
      - series: up{job="muniment", instance="member"}
        values: 1x240
      - series: muniment_anchors{instance="healthy"}
        values: 0+2x240
      - series: muniment_submissions_total{instance="healthy", role="reporter", result="committed"}
        values: 0+5x100 500x72 505+5x70
      - series: muniment_proposals_waiting{instance="healthy"}
        values: 0x100 1x20 0x120
      - series: muniment_disk_available_bytes{instance="healthy"}
        values: 100000000000-30000000x240
      - series: kube_cronjob_status_last_schedule_time{cronjob="muniment-backup", instance="healthy"}
        values: 0+3600x240
      - series: kube_cronjob_status_last_successful_time{cronjob="muniment-backup", instance="healthy"}
        values: -86400+3600x240
      - series: node_systemd_unit_state{name="muniment-timestamp.service", state="failed", instance="healthy"}
        values: 0x100 1 0x140
      - series: muniment_anchors{instance="never stamped"}
        values: 0x240
      - series: muniment_anchors{instance="no stamps"}
        values: 0+2x100 200x140
      - series: muniment_anchors{instance="anchors of others"}
        values: 0+2x240
      - series: muniment_submissions_total{instance="anchors of others", role="stamper", result="committed"}
        values: 0+2x100 200x140
      - series: muniment_anchors{instance="only stamps"}
        values: 0+2x240
      - series: muniment_submissions_total{instance="only stamps", role="stamper", result="committed"}
        values: 0+2x240
      - series: muniment_submissions_total{instance="only stamps", role="client", result="committed"}
        values: 0x240
      - series: muniment_proposals_waiting{instance="undecided"}
        values: 0x100 1x140
      - series: muniment_listed_alarms{instance="on notice", code="FLOOR_PENDING"}
        values: _x100 1x140
      - series: muniment_listed_alarms{instance="healthy", code="SLOW_FLUSH"}
        values: 1x240
      - series: muniment_disk_available_bytes{instance="filling"}
        values: 100000000000-50000000x240
      - series: kube_cronjob_status_last_schedule_time{cronjob="muniment-backup", instance="never uploaded"}
        values: 0+3600x240
      - series: kube_cronjob_created{cronjob="muniment-backup", instance="never uploaded"}
        values: 0x240
      - series: node_systemd_unit_state{name="muniment-backup.service", state="failed", instance="failed unit"}
        values: 0x100 1x140
      - series: kube_cronjob_status_last_schedule_time{cronjob="muniment-export", instance="stale export"}
        values: 0+3600x240
      - series: kube_cronjob_status_last_successful_time{cronjob="muniment-export", instance="stale export"}
        values: 0+3600x100 360000x140
      - series: node_systemd_unit_state{name="muniment-export.service", state="failed", instance="failed export"}
        values: 0x100 1x140
    promql_expr_test:
      - expr: group by (alertname, severity, instance) (count_over_time(ALERTS{alertstate="firing"}[10d]))
        eval_time: 240h
        exp_samples:
          - {labels: '{alertname="MunimentStampsStopped", severity="ticket", instance="no stamps"}', value: 1}
          - {labels: '{alertname="MunimentStampsStopped", severity="ticket", instance="anchors of others"}', value: 1}
          - {labels: '{alertname="MunimentBureauRecordsNothing", severity="ticket", instance="only stamps"}', value: 1}
          - {labels: '{alertname="MunimentProposalWaiting", severity="ticket", instance="undecided"}', value: 1}
          - {labels: '{alertname="MunimentFloorPending", severity="ticket", instance="on notice"}', value: 1}
          - {labels: '{alertname="MunimentDiskFilling", severity="ticket", instance="filling"}', value: 1}
          - {labels: '{alertname="MunimentJobFailing", severity="ticket", instance="never uploaded"}', value: 1}
          - {labels: '{alertname="MunimentJobFailing", severity="ticket", instance="failed unit"}', value: 1}
          - {labels: '{alertname="MunimentJobFailing", severity="ticket", instance="stale export"}', value: 1}
          - {labels: '{alertname="MunimentJobFailing", severity="ticket", instance="failed export"}', value: 1}
