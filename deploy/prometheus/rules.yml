# Alerts for solovip. Name this file in rule_files in prometheus.yml. The job that scrapes nodes and witnesses has to be called
# solovip, as in scrape.yml. docs/operations.md says what to do about each alert.
groups:
  - name: solovip claims
    rules:
      # Clusters may have the same name. So these rules copy series with the labels id and nodes, which tell them apart. The series of a
      # release without solovip_cluster_info stay as they are. The alerts that use them are in this group, which is evaluated in order.
      - record: solovip:cluster_info
        expr: |
          topk by (job, instance) (1, solovip_cluster_info)
      - record: solovip:claim_held
        expr: |
          solovip_claim_held * on (job, instance) group_left (id, nodes) solovip:cluster_info
          or on (job, instance) solovip_claim_held
      - record: solovip:claim_holders
        expr: |
          solovip_claim_holders * on (job, instance) group_left (id, nodes) solovip:cluster_info
          or on (job, instance) solovip_claim_holders
      - record: solovip:failover_ready
        expr: |
          solovip_failover_ready * on (job, instance) group_left (id, nodes) solovip:cluster_info
          or on (job, instance) solovip_failover_ready
      - record: solovip:node_info
        expr: |
          solovip_node_info * on (job, instance) group_left (id, nodes) solovip:cluster_info
          or on (job, instance) solovip_node_info
      - record: solovip:peer_heard
        expr: |
          solovip_peer_heard * on (job, instance) group_left (id, nodes) solovip:cluster_info
          or on (job, instance) solovip_peer_heard
      - record: solovip:real_server_up
        expr: |
          solovip_real_server_up * on (job, instance) group_left (id, nodes) solovip:cluster_info
          or on (job, instance) solovip_real_server_up
      - record: solovip:takes_15m
        expr: |
          increase(solovip_instance_master_total[15m]) * on (job, instance) group_left (id, nodes) solovip:cluster_info
          or on (job, instance) increase(solovip_instance_master_total[15m])
      - record: solovip:problem
        expr: |
          solovip_problem * on (job, instance, cluster, id) group_left (nodes)
            topk by (job, instance, cluster, id) (1, solovip_witness_cluster_info)
          or solovip_problem * on (job, instance) group_left (id, nodes) solovip:cluster_info
          or on (job, instance) solovip_problem
      - record: solovip:cut_off_holder
        expr: |
          solovip:claim_held{nodes!=""} == 1 and on (job, instance) solovip_peer_heard == 0

      # When no balancer can be asked any more, the witness's word counts.
      - alert: SolovipNobodyHolds
        expr: >
          max by (cluster, id, nodes, claim) (solovip:claim_holders) == 0
          or max by (cluster, id, nodes) (solovip:problem{kind="no-holder", level="down"})
          unless on (cluster, id, nodes) solovip:claim_holders
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'Nobody holds {{ or $labels.claim "any VIP" }} in cluster {{ $labels.cluster }}{{ with $labels.nodes }} at {{ . }}{{ end }}: clients get no answer.'
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#nobody-holds-the-address
      # The nodes are scraped one after the other, so a handover looks like two holders until both were scraped again.
      - alert: SolovipTwoHolders
        expr: |
          max by (cluster, nodes, claim) (
            sum by (cluster, id, nodes, claim) (solovip:claim_held) > 1
            or solovip:problem{level="two holders"}
            # Holders that miss a member, and differ in their mesh keys or in their lists of nodes.
            or count by (cluster, nodes, claim) (solovip:cut_off_holder) > 1
            or solovip:cut_off_holder and on (cluster, id, claim) count by (cluster, id, claim) (solovip:cut_off_holder{id!=""}) > 1
            # A holder whose peer is too old for solovip_cluster_info, and holds, too. That peer is known by its name.
            or solovip:claim_held{nodes!=""} == 1
              and on (cluster, claim) solovip:claim_held{nodes=""} == 1
              and on (job, instance) (
                label_replace(solovip:peer_heard, "node", "$1", "peer", "(.*)")
                unless on (cluster, id, nodes, node) solovip:node_info
                and on (cluster, node) (solovip_node_info and on (job, instance) solovip:claim_held{nodes=""} == 1)
              )
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Split brain: two hosts have the VIPs of {{ $labels.claim }} in cluster {{ $labels.cluster }}{{ with $labels.nodes }} at {{ . }}{{ end }}."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#the-nodes-disagree
      - alert: SolovipServiceDown
        expr: max by (cluster, id, nodes, claim, member, about) (solovip:problem{level="down", kind!="no-holder"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.about }} does not serve its clients on {{ $labels.member }}{{ if $labels.claim }}, which holds {{ $labels.claim }}{{ end }}."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#what-is-broken
      # A reboot of the backup takes less time.
      - alert: SolovipNoFailover
        expr: max by (cluster, id, nodes) (solovip:failover_ready) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No backup would serve if a holder in cluster {{ $labels.cluster }}{{ with $labels.nodes }} at {{ . }}{{ end }} failed."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#what-is-broken
      - alert: SolovipFlapping
        # Three takes. increase() extrapolates, so two give a little more than 2.
        expr: max by (cluster, id, nodes, claim) (solovip:takes_15m) > 2.5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.claim }} in cluster {{ $labels.cluster }}{{ with $labels.nodes }} at {{ . }}{{ end }} keeps moving from node to node."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#the-holder-flaps
      # Where every node runs in the mode vrrp or veto, two holders are always possible: the alert would never end.
      - alert: SolovipUnsafe
        expr: >
          max by (cluster, id, nodes, kind, member, claim) (solovip:problem{level="unsafe"})
          and on (cluster, id, nodes) solovip:node_info{mode=~"lease|quorum"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Two nodes could hold a VIP of cluster {{ $labels.cluster }}{{ with $labels.nodes }} at {{ . }}{{ end }} ({{ $labels.kind }}: {{ $labels.member }} {{ $labels.claim }})."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#what-is-broken
      # Certificates have an alert of their own, because they can wait.
      - alert: SolovipDegraded
        expr: max by (cluster, id, nodes, kind, member, claim, about) (solovip:problem{level="degraded", kind!="certificate"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One more fault can take a VIP of cluster {{ $labels.cluster }}{{ with $labels.nodes }} at {{ . }}{{ end }} away ({{ $labels.kind }}: {{ $labels.member }} {{ $labels.claim }} {{ $labels.about }})."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#what-is-broken
      - alert: SolovipRealServerDown
        expr: max by (cluster, id, nodes, virtual_server, real_server) (solovip:real_server_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The real server {{ $labels.real_server }} of {{ $labels.virtual_server }} is down."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#alert-rules

  - name: solovip nodes
    rules:
      - alert: SolovipDown
        expr: up{job="solovip"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} serves no metrics: solovip or its host is down."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#solovip-does-not-run
      - alert: SolovipNotResponding
        expr: solovip_responding == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The worker {{ $labels.worker }} on {{ $labels.instance }} does not answer."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#solovip-does-not-run
      - alert: SolovipGateLate
        expr: solovip_gate_margin_seconds < 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The kernel of {{ $labels.instance }} would let {{ $labels.address }} answer for longer than permitted."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#the-gate
      - alert: SolovipCertificateEnds
        expr: solovip_certificate_end_timestamp_seconds - time() < 21 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.file }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#alert-rules

  - name: solovip witness
    rules:
      - alert: SolovipWitnessSlow
        expr: >
          histogram_quantile(0.99, sum by (job, instance, cluster, le) (rate(solovip_witness_request_duration_seconds_bucket[10m])))
          > on (job, instance, cluster) solovip_witness_hold_seconds / 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One in 100 renewals from {{ $labels.instance }} takes {{ $value | humanizeDuration }} or longer."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#alert-rules
      - alert: SolovipWitnessProblem
        expr: solovip_witness_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A part of the configuration of the witness {{ $labels.instance }} is not in effect."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#alert-rules

  - name: solovip virtual servers
    rules:
      - alert: SolovipNoQuorum
        expr: solovip_virtual_server_quorum == 0 and on (job, instance) (max by (job, instance) (solovip_claim_held) == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Not enough real servers of {{ $labels.virtual_server }} are up on {{ $labels.instance }}."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#alert-rules
      - alert: SolovipTableWrong
        expr: solovip_ipvs_table_correct == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read or change the kernel's table of virtual servers."
          runbook_url: https://github.com/solovip/solovip/blob/main/docs/operations.md#alert-rules
