# The documentation as a site: python -m pip install -e '.[docs]' && python -m mkdocs serve
site_name: ycsbpy
site_description: YCSB workloads for TiKV, MySQL, PostgreSQL, Redis, etcd and MongoDB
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
  - pymdownx.highlight
  - pymdownx.superfences
validation:
  nav: {omitted_files: warn, not_found: warn}
  links: {not_found: warn, anchors: warn}
nav:
  - Start: index.md
  - install.md
  - Coming from:
      - coming-from-go-ycsb.md
      - coming-from-ycsb.md
      - coming-from-sysbench.md
      - coming-from-go-tpc.md
      - coming-from-pgbench.md
  - Run a benchmark:
      - databases.md
      - tidb.md
      - tables.md
      - load.md
      - machines.md
      - kubernetes.md
      - security.md
      - commandline.md
  - Workloads:
      - workloads.md
      - scenarios.md
      - keys.md
      - own-statements.md
      - traces.md
  - Results:
      - report.md
      - outputs.md
      - why.md
      - capacity.md
      - sweep.md
      - compare.md
  - TiKV:
      - tutorial.md
      - playground.md
      - safety.md
      - consistency.md
      - transactions.md
  - Tools and Python:
      - shell.md
      - library.md
      - plugins.md
  - Reference:
      - glossary.md
      - problems.md
      - cli.md
      - properties.md
      - limits.md
      - api.md
      - formats.md
      - upgrading.md
  - How it works:
      - performance.md
      - design.md
      - minicluster.md
