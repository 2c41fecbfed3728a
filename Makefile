# Tasks for contributors. `make` lists them. They use the virtual environment .venv, which `make dev` creates.
PYTHON ?= python3
RUN = .venv/bin/python -m

help: ## list the tasks
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "make %-10s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

dev: ## install ycsbpy and all tools for development
	$(PYTHON) -m venv .venv
	$(RUN) pip install -e '.[test,check,docs]'

test: ## run the quick tests; T=tests/runner for all but the long ones of a part
	$(RUN) pytest $(T)

test-all: ## run every test, also the long ones
	$(RUN) pytest -m 'not ondemand'

check: ## lint, types, imports, generated files and documentation
	.ci/check

docs: ## show the documentation on http://127.0.0.1:8000
	$(RUN) mkdocs serve

bench: ## run the quick benchmarks; bench/README.md has more
	$(RUN) bench_generators
	$(RUN) bench_driver --quick

ci: ## everything that has to pass before a change lands
	.ci/run

bench: export PYTHONPATH = bench
.PHONY: help dev test test-all check docs bench ci
