# Alerts for a member, its read replicas, its bridges and its watcher of findings. Severity `page` needs a response
# now; `ticket` can wait for the next working day.
#
# This is the only copy of the rules. Without the Prometheus operator, name the jobs `muniment` (members),
# `muniment-replica`, `muniment-bridge`, `muniment-watcher` and `muniment-console`, and extract `spec`:
#     sed -e '1,/^spec:/d' -e 's/^  //' alerts.yaml > rules.yaml
#
# The runbook links lead to the pages that the release archive installs. If you serve them on the web, replace the
# prefix: see docs/operate/monitoring.md.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: muniment
spec:
  groups:
    - name: muniment
      rules:
        # After a crash a member replays its log before it opens any port, which takes minutes at most.
        # A missing pod is not a target, and has no `up`.
        - alert: MunimentMemberDown
          expr: up{job="muniment"} == 0 or absent(up{job="muniment"})
          for: 5m
          labels:
            severity: page
          annotations:
            summary: The member {{ or $labels.instance "(no target is left)" }} is down. Its bureau cannot submit through it, and the ledger tolerates one failure fewer.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentMemberDown.md

        # A start takes seconds. Fetching a snapshot after a long outage can take hours; the runbook tells the two apart.
        - alert: MunimentNotRunning
          expr: muniment_runs{job!="muniment-replica"} == 0
          for: 10m
          labels:
            severity: page
          annotations:
            summary: The member {{ $labels.instance }} is up but neither votes nor signs. It is recovering or halted, or its disk was rolled back.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentNotRunning.md

        # No `for`: the metric is already a duration. Two members that restart together are back within a minute.
        - alert: MunimentMajorityLost
          expr: muniment_quorum_lost_seconds > 60
          labels:
            severity: page
          annotations:
            summary: Writes through {{ $labels.instance }} do not reach a majority.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentMajorityLost.md

        # An election or a restart is over before `for` has passed. A bureau over its rate has its own alert.
        - alert: MunimentWritesRefused
          expr: |-
            sum without (role, result) (rate(muniment_submissions_total{result!~"committed|RATE_LIMITED|EXPIRED|CLIENT_CLOCK|BAD_SIGNATURE"}[5m]))
            > sum without (role, result) (rate(muniment_submissions_total{result="committed"}[5m]))
          for: 10m
          labels:
            severity: page
          annotations:
            summary: Most writes through {{ $labels.instance }} fail.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentWritesRefused.md

        - alert: MunimentNotReached
          expr: muniment_unreached == 1
          for: 5m
          labels:
            severity: page
          annotations:
            summary: The other members cannot connect to {{ $labels.instance }}. Replication to it is stalled, and its clients see no new records.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentNotReached.md

        # Longer than a restart with recovery. Not a page: the silent member's own bureau gets that.
        - alert: MunimentOtherMemberSilent
          expr: muniment_peer_silence_seconds > 600
          labels:
            severity: ticket
          annotations:
            summary: Node {{ $labels.node_id }} has not responded to {{ $labels.instance }} for over 10 minutes. The ledger tolerates one failure fewer.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentOtherMemberSilent.md

        # Counts the silent samples of the last day, of 288, because a restart of this member resets the metric.
        - alert: MunimentOtherMemberAbsent
          expr: |-
            count_over_time((muniment_peer_silence_seconds > 60)[1d:5m]) > 276
            and muniment_peer_silence_seconds > 60
          labels:
            severity: ticket
          annotations:
            summary: Node {{ $labels.node_id }} has not responded to {{ $labels.instance }} for a day. Until it returns or is removed, a member that loses its disk cannot rejoin.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentOtherMemberAbsent.md

        # Members repair themselves, which MunimentAlarmRaised reports. This alert is for repairs that do not finish.
        - alert: MunimentEvidenceDamaged
          expr: muniment_damaged_places > 0
          for: 15m
          labels:
            severity: ticket
          annotations:
            summary: Evidence files of {{ $labels.instance }} have {{ $value }} damaged ranges that are not yet repaired. It does not sign meanwhile.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentEvidenceDamaged.md

        # Damage and halts have their own alerts. This one covers a root mismatch that too few members respond to decide.
        - alert: MunimentDoesNotSign
          expr: muniment_signs == 0 and muniment_runs == 1 and muniment_damaged_places == 0
          for: 5m
          labels:
            severity: page
          annotations:
            summary: The member {{ $labels.instance }} runs but does not sign. Its ledger may differ from the others'.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentDoesNotSign.md

        # Compares with the tree size of five minutes ago. A member that does not sign has its own alert.
        - alert: MunimentNotCosigned
          expr: muniment_cosigned_size < muniment_tree_size offset 5m and muniment_signs == 1
          for: 1m
          labels:
            severity: page
          annotations:
            summary: Records reach {{ $labels.instance }}, but too few bureaus sign checkpoints. New records get no receipts.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentNotCosigned.md

        # Compares with the tree size of five minutes ago. A node without a working index reports 0.
        - alert: MunimentIndexBehind
          expr: muniment_lookup_size < muniment_tree_size offset 5m
          for: 5m
          labels:
            severity: page
          annotations:
            summary: The secondary index of {{ $labels.instance }} has failed or is far behind. Outboxes that use only this node wait.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentIndexBehind.md

        # Alarms stay listed until a restart, so only new ones count: the number rose within the last hour, or the
        # member appeared or restarted within it.
        - alert: MunimentAlarmRaised
          expr: |
            muniment_alarms > min_over_time(muniment_alarms[1h])
              or (muniment_alarms > 0 unless muniment_alarms offset 1h)
              or (muniment_alarms > 0 and time() - process_start_time_seconds < 3600)
          labels:
            severity: ticket
          annotations:
            summary: The node {{ $labels.instance }} raised an alarm within the last hour.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentAlarmRaised.md

        # It lasts until the node restarts, because these alarms do not end by themselves.
        - alert: MunimentForkOrCompromise
          expr: muniment_listed_alarms{code=~"CHECKPOINT_CONFLICT|STATE_DIGEST_CONFLICT|TREE_DIVERGED|CONFLICTING_LEADERS|COMMITTED_ENTRY_LOST|PEER_MESSAGE_REFUSED|INVALID_ENTRY"} > 0
          labels:
            severity: page
          annotations:
            summary: The node {{ $labels.instance }} raised {{ $labels.code }}. The ledger may have forked, or a member may be compromised.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentForkOrCompromise.md

        # A caller has seen a larger tree than the ledger has. This is how a rollback of a majority shows.
        # Not a page: one caller with a wrong number can trigger it.
        - alert: MunimentRollbackReported
          expr: increase(muniment_resume_points_beyond_total[1h]) > 0
          labels:
            severity: ticket
          annotations:
            summary: A caller of {{ $labels.instance }} asked for a tree size beyond the end of the ledger. Records may have been lost.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentRollbackReported.md

        # At 1,000 entries a member reports itself not ready.
        - alert: MunimentLags
          expr: muniment_lag_entries > 1000
          for: 10m
          labels:
            severity: ticket
          annotations:
            summary: The member {{ $labels.instance }} is {{ $value }} entries behind. Its clients are routed elsewhere or see stale data.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentLags.md

        # 268435456 is the default of `disk.reserve_bytes`, below which submissions are refused. Four days cover a long weekend.
        # `condition` keeps these rules from writing the same series when several fire.
        - alert: MunimentDiskFilling
          expr: predict_linear(muniment_disk_available_bytes{job!="muniment-replica"}[1d], 4 * 86400) < 268435456
          for: 1h
          labels:
            severity: ticket
            condition: days
          annotations:
            summary: The disk of {{ $labels.instance }} will be full within four days. The member then accepts no more records.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentDiskFilling.md
        # With the default `rate.bytes_per_second`, one bureau can write 57 GiB an hour to every member's disk.
        - alert: MunimentDiskFilling
          expr: predict_linear(muniment_disk_available_bytes{job!="muniment-replica"}[30m], 4 * 3600) < 268435456
          for: 10m
          labels:
            severity: page
            condition: hours
          annotations:
            summary: The disk of {{ $labels.instance }} will be full within four hours. The member then accepts no more records.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentDiskFilling.md
        # Four times the reserve: a busy ledger writes the difference within minutes.
        - alert: MunimentDiskFilling
          expr: muniment_disk_available_bytes{job!="muniment-replica"} < 1073741824
          for: 1m
          labels:
            severity: page
            condition: low
          annotations:
            summary: The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B free. The member is about to stop accepting records.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentDiskFilling.md
        # Whatever the reserve is.
        - alert: MunimentDiskFilling
          expr: muniment_storage_full == 1
          for: 1m
          labels:
            severity: page
            condition: reserve
          annotations:
            summary: The disk of {{ $labels.instance }}, or too many of the other members', have reached the reserve.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentDiskFilling.md
        # Time to buy a disk. A new member, which may be loading a registry, is spared for a week.
        - alert: MunimentDiskFilling
          expr: |-
            predict_linear(muniment_disk_available_bytes{job!="muniment-replica"}[14d:1h], 90 * 86400) < 268435456
            and muniment_disk_available_bytes offset 7d
          for: 1d
          labels:
            severity: ticket
            condition: months
          annotations:
            summary: The disk of {{ $labels.instance }} will be full within three months.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentDiskFilling.md
        # No prediction for a replica: its disk fills quickly while it copies the ledger.
        - alert: MunimentDiskFilling
          expr: muniment_disk_available_bytes{job="muniment-replica"} < 1073741824
          for: 5m
          labels:
            severity: ticket
            condition: replica-low
          annotations:
            summary: The disk of the replica {{ $labels.instance }} has {{ $value | humanize1024 }}B free. The replica cannot follow its member without space.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentDiskFilling.md

        # A time service needs a few minutes after boot.
        - alert: MunimentClockWrong
          expr: muniment_clock_unsynced == 1
          for: 5m
          labels:
            severity: ticket
          annotations:
            summary: The clock of {{ $labels.instance }} is over 5 seconds from the other members'. The member does not lead.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentClockWrong.md

        # Three weeks allow for a manual CA process; three days catch an overlooked ticket.
        - alert: MunimentCertificateExpiring
          expr: |-
            (muniment_certificate_expiry_timestamp_seconds
              or label_replace(muniment_bridge_certificate_expiry_timestamp_seconds, "port", "$1", "certificate", "(.*)")
            ) - time() < 21 * 86400
          labels:
            severity: ticket
          annotations:
            summary: The {{ $labels.port }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. After that the port gets no new connections.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentCertificateExpiring.md
        - alert: MunimentCertificateExpiring
          expr: |-
            (muniment_certificate_expiry_timestamp_seconds
              or label_replace(muniment_bridge_certificate_expiry_timestamp_seconds, "port", "$1", "certificate", "(.*)")
            ) - time() < 3 * 86400
          labels:
            severity: page
          annotations:
            summary: The {{ $labels.port }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. After that the port gets no new connections.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentCertificateExpiring.md

        - alert: MunimentCallerCertificateExpiring
          expr: muniment_caller_certificate_expiry_timestamp_seconds - time() < 21 * 86400
          labels:
            severity: ticket
          annotations:
            summary: The certificate with which {{ $labels.caller }} calls {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. After that its calls fail.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentCallerCertificateExpiring.md
        # No service stops when an administrator's certificate expires.
        - alert: MunimentCallerCertificateExpiring
          expr: muniment_caller_certificate_expiry_timestamp_seconds{caller!~"admin/.*"} - time() < 3 * 86400
          labels:
            severity: page
          annotations:
            summary: The certificate with which {{ $labels.caller }} calls {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. After that its calls fail.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentCallerCertificateExpiring.md

        - alert: MunimentBindingExpiring
          expr: muniment_binding_expiry_timestamp_seconds - time() < 30 * 86400
          labels:
            severity: ticket
          annotations:
            summary: The bound key or outside certificate of {{ $labels.caller }} expires in {{ $value | humanizeDuration }}. After that a service's writes cannot fail over, and an outside bureau cannot call.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBindingExpiring.md

        # Most CAs reissue a list long before it expires; some issue one every hour that is valid for a day.
        - alert: MunimentRevocationListsExpiring
          expr: |-
            muniment_revocation_lists_expiry_timestamp_seconds - time() < 2 * 86400
            and muniment_revocation_lists_expiry_timestamp_seconds > 0
            and muniment_revocation_lists_expiry_timestamp_seconds - time()
              < (muniment_revocation_lists_expiry_timestamp_seconds - muniment_revocation_lists_issued_timestamp_seconds) / 4
          labels:
            severity: page
          annotations:
            summary: A revocation list that {{ $labels.instance }} uses expires in {{ $value | humanizeDuration }}. After that it refuses new connections with that list's bureau.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentRevocationListsExpiring.md

        # A graceful stop costs one or two Raft terms. More indicate late heartbeats.
        - alert: MunimentElections
          expr: changes(muniment_raft_term[15m]) > 5
          labels:
            severity: page
          annotations:
            summary: The member {{ $labels.instance }} saw {{ $value }} elections in 15 minutes. Writes wait during each.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentElections.md

        # A rotation replaces two files in turn, which takes seconds.
        - alert: MunimentCertificateRefused
          expr: muniment_certificate_refused == 1
          for: 5m
          labels:
            severity: ticket
          annotations:
            summary: The {{ $labels.port }} certificate or key on the disk of {{ $labels.instance }} is unusable. The previous one stays in use until the next restart, which will fail.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentCertificateRefused.md

        - alert: MunimentRevocationListsRefused
          expr: muniment_revocation_lists_refused == 1
          for: 5m
          labels:
            severity: ticket
          annotations:
            summary: A revocation list on the disk of {{ $labels.instance }} is unusable. The previous one stays in use until the next restart, which may fail.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentRevocationListsRefused.md

        # The limits are far above normal use. Hitting one for 30 minutes means a faulty client or a limit that is too low.
        - alert: MunimentBureauRateLimited
          expr: rate(muniment_rate_limited_total[5m]) > 0
          for: 30m
          labels:
            severity: ticket
          annotations:
            summary: The member {{ $labels.instance }} keeps refusing calls of bureau {{ $labels.bureau }}, which is over its limit.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBureauRateLimited.md

        # A restart closes a few connections. Refusals for 30 minutes mean an invalid certificate or an outsider.
        - alert: MunimentPeerConnectionsRefused
          expr: rate(muniment_peer_connections_closed_total[5m]) > 0
          for: 30m
          labels:
            severity: ticket
          annotations:
            summary: The member {{ $labels.instance }} keeps refusing connections on its peer port ({{ $labels.reason }}).
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentPeerConnectionsRefused.md

        # A replica that is scaled away is no target, and raises nothing. The first copy of a ledger can take long.
        - alert: MunimentReplicaDown
          expr: up{job="muniment-replica"} == 0 or muniment_runs{job="muniment-replica"} == 0
          for: 30m
          labels:
            severity: ticket
          annotations:
            summary: The replica {{ $labels.instance }} has been down, halted or catching up for 30 minutes.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentReplicaDown.md

        # Longer than a restart of the member. Not a page: a member that is down or lacks a majority has its own.
        - alert: MunimentReplicaLags
          expr: muniment_replica_lag_seconds > 60 and muniment_runs == 1
          for: 5m
          labels:
            severity: ticket
          annotations:
            summary: The replica {{ $labels.instance }} last had its member's latest checkpoint {{ $value | humanizeDuration }} ago. Its stale reads miss newer records.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentReplicaLags.md

        # One daily backup is missing. The metric is 0 after a restart, hence the maximum. The last two lines spare a
        # member that is newly monitored, and one that is gone.
        - alert: MunimentBackupOld
          expr: |-
            time() - max_over_time(muniment_backup_timestamp_seconds[36h]) > 36 * 3600
            and count_over_time(muniment_backup_timestamp_seconds[1d] offset 36h)
            and muniment_backup_timestamp_seconds
          labels:
            severity: ticket
          annotations:
            summary: No backup from {{ $labels.instance }} has completed for 36 hours.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBackupOld.md

        # The member cannot see a failed verification, upload or check. These series are those of kube-state-metrics and of
        # the node exporter.
        - alert: MunimentJobFailing
          expr: |-
            max_over_time(node_systemd_unit_state{name=~"muniment-(backup|export|timestamp).service", state="failed"}[30m]) == 1
            or kube_cronjob_status_last_schedule_time{cronjob=~"muniment-(backup|export|timestamp)"}
              - (kube_cronjob_status_last_successful_time or kube_cronjob_created) > 36 * 3600
          for: 3h
          labels:
            severity: ticket
          annotations:
            summary: The job {{ or $labels.name $labels.cronjob }} fails. The off-site backup, the export or the time stamps may be out of date.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentJobFailing.md

        # The job runs every hour. A ledger that was never stamped raises nothing. Any bureau can record an anchor, so
        # a bureau that has stamped within a week also watches its own job.
        - alert: MunimentStampsStopped
          expr: |-
            muniment_anchors > 0 and muniment_anchors == muniment_anchors offset 6h
            or sum without (role, result) (increase(muniment_submissions_total{role="stamper", result="committed"}[6h])) == 0
              and sum without (role, result) (increase(muniment_submissions_total{role="stamper", result="committed"}[7d])) > 0
          for: 30m
          labels:
            severity: ticket
          annotations:
            summary: The ledger, or the bureau of {{ $labels.instance }}, has recorded no time stamp for six hours.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentStampsStopped.md

        # Four days cover a long weekend. Stamps and votes are not the records of a service.
        - alert: MunimentBureauRecordsNothing
          expr: |-
            sum without (role, result) (increase(muniment_submissions_total{result="committed", role!~"admin|stamper"}[4d])) == 0
            and muniment_anchors offset 4d
          labels:
            severity: ticket
          annotations:
            summary: No service has recorded anything through {{ $labels.instance }} for four days.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBureauRecordsNothing.md

        - alert: MunimentProposalWaiting
          expr: muniment_proposals_waiting > 0
          for: 1d
          labels:
            severity: ticket
          annotations:
            summary: "Proposals that have awaited the bureau of {{ $labels.instance }} for a day: {{ $value }}."
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentProposalWaiting.md

        # A deletion cannot be undone, so this lasts for the whole notice.
        - alert: MunimentFloorPending
          expr: muniment_listed_alarms{code="FLOOR_PENDING"} > 0
          labels:
            severity: ticket
          annotations:
            summary: A majority has adopted a floor. When its notice ends, {{ $labels.instance }} and the other nodes may delete old reports.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentFloorPending.md

        # The other alerts about a bridge need its metrics. A bureau without a bridge has no such target.
        - alert: MunimentBridgeDown
          expr: up{job="muniment-bridge"} == 0
          for: 5m
          labels:
            severity: page
          annotations:
            summary: The bridge {{ $labels.instance }} is down. It records no rows and answers no checks.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBridgeDown.md

        # A deleted pod is no target. Pods come and go under other names, so this looks at all bridges of a namespace.
        - alert: MunimentBridgeDown
          expr: |-
            group by (job, namespace) (max_over_time(up{job="muniment-bridge"}[1d]))
            unless group by (job, namespace) (up{job="muniment-bridge"})
          for: 10m
          labels:
            severity: page
            condition: gone
          annotations:
            summary: No bridge is left {{ with $labels.namespace }}in {{ . }} {{ end }}of those that ran within the last day.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBridgeDown.md

        - alert: MunimentTagKeyMissing
          expr: muniment_bridge_next_tag_key_present == 0
          for: 1h
          labels:
            severity: ticket
          annotations:
            summary: The bridge {{ $labels.instance }} lacks the tag key that the source {{ $labels.source }} needs within 60 days.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentTagKeyMissing.md

        # The size of the files, not a counter: the alert outlasts a restart, and ends when the files are removed.
        - alert: MunimentBridgeRejects
          expr: muniment_bridge_rejects_bytes > 0
          labels:
            severity: ticket
          annotations:
            summary: The bridge {{ $labels.instance }} holds {{ $value | humanize1024 }}B of rejected rows of the source {{ $labels.source }}. They are not in the ledger.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBridgeRejects.md

        # One outage can alternate between reasons. The window covers a shipper's pause between retries.
        - alert: MunimentBridgeRefuses
          expr: sum without (reason) (rate(muniment_bridge_requests_refused_total[5m])) > 0
          for: 30m
          labels:
            severity: ticket
          annotations:
            summary: The bridge {{ $labels.instance }} keeps answering 503 for the source {{ or $labels.source "(unknown)" }}. A shipper may be stuck.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBridgeRefuses.md
        # A page only if the source makes no progress, because any caller with a wrong token causes refusals.
        - alert: MunimentBridgeRefuses
          expr: |-
            sum without (reason) (rate(muniment_bridge_requests_refused_total[5m])) > 0
            and sum without (result) (rate(muniment_bridge_rows_total[5m])) == 0
          for: 15m
          labels:
            severity: page
          annotations:
            summary: The bridge {{ $labels.instance }} answers only 503 for the source {{ $labels.source }}. Its shippers lose rows once their buffers are full.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBridgeRefuses.md

        # An election leaves checks undecided for seconds, which leave the window before `for` has passed.
        - alert: MunimentBridgeUndecided
          expr: |-
            sum without (decision) (rate(muniment_bridge_checks_total{decision="undecided"}[2m]))
            / sum without (decision) (rate(muniment_bridge_checks_total[2m])) > 0.01
          for: 5m
          labels:
            severity: page
          annotations:
            summary: The bridge {{ $labels.instance }} gets no verdict for {{ $value | humanizePercentage }} of the checks of the source {{ or $labels.source "(unknown)" }}. The gateway fails those requests or serves them unchecked.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBridgeUndecided.md

        # A day allows for quiet nights. Shorten it for sources that are always busy.
        - alert: MunimentBridgeSourceSilent
          expr: time() - muniment_bridge_last_row_timestamp_seconds > 86400
          labels:
            severity: ticket
          annotations:
            summary: The bridge {{ $labels.instance }} has taken no row of the source {{ $labels.source }} for {{ $value | humanizeDuration }}. Accesses may be going unrecorded.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentBridgeSourceSilent.md

        # One alert for each type and claimant. Never sum them by `concerns`: any bureau can make any number of claims.
        # This and the next three have no `for`, because they count cosigned records, which do not go away by themselves.
        - alert: MunimentFindingUnanswered
          expr: muniment_findings_unanswered > 0
          labels:
            severity: ticket
          annotations:
            summary: >-
              Unanswered findings of type {{ $labels.type }}:
              {{ if $labels.claimant }}{{ $value }} on the word of {{ $labels.claimant }}, concerning {{ $labels.concerns }}.
              That alone establishes nothing.
              {{- else }}{{ $value }} in the records of {{ $labels.concerns }} itself.{{ end }}
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentFindingUnanswered.md

        - alert: MunimentFindingReturned
          expr: muniment_findings_returned > 0
          labels:
            severity: ticket
          annotations:
            summary: >-
              Findings of type {{ $labels.type }} that have changed since your decision:
              {{ $value }} concerning {{ $labels.concerns }}.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentFindingReturned.md

        - alert: MunimentCaseOpen
          expr: muniment_cases_open > 0
          labels:
            severity: ticket
          annotations:
            summary: "Cases that await a reply from {{ $labels.concerns }} before their deadline: {{ $value }}."
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentCaseOpen.md

        - alert: MunimentCaseOverdue
          expr: muniment_cases_overdue > 0
          labels:
            severity: ticket
          annotations:
            summary: "Cases that have no reply from {{ $labels.concerns }} after their deadline: {{ $value }}."
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentCaseOverdue.md

        - alert: MunimentReplyOwed
          expr: muniment_waiting_open > 0
          labels:
            severity: ticket
          annotations:
            summary: "Replies to {{ $labels.kind }}s that {{ $labels.concerns }} owes, before their deadline: {{ $value }}."
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentReplyOwed.md

        - alert: MunimentReplyOverdue
          expr: muniment_waiting_overdue > 0
          labels:
            severity: ticket
          annotations:
            summary: "Replies to {{ $labels.kind }}s that {{ $labels.concerns }} owes, after their deadline: {{ $value }}."
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentReplyOverdue.md

        - alert: MunimentGrantChanged
          expr: muniment_waiting_grant_changes{action=~"amended|suspended|revoked"} > 0
          labels:
            severity: ticket
          annotations:
            summary: "Grants to {{ $labels.concerns }} that are or will be {{ $labels.action }}: {{ $value }}."
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentGrantChanged.md

        - alert: MunimentGrantAtRisk
          expr: muniment_waiting_grants_at_risk > 0
          labels:
            severity: ticket
          annotations:
            summary: "Grants to {{ $labels.concerns }} that are unusable, or will be soon ({{ $labels.risk }}): {{ $value }}."
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentGrantAtRisk.md

        # A bureau without a watcher has no such series. The timestamp is 0 until the first success, so `for` is also the
        # time allowed for the first poll. Without `concerns` all parts have the same labels, so restarts do not reset `for`.
        - alert: MunimentWatcherFailing
          expr: |-
            time() - min without (concerns) (muniment_findings_last_success_timestamp_seconds) > 1800
            or time() - min without (concerns) (muniment_waiting_last_success_timestamp_seconds) > 1800
            or up{job="muniment-watcher"} == 0
          for: 30m
          labels:
            severity: ticket
          annotations:
            summary: The watcher {{ $labels.instance }} is down or cannot read the ledger. New findings, cases or owed replies raise no alert.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentWatcherFailing.md

        # A round reads all that the ledger had when it began, so the start of the last finished one dates the results.
        # That timestamp is 0 during the first fill. As above, all parts have the same labels.
        - alert: MunimentStoreBehind
          expr: |-
            time() - min without (concerns) (muniment_store_last_round_timestamp_seconds) > 900
            or max without (concerns) (muniment_store_records_behind) > 100000
            or up{job="muniment-console"} == 0
          for: 30m
          labels:
            severity: ticket
          annotations:
            summary: The store of {{ $labels.instance }} does not keep up with the ledger. Its inbox, reports or alerts are out of date.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentStoreBehind.md

        # `increase` would miss a difference that was found before the first scrape.
        - alert: MunimentStoreDiffered
          expr: muniment_store_differences_total > 0
          labels:
            severity: ticket
          annotations:
            summary: A recheck in the store of {{ $labels.instance }} gave another result. Earlier lists or reports may have been wrong.
            runbook_url: file:///usr/local/share/doc/muniment/docs/operate/runbooks/MunimentStoreDiffered.md
