# The conditions of "faering notify" as alert rules. docs/monitoring.md has the jobs that they expect.
# Each fleet reports on the whole cluster, so the rules drop "instance". Other labels of the targets, such as a cluster's name, stay.
# "keep_firing_for" damps flapping, and needs Prometheus 2.42.
groups:
  - name: faering
    rules:
      - alert: FaeringClusterGone
        expr: max without (instance) (up{job="faering-fleet"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: No machine of the cluster answers.}

      - alert: FaeringNoMajority
        expr: etcd_server_has_leader{job="faering-store"} == 0
        for: 1m
        keep_firing_for: 5m
        labels: {severity: critical}
        annotations: {summary: "The voter at {{ $labels.instance }} has no majority."}

      - alert: FaeringMachineLost
        expr: max without (instance) (faering_fleet_machine_present + faering_fleet_machine_rebooting) == 0
        for: 1m
        keep_firing_for: 5m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.machine }} is down."}

      - alert: FaeringMachineNotBack
        expr: max without (instance) (faering_fleet_machine_rebooting > faering_fleet_machine_present)
        for: 15m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.machine }} has not come back from the reboot for an update."}

      - alert: FaeringUnitDown
        expr: max without (instance, condition) (faering_fleet_unit_trouble{condition!="held"})
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.unit }} does not work; "faering status" says why.'}

      - alert: FaeringMachineIll
        expr: max without (instance) (faering_fleet_machine_ill) == 1
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.machine }} is ill; "faering status" says why.'}

      - alert: FaeringDiskNearlyFull
        expr: max without (instance) (faering_fleet_machine_disk_full) == 1
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: "A disk of {{ $labels.machine }} is nearly full."}

      - alert: FaeringCopyOverdue
        expr: max without (instance) (faering_fleet_copy_trouble) == 1
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: "The copy of {{ $labels.volume }} is overdue, or the last attempt had a problem."}

      - alert: FaeringBackupOverdue
        expr: >
          max without (instance) (
            faering_backup_failed{kind="regular"} == 1 or
            faering_backup_age_seconds{kind="regular"} > faering_backup_interval_seconds + clamp_min(faering_backup_interval_seconds / 10, 7200))
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: The regular backup has failed or is overdue.}

      - alert: FaeringOffsiteOverdue
        expr: >
          max without (instance) (
            faering_backup_failed{kind="offsite"} == 1 or
            faering_backup_age_seconds{kind="offsite"} > faering_backup_interval_seconds + clamp_min(faering_backup_interval_seconds / 2, 900))
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: 'An off-site run has failed or is overdue; "faering offsite show" says which.'}

      - alert: FaeringOffsiteNotProven
        expr: >
          max without (instance) (
            faering_backup_failed{kind="offsite-proof"} == 1 or
            faering_backup_age_seconds{kind="offsite-proof"} > faering_backup_interval_seconds + clamp_min(faering_backup_interval_seconds / 2, 900))
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: 'The off-site repository is damaged, or its proof is overdue; "faering offsite show" says which.'}

      - alert: FaeringOffsiteNotPruned
        expr: max without (instance) (faering_offsite_prune_failed) == 1
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: 'Old off-site snapshots are not removed; "faering offsite show" says why.'}

      - alert: FaeringCertificateNotRenewed
        expr: max without (instance) (faering_entrance_certificate_trouble) == 1
        for: 1m
        keep_firing_for: 5m
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.host }} cannot be ordered or renewed."}
