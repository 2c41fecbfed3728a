# The documentation as a site: python -m pip install -e '.[docs]' && python -m mkdocs serve
site_name: ycsbpy
site_description: Benchmarks for TiKV, TiDB, MySQL, PostgreSQL, Redis, etcd and MongoDB
copyright: Apache-2.0
docs_dir: docs
site_dir: build/site
strict: true
use_directory_urls: false # so that pages work from a folder too, without a server
theme:
  name: material
  font: false # nothing is fetched from elsewhere
  features: [navigation.sections, navigation.top, content.code.copy, toc.follow]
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
  - toc: {permalink: true}
  - pymdownx.highlight: {pygments_lang_class: true}
  - pymdownx.superfences
validation:
  nav: {omitted_files: warn, not_found: warn}
  links: {not_found: warn, anchors: warn}
nav:
  - Overview: index.md
  - Installation: install.md
  - Coming from:
      - sysbench: coming-from-sysbench.md
      - go-tpc (TPC-C): coming-from-go-tpc.md
      - go-ycsb: coming-from-go-ycsb.md
      - YCSB (Java): coming-from-ycsb.md
      - pgbench, memtier_benchmark: coming-from-pgbench.md
  - Run a benchmark:
      - A first benchmark: databases.md
      - Connection settings: connections.md
      - Failures and failover: failover.md
      - Load and drop tables: tables.md
      - Target rates and SLOs: load.md
      - Multiple cores and machines: machines.md
      - Kubernetes: kubernetes.md
      - Configuration: commandline.md
      - Security: security.md
  - Databases:
      - MySQL and PostgreSQL: mysql-and-postgresql.md
      - TiDB: tidb.md
      - Redis: redis.md
      - etcd: etcd.md
      - MongoDB: mongodb.md
      - SQLite: sqlite.md
  - Workloads:
      - Choose a workload: workloads.md
      - Scenarios in Python: scenarios.md
      - Custom SQL: own-statements.md
      - Schemas and bulk loading: sql-loading.md
      - Redis and MongoDB commands: custom-commands.md
      - Table ownership: table-ownership.md
      - Key-value API: keys.md
      - Workload classes: workload-classes.md
      - Trace replay: traces.md
  - Results:
      - Throughput and latency: report.md
      - Find the bottleneck: why.md
      - Find the capacity: capacity.md
      - Compare settings (sweeps): sweep.md
      - Detect regressions: compare.md
      - Output formats: outputs.md
  - TiKV:
      - Replication tutorial: tutorial.md
      - Local clusters (playgrounds): playground.md
      - Safety checks: safety.md
      - Scaling under load: scaling.md
      - Consistency and fault tests: consistency.md
      - Transactions: transactions.md
  - Tools and Python:
      - Interactive shell: shell.md
      - Python library: library.md
      - Plugins: plugins.md
  - Reference:
      - Commands and flags: cli.md
      - Properties: properties.md
      - Problems and warnings: problems.md
      - Python API:
          - Overview: api.md
          - Load and run: api/run.md
          - Read results: api/results.md
          - Write a scenario: api/scenarios.md
          - Compare and sweep: api/compare.md
          - Analyse a run: api/metrics.md
          - Write a YCSB workload: api/workloads.md
          - Write a driver: api/drivers.md
          - Manage a TiKV cluster: api/clusters.md
          - Configure a benchmark: api/config.md
          - Handle errors: api/errors.md
          - Other types: api/other-types.md
          - Compatibility helpers: api/compatibility.md
      - Input limits: limits.md
      - Stored formats: formats.md
      - Upgrading: upgrading.md
      - Glossary: glossary.md
  - How it works:
      - Performance: performance.md
      - Design: design.md
      - The embedded cluster: minicluster.md
