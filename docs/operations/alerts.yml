# Alert rules for Prometheus. Load them with `rule_files`. They show the same verdict on the whole network
# as `mosaik status`, `mosaik top` and the inspector: scrape `mosaik status --metrics`, one per network.
# ../reference/problems.md says what to do about each problem, and so does `mosaik explain TITLE`.
groups:
  - name: mosaik
    rules:
      # These two wait until the network has had errors for 15 seconds, or warnings for a minute.
      # `for` would start again whenever one problem gives way to the next, as in a crash loop.
      - alert: MosaikError
        expr: >
          mosaik_problem{severity="error"} == 1
          and on (job, instance) last_over_time(mosaik_problems{severity="error"}[5m] offset 15s) > 0
          unless on (job, instance) min_over_time(mosaik_problems{severity="error"}[15s]) == 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.title }}"
          description: "{{ $labels.remedy }}"

      - alert: MosaikWarning
        expr: >
          mosaik_problem{severity="warning"} == 1
          and on (job, instance) last_over_time(mosaik_problems{severity="warning"}[5m] offset 1m) > 0
          unless on (job, instance) min_over_time(mosaik_problems{severity="warning"}[1m]) == 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.title }}"
          description: "{{ $labels.remedy }}"

      # A target that has served a verdict is down, or there is no verdict at all.
      # ALERTS keeps this firing when the last verdict is more than a day old.
      - alert: MosaikNotWatched
        expr: >
          up == 0
          and on (job, instance) (last_over_time(mosaik_problems[1d]) or ALERTS{alertname="MosaikNotWatched"})
          or on () absent(mosaik_problems)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Prometheus gets no verdict on a network, so no other alert about it can fire.
          description: Start `mosaik status --metrics` again, and check that Prometheus reaches it.
