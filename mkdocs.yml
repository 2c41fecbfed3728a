# The documentation as a site: python -m pip install -e '.[docs]' && python -m mkdocs serve
site_name: ycsbpy
site_description: A database benchmark that runs YCSB's workloads or your own, and says what is slower and why.
copyright: Apache-2.0
docs_dir: docs
site_dir: build/site
strict: true
use_directory_urls: false # so that pages work from a folder too, without a server
theme:
  name: material
  font: false # nothing is fetched from elsewhere
  features: [navigation.tabs, navigation.sections, navigation.top, content.code.copy, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: teal
      toggle: {icon: material/weather-night, name: Dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: teal
      toggle: {icon: material/weather-sunny, name: Light}
extra_css: [site.css]
plugins:
  - search
markdown_extensions:
  - tables
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # the same anchors as on GitHub
  - pymdownx.highlight: {pygments_lang_class: true}
  - pymdownx.superfences
validation:
  nav: {omitted_files: warn, not_found: warn}
  links: {not_found: warn, anchors: warn}
nav:
  - Overview: index.md
  - Guide:
      - Install: guide/install.md
      - Run a first benchmark: guide/first-benchmark.md
      - Read the results: guide/results.md
      - Set a target rate and SLOs: guide/target-rates.md
      - Find the bottleneck: guide/bottlenecks.md
      - Find the capacity: guide/capacity.md
      - Sweep settings and servers: guide/sweep.md
      - Detect regressions: guide/compare.md
      - Gate on the server's work: guide/cost.md
      - Find when it changed: guide/nightly.md
      - Find a slower commit: guide/regressions.md
      - Measure a failover: guide/failover.md
      - Load a large table: guide/large-tables.md
      - Use more cores and machines: guide/workers.md
      - Run your own traffic: guide/own-traffic.md
      - Write your own workload: guide/scenarios.md
      - Use the Python library: guide/library.md
      - Watch TiKV rebalance: guide/tikv-tutorial.md
  - Databases and tools:
      - Databases:
          - TiKV: databases/tikv.md
          - TiDB: databases/tidb.md
          - MySQL and MariaDB: databases/mysql.md
          - PostgreSQL: databases/postgresql.md
          - Redis: databases/redis.md
          - etcd: databases/etcd.md
          - MongoDB: databases/mongodb.md
          - SQLite: databases/sqlite.md
          - go-ycsb's bindings: databases/go-ycsb-bindings.md
      - Coming from:
          - go-ycsb: coming-from/go-ycsb.md
          - YCSB (Java): coming-from/ycsb.md
          - sysbench: coming-from/sysbench.md
          - go-tpc (TPC-C): coming-from/go-tpc.md
          - pgbench: coming-from/pgbench.md
          - memtier_benchmark: coming-from/memtier.md
  - Reference:
      - Features by database: reference/features.md
      - Settings:
          - Commands and flags: reference/cli.md
          - Properties: reference/properties.md
          - Configuration: reference/configuration.md
          - Connections: reference/connections.md
          - Workers and shards: reference/workers.md
          - The native engine: reference/engine.md
          - Interactive shell: reference/shell.md
          - Input limits: reference/limits.md
      - Workloads:
          - Kinds of workload: reference/workloads.md
          - Scenarios: reference/scenarios.md
          - Custom SQL: reference/custom-sql.md
          - Schemas and bulk loading: reference/sql-loading.md
          - Key-value API: reference/keys.md
          - Workload classes: reference/workload-classes.md
          - Imported logs: reference/imports.md
          - Traces: reference/traces.md
          - Plugins: reference/plugins.md
      - Tables:
          - Tables and metadata: reference/tables.md
          - YCSB's table in SQL: reference/sql-tables.md
          - Retrying and resuming loads: reference/loads.md
          - Table ownership: reference/table-ownership.md
      - Results:
          - Problems and warnings: reference/problems.md
          - How operations are counted: reference/metrics.md
          - Diagnosis: reference/diagnosis.md
          - Errors and outages: reference/outages.md
          - Comparisons and sweeps: reference/comparisons.md
          - The cost of a run: reference/cost.md
          - Output formats: reference/outputs.md
      - TiKV clusters:
          - Safety checks: reference/safety.md
          - Transactions: reference/transactions.md
          - Consistency and fault tests: reference/consistency.md
          - Playgrounds: reference/playground.md
          - The embedded cluster: reference/minicluster.md
          - Kubernetes: reference/kubernetes.md
      - Python API:
          - Overview: reference/api.md
          - Load and run: reference/api/run.md
          - Read results: reference/api/results.md
          - Write a scenario: reference/api/scenarios.md
          - Compare and sweep: reference/api/compare.md
          - Analyse a run: reference/api/metrics.md
          - Write a Workload class: reference/api/workloads.md
          - Compose a workload: reference/api/compose.md
          - Write a driver: reference/api/drivers.md
          - Test your code: reference/api/testing.md
          - Manage a TiKV cluster: reference/api/clusters.md
          - Configure a benchmark: reference/api/config.md
          - Handle errors: reference/api/errors.md
      - The project:
          - Performance: performance.md
          - Design: design.md
          - Security: reference/security.md
          - Platforms and wheels: reference/platforms.md
          - Stored formats: reference/formats.md
          - Upgrading: reference/upgrading.md
          - Glossary: reference/glossary.md
