"""The hooks that hide from jobs whether their data belong to a YCSB workload or a scenario."""
